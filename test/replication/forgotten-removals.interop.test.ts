/** A replica that has lost its journal is compared with servers that know nothing of unverified replicas. */
import assert from 'node:assert/strict';
import { readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { raftTimes } from '../../src/raft/rules.ts';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from './harness/process-js-cluster.ts';
import { create, lead, messagesOf } from './stream-works.ts';

/** 0.8.0, the last version that responds to no poll. */
const releaseWithoutPolls = 'fc1ec379';

async function withLostJournal(t: TestContext, others: 'tnatsd' | 'nats-server') {
  const cluster = await ProcessJsCluster.prepare(t, [others, others, 'tnatsd']);
  const n3 = cluster.node('n3');
  const under = others === 'tnatsd' ? buildRelease(t, releaseWithoutPolls) : [];
  for (const node of cluster.others(n3)) node.under = under;
  await cluster.startAll();
  await cluster.ready();
  await create(cluster.client(), 'S', { max_msgs_per_subject: 1 });
  const client = await lead(cluster, 'S', cluster.node('n1'));
  for (const subject of ['S.kept', 'S.x', 'S.x', 'S.last']) await client.store(subject, 'value');
  await client.api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
  // A checkpoint brings the messages into their block.
  await cluster.sleep(8000);
  await n3.kill();
  const journal = `${n3.storeDir}/jetstream/.tnatsd`;
  for (const name of readdirSync(journal)) truncateSync(`${journal}/${name}`);
  return { cluster, n3 };
}

async function sequencesOn(cluster: ProcessJsCluster, node: ProcessJsNode): Promise<number[]> {
  await cluster.startAll();
  await cluster.until('its health', async () => !(await node.ailment()), 150_000);
  return (await messagesOf(await lead(cluster, 'S', node), 'S')).map(({ seq }) => seq);
}

for (const others of ['nats-server', 'tnatsd'] as const) {
  const name = others === 'tnatsd' ? 'tnatsd 0.8.0' : others;
  test(`a removed message stays removed beside ${name}`, { skip: !hasHistory }, async (t) => {
    const { cluster, n3 } = await withLostJournal(t, others);
    assert.deepEqual(await sequencesOn(cluster, n3), [1, 4]);
  });
}

test('the stream goes on if the replicas on tnatsd 0.8.0 are damaged', {
  skip: !hasHistory,
}, async (t) => {
  const { cluster, n3 } = await withLostJournal(t, 'tnatsd');
  for (const node of cluster.others(n3)) {
    await node.stop();
    writeFileSync(`${node.storeDir}/jetstream/A/streams/S/damaged.tnatsd`, 'to be repaired\n');
  }
  await cluster.startAll();
  await cluster.until(
    'the choice',
    () => n3.log.some((line) => /no sound replica/.test(line)),
    150_000,
  );
  // The pre-vote of n3 makes both campaign as caretakers at the same moment, and 0.8.0 never repeats a split vote.
  cluster.node('n2').pause();
  await cluster.sleep(raftTimes.electionMax + 2 * raftTimes.caretaker);
  cluster.node('n2').resume();
  const sequences = await sequencesOn(cluster, n3);
  assert.ok(sequences.includes(1) && sequences.includes(4));
});
