/** Real processes, beside nats-server: a leader is killed, and groups rest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { create, lead } from '../steps/stream-works.ts';

for (const kind of ['tnatsd', 'nats-server'] as const) {
  test(`two tnatsd replace a ${kind} that was killed before any usual election is due`, async (t) => {
    const cluster = await ProcessJsCluster.start(t, [kind, 'tnatsd', 'tnatsd']);
    const [doomed, other] = cluster.nodes;
    await create(cluster.client(), 'S');
    await (await lead(cluster, 'S', doomed!)).store('S.x');
    const client = await cluster.connect(other);
    await client.store('S.x');
    const beganMs = performance.now();
    await doomed!.kill();
    await cluster.until('a new leader', () =>
      client.store('S.x', '', { timeoutMs: 200 }).catch(() => 0),
    );
    // The usual one is due 4 s after the last entry. failover.sim.test.ts has the exact time.
    assert.ok(performance.now() - beganMs < 3500);
  });
}

test('groups at rest keep their leaders when a nats-server takes the place of a follower', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const [first, , replaced] = cluster.nodes;
  const client = cluster.client(first);
  const names = Array.from({ length: 110 }, (_, i) => `S${i}`);
  for (let at = 0; at < names.length; at += 10) {
    await Promise.all(names.slice(at, at + 10).map((name) => create(client, name)));
  }
  const heard = cluster.client(first, 'SYS').collect('$JSC.TNATSD.PULSE.*');
  await cluster.until('sleep', () => heard.some(({ payload }) => payload.includes('accepts')));
  await replaced!.stop();
  await replaced!.start('nats-server');
  const leaders = async () => {
    const found = [];
    for (const name of names) found.push((await cluster.leaderOf(name)).name);
    return found;
  };
  const before = await leaders();
  await cluster.sleep(10_000);
  assert.deepEqual(await leaders(), before);
  assert.ok(!before.includes(replaced!.name));
});
