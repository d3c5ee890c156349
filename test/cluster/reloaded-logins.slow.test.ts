/** A reload checks the logins of other servers again. test/sim/reload/ compares their messages with those after a restart. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { freePort } from '../free-port.ts';
import { exchange } from '../security/exemptions/paths.ts';
import { startNode } from './leaf-servers.ts';
import { LineClient } from './line-client.ts';

async function dial(t: TestContext, port: number): Promise<LineClient> {
  const peer = await LineClient.open(port);
  t.after(() => peer.end());
  await peer.until(/INFO .*\r\n/);
  return peer;
}

const connectAs = (user: string, name = user): string =>
  `CONNECT ${JSON.stringify({ user, pass: 'p', name, cluster: name })}\r\n`;

test('a reload disconnects the leaf nodes whose login has changed, and no others', async (t) => {
  const port = await freePort();
  const config = (inA: string[], inB: string[] = []): string => {
    const users = (all: string[]) => all.map((user) => `{ password: p, user: ${user} }`).join();
    return `leafnodes { listen: "127.0.0.1:${port}" }
      accounts { A { users: [${users(inA)}] }, B { users: [${users(['other', ...inB])}] } }`;
  };
  const names = ['same', 'removed', 'moved', 'narrowed', 'limited'];
  const hub = await startNode(t, 'tnatsd', config(names));
  const leafs: [string, LineClient][] = [];
  for (const [i, user] of [...names, 'limited'].entries()) {
    const leaf = await dial(t, port);
    await exchange(leaf, connectAs(user, `leaf${i}`));
    leafs.push([user, leaf]);
  }
  const changed = ['narrowed, permissions: { publish: x }', 'limited, max_connections: 1'];
  await hub.reload(config(['same', ...changed], ['moved']));
  const staying: string[] = [];
  for (const [user, leaf] of leafs) if ((await exchange(leaf)).includes('PONG')) staying.push(user);
  assert.deepEqual(staying, ['same', 'limited']);
});

/** The comparison takes so long that the reload usually ends first. In the other order the result is the same. */
const slowHash = hashSync('p', 11);

const blocks = {
  'leaf node': (port: number, password: string) =>
    `leafnodes { listen: "127.0.0.1:${port}" }, authorization { user: u, password: "${password}", timeout: 20 }`,
  route: (port: number, password: string) =>
    `cluster { name: u, listen: "127.0.0.1:${port}", authorization { user: u, password: "${password}", timeout: 20 } }`,
};

for (const [kind, block] of Object.entries(blocks)) {
  test(`a ${kind} whose password is being compared during a reload needs the new one`, async (t) => {
    const port = await freePort();
    const node = await startNode(t, 'tnatsd', block(port, slowHash));
    const peer = await dial(t, port);
    const info = { server_id: 'PEER', server_name: 'peer', proto: 1, cluster: 'u' };
    peer.send(`${connectAs('u')}INFO ${JSON.stringify(info)}\r\n`);
    await node.reload(block(port, 'other'));
    assert.match(await peer.untilClosed(), /Authorization Violation/);
  });
}
