/** A way between two servers that takes time: `s2_auto` must follow it. */
import { connect, createServer } from 'node:net';
import type { TestContext } from 'node:test';
import type { TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { startNode, until } from './leaf-servers.ts';

/** Passes everything on after `delayMs`, which may change. */
export async function slowWay(
  t: TestContext,
  target: number,
): Promise<{ port: number; delayMs: number }> {
  const way = { port: 0, delayMs: 0 };
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: target, host: '127.0.0.1', noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('error', () => to.destroy());
      from.on('close', () => to.destroy());
      let free = 0;
      from.on('data', (chunk) => {
        // Nothing overtakes what was sent before.
        free = Math.max(free, Date.now() + way.delayMs);
        const due = free;
        setTimeout(() => to.write(chunk), due - Date.now());
      });
      t.after(() => from.destroy());
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  way.port = (server.address() as { port: number }).port;
  return way;
}

/**
 * A busy machine only ever adds to a round trip, at times more than 100 ms. So the steps are wide, and each delay puts the
 * round trip just above a threshold. The ping interval must be longer than the longest round trip.
 */
const thresholds = 'mode: s2_auto, rtt_thresholds: ["200ms", "400ms", "600ms"]';
const kinds = {
  route: {
    listens: (port: number) => `cluster { name: C, listen: "127.0.0.1:${port}", pool_size: -1
      ping_interval: "1s", compression: { ${thresholds} } }`,
    dials: (
      port: number,
    ) => `cluster { name: C, listen: "127.0.0.1:-1", pool_size: -1, no_advertise: true
      ping_interval: "1s", compression: { ${thresholds} }, routes: ["nats://127.0.0.1:${port}"] }`,
    page: '/routez',
  },
  leafnode: {
    listens: (port: number) =>
      `ping_interval: "1s"\nleafnodes { listen: "127.0.0.1:${port}", no_advertise: true, compression: { ${thresholds} } }`,
    dials: (port: number) =>
      `ping_interval: "1s"\nleafnodes { remotes: [ { url: "nats-leaf://127.0.0.1:${port}", compression: { ${thresholds} } } ] }`,
    page: '/leafz',
  },
};

/**
 * Both ends take the level that suits the round trip, up and down again. A hub hears the pings of its leaf nodes, and so
 * hardly ever measures by itself.
 */
export async function checkAutomaticLevels(
  t: TestContext,
  [one, two]: readonly [TargetKind, TargetKind],
  kind: keyof typeof kinds,
): Promise<void> {
  const [port, ...monitors] = [await freePort(), await freePort(), await freePort()];
  const { listens, dials, page } = kinds[kind];
  const way = await slowWay(t, port);
  const http = (i: number): string => `http: "127.0.0.1:${monitors[i]}"`;
  await startNode(t, one, `server_name: one\n${http(0)}\n${listens(port)}`);
  await startNode(t, two, `server_name: two\n${http(1)}\n${dials(way.port)}`);
  for (const [delayMs, level] of [
    [0, 's2_uncompressed'],
    [105, 's2_fast'],
    [205, 's2_better'],
    [305, 's2_best'],
    [105, 's2_fast'],
  ] as const) {
    way.delayMs = delayMs;
    for (const monitor of kind === 'leafnode' ? monitors.slice(1) : monitors) {
      await until(
        async () => (await fetch(`http://127.0.0.1:${monitor}${page}`)).text(),
        (text) => text.includes(`"compression": "${level}"`),
      );
    }
  }
}
