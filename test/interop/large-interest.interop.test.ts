/** The real server joins one of ours while many subscriptions come and go. In the end it knows exactly those that are left. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Peer } from '../accounts/peer.ts';
import { startTarget } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { until } from '../patience.ts';

const total = 50_000;
const kinds = {
  route: {
    page: 'routez?subs=1',
    blockOf: (_name: string, port: number, other: number) =>
      `cluster { name: C, listen: "127.0.0.1:${port}", routes: ["nats://127.0.0.1:${other}"] }`,
  },
  gateway: {
    page: 'gatewayz?accs=1&subs=1',
    blockOf: (name: string, port: number, other: number) =>
      `gateway { name: ${name}, listen: "127.0.0.1:${port}", gateways: [{ name: A, url: "nats://127.0.0.1:${other}" }] }`,
  },
};

for (const [kind, { page, blockOf }] of Object.entries(kinds)) {
  test(`the real server is told of many subscriptions by a ${kind}`, {
    timeout: 120_000,
  }, async (t) => {
    const [first, second, monitor] = [await freePort(), await freePort(), await freePort()];
    const ours = await startTarget('tnatsd', { text: blockOf('A', first, first) });
    t.after(() => ours.stop());
    const client = new Peer(connect(ours.clientPort, '127.0.0.1'), 'u');
    t.after(() => client.end());
    const left = new Set<number>();
    const sub = (n: number): string => {
      left.add(n);
      return `SUB device.${n} ${n % 7 === 0 ? 'q ' : ''}${n}\r\n`;
    };
    const unsub = (n: number): string => (left.delete(n) ? `UNSUB ${n}\r\n` : '');
    await client.send(Array.from({ length: total }, (_, n) => sub(n)).join(''));
    const told = async (): Promise<string[]> => {
      const text = await (await fetch(`http://127.0.0.1:${monitor}/${page}`)).text();
      return text.match(/(?<="device\.)\d+/g) ?? [];
    };
    const changing = { goesOn: true };
    const change = async (): Promise<void> => {
      for (let i = 0; changing.goesOn; i++) {
        const n = (i * 7919) % total;
        await client.send(
          unsub(n) + sub(total + i) + (i % 2 === 0 ? sub(n) : unsub(total + i - 1)),
        );
      }
    };
    const changed = change();
    const text = `http: "127.0.0.1:${monitor}"\n${blockOf('B', second, first)}`;
    const theirs = await startTarget('nats-server', { text });
    t.after(() => theirs.stop());
    await until(async () => (await told()).length > total - 100);
    changing.goesOn = false;
    await changed;
    await client.send(sub(9_999_999));
    await until(async () => {
      const now = await told();
      return now.includes('9999999') && now.length === left.size;
    });
    assert.deepEqual(new Set((await told()).map(Number)), left);
  });
}
