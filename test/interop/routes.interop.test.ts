import { test } from 'node:test';
import { sampleCombinations } from '../../src/base/test-support/sample.ts';
import { checkGossip } from '../cluster/route-gossip.ts';
import { checkBadPeers, checkHandshakes } from '../cluster/route-peers.ts';
import { checkMessages, startCluster, type Variant, variants } from '../cluster/route-servers.ts';
import { checkAutomaticLevels } from '../cluster/slow-link.ts';

/* Routes between our server and the real one, whoever dials. */

const routes = {
  variant: Object.keys(variants) as Variant[],
  kinds: [
    ['tnatsd', 'nats-server'],
    ['nats-server', 'tnatsd'],
  ],
} as const;
for (const { variant, kinds } of sampleCombinations(routes, 4)) {
  const name = `routes from ${kinds[1]} to ${kinds[0]}: ${variant}`;
  test(name, { timeout: 60_000 }, async (t) => {
    const [a, b] = await startCluster(t, kinds, variant);
    await checkMessages(a!, b!);
    await checkMessages(b!, a!);
  });
}

test('the real server: who must not be a route', (t) => checkBadPeers(t, 'nats-server'));

test('s2_auto follows the round trip, here and there', (t) =>
  checkAutomaticLevels(t, ['nats-server', 'tnatsd'], 'route'));

test('the real server: who hears of whom', (t) => checkGossip(t, 'nats-server'));

test('the real server: who it is', (t) => checkHandshakes(t, 'nats-server'));
