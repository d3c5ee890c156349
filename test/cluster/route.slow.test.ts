import { test } from 'node:test';
import { checkGossip } from './route-gossip.ts';
import { checkBadPeers, checkHandshakes } from './route-peers.ts';
import { checkMessages, startCluster, type Variant, variants } from './route-servers.ts';

for (const variant of Object.keys(variants) as Variant[]) {
  test(`messages cross a cluster in every form: ${variant}`, { timeout: 60_000 }, async (t) => {
    const nodes = await startCluster(t, ['tnatsd', 'tnatsd', 'tnatsd'], variant);
    // The last two know of each other by the first.
    const [, b, c] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]];
    await checkMessages(b, c);
    await checkMessages(c, nodes[0]!);
  });
}

test('who must not be a route is told why', { timeout: 30_000 }, (t) => checkBadPeers(t, 'tnatsd'));

test('servers tell each other who they are', { timeout: 30_000 }, (t) =>
  checkHandshakes(t, 'tnatsd'),
);

test('who hears of a new server, and tells of it', (t) => checkGossip(t, 'tnatsd'));
