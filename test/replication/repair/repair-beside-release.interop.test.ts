/** During a rolling upgrade, servers of this version and of the previous release repair each other's copies. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildRelease, hasHistory } from '../../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { create, lead, sameEverywhere } from '../steps/stream-works.ts';

const countIn = ({ log }: ProcessJsNode, text: RegExp): number =>
  log.filter((line) => text.test(line)).length;

function spoilMessage({ storeDir }: ProcessJsNode, payload: string): void {
  const path = `${storeDir}/jetstream/A/streams/S/msgs/1.blk`;
  const block = readFileSync(path);
  const at = block.indexOf(payload);
  assert.ok(at > 0, `the block has no ${payload}`);
  writeFileSync(path, block.fill('?', at, at + 1));
}

function emptyJournal({ storeDir }: ProcessJsNode): void {
  const journal = `${storeDir}/jetstream/.tnatsd`;
  for (const name of readdirSync(journal)) truncateSync(`${journal}/${name}`);
}

test('copies are repaired beside the previous release', { skip: !hasHistory }, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const [older, newer] = [cluster.node('n1'), cluster.node('n2')];
  older.under = buildRelease();
  await cluster.startAll();
  await cluster.ready();
  await create(cluster.client(), 'S');
  for (let i = 1; i <= 20; i++) await cluster.client().store('S.x', `<payload ${i}>`);
  await cluster.client().api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
  const stored = await sameEverywhere(cluster, 'S');
  assert.equal(stored.length, 19);

  const assertRepaired = async (): Promise<void> => {
    for (const node of cluster.nodes)
      await cluster.until(
        `${node.name} is healthy`,
        async () => !(await node.healthError()),
        60_000,
      );
    assert.deepEqual(await sameEverywhere(cluster, 'S'), stored);
  };

  for (const [name, damaged, leader] of [
    ['this version fetches a lost message from the previous release', newer, older],
    ['the previous release fetches a lost message from this version', older, newer],
  ] as const) {
    await t.test(name, async () => {
      await lead(cluster, 'S', leader);
      await damaged.stop();
      spoilMessage(damaged, '<payload 10>');
      await damaged.start();
      await cluster.until('the repair', () => countIn(damaged, /peers: \d+ messages were fetched/));
      await assertRepaired();
    });
  }

  await t.test('this version fetches the whole stream from the previous release', async () => {
    await lead(cluster, 'S', older);
    // A server that stops takes a snapshot, so its log no longer has the messages.
    await older.stop();
    await older.start();
    await assertRepaired();
    await lead(cluster, 'S', older);
    await newer.wipe();
    await newer.start();
    await assertRepaired();
  });

  await t.test('exactly one of three equal copies goes on when all are unverified', async () => {
    await cluster.client().store('S.x', 'last');
    stored.push('21 S.x');
    // A checkpoint brings the message into its block.
    await cluster.sleep(8000);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    cluster.nodes.forEach(emptyJournal);
    await cluster.startAll();
    const choices = (): number =>
      cluster.nodes.reduce((sum, node) => sum + countIn(node, /no sound replica/), 0);
    // Servers that do not understand each other's polls wait for ever.
    await cluster.until('the choice', choices, 50_000);
    await assertRepaired();
    assert.equal(choices(), 1);
  });
});
