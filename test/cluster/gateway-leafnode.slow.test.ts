/** A leaf node of one cluster, and another cluster beyond: interest, messages and answers go all the way. */
import { after, before, test } from 'node:test';
import { play } from './gateway-scenarios.ts';
import { connected, type GatewayServer, gatewayConfig, startGateway } from './gateway-server.ts';
import { eventually } from './line-client.ts';

const accounts = `accounts {
  X { users: [{user: x, password: x}] }
  SYS { users: [{user: admin, password: admin}] }
}
system_account: SYS`;

let hub: GatewayServer;
let beyond: GatewayServer;
let leaf: GatewayServer;
before(async () => {
  const leafnodes = 'leafnodes { host: 127.0.0.1, port: -1 }';
  hub = await startGateway('hub', gatewayConfig('A', {}, { more: `${accounts}\n${leafnodes}` }));
  const remotes = { A: hub.gatewayPort };
  beyond = await startGateway('beyond', gatewayConfig('B', remotes, { more: accounts }));
  const port = /Listening for leafnode connections on \S+:(\d+)/.exec(hub.log())?.[1];
  const remote = `leafnodes { remotes: [{ url: "nats://x:x@127.0.0.1:${port}", account: X }] }`;
  leaf = await startGateway('leaf', `${accounts}\n${remote}`);
  await Promise.all([connected(hub, 1, 1), connected(beyond, 1, 1)]);
  await eventually('the leaf node', () =>
    /Leafnode connection created for account: X/.test(leaf.log()),
  );
});
after(() => Promise.all([leaf.close(), hub.close(), beyond.close()]));

const stories = [
  'messages, with headers and without',
  'a queue group is served here, and there when there is nobody here',
  'requests: new inboxes, old ones, many answers, nobody there',
];
for (const name of stories) {
  test(`${name}: from the leaf node`, () => play(name, leaf, beyond));
  test(`${name}: to the leaf node`, () => play(name, beyond, leaf));
}
