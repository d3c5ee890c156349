/** A service behind a leaf node responds to requests from another cluster, whose reply subjects name their way back. */
import type { TestContext } from 'node:test';
import { startNode } from '../../cluster/leaf-servers.ts';
import { LineClient } from '../../cluster/line-client.ts';
import type { TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import { eventually } from '../../patience.ts';
import { exchange } from './paths.ts';

const permissionsOf = {
  allow: 'publish: ["open.>", "done"]',
  deny: 'publish: { deny: ["secret.>"] }',
  responses: 'publish: ["done"], allow_responses: true',
};

/** By user: the reply subjects on which a response has arrived, and `closed` if the hub has ended the connection. */
export async function tryResponses(
  t: TestContext,
  kind: TargetKind,
): Promise<Record<string, string>> {
  const [near, far, leafPort] = [await freePort(), await freePort(), await freePort()];
  const users = Object.entries(permissionsOf).map(
    ([user, text]) =>
      `{ user: ${user}, password: p, permissions: { ${text}, subscribe: "service.>" } }`,
  );
  const common = (name: string, own: number, other: string, port: number): string =>
    `accounts { A { users: [{ user: free, password: p }, ${users.join()}] }, SYS {} }, system_account: SYS
    gateway { name: ${name}, listen: "127.0.0.1:${own}", gateways: [{ name: ${other}, url: "nats://127.0.0.1:${port}" }] }\n`;
  const leafNodes = `leafnodes { listen: "127.0.0.1:${leafPort}", compression: off }`;
  const hub = await startNode(t, kind, common('N', near, 'F', far) + leafNodes);
  const other = await startNode(t, kind, common('F', far, 'N', near));
  const [requester, marker] = [
    await LineClient.login(other.port, { user: 'free', pass: 'p' }),
    await LineClient.login(hub.port, { user: 'free', pass: 'p' }),
  ];
  t.after(() => [requester, marker].map((client) => client.end()));
  await exchange(requester, 'SUB done 0\r\n');
  let count = 0;
  /** What the hub has sent over the gateway before this marker has arrived when the marker has. */
  const drain = async (): Promise<string> => {
    const mark = `mark${++count}.`;
    await eventually('the marker', () => {
      marker.send(`PUB done ${mark.length}\r\n${mark}\r\n`);
      return requester.text.includes(mark);
    });
    return exchange(requester);
  };
  const results: Record<string, string> = {};
  for (const user of Object.keys(permissionsOf)) {
    const outcomes: string[] = [];
    for (const prefix of ['open', 'secret']) {
      const leaf = await LineClient.open(leafPort);
      t.after(() => leaf.end());
      const service = `service.${user}.${prefix}`;
      const connect = JSON.stringify({ user, pass: 'p', name: service });
      await exchange(leaf, `CONNECT ${connect}\r\nLS+ ${service}\r\n`);
      // The reply subject names the way only while its subscription is new.
      const reply = await eventually('a request', () => {
        const inbox = `${prefix}.${++count}`;
        requester.send(`SUB ${inbox} ${count}\r\nPUB ${service} ${inbox} 0\r\n\r\n`);
        return /LMSG service\S+ (_GR_\S+) 0\r\n/.exec(leaf.text)?.[1];
      });
      const said = await exchange(leaf, `LMSG ${reply} 5\r\nprobe\r\n`);
      if ((await drain()).includes('probe')) outcomes.push(prefix);
      if (said.includes('Permissions Violation')) outcomes.push('closed');
    }
    results[user] = outcomes.join(' ');
  }
  return results;
}
