/** The advice about offloaded streams, followed on a simulated server. A second server with the same bucket is the spare. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommandHost } from '../../src/cli/offload/command-host.ts';
import { discardHistory } from '../../src/cli/offload/discard-history.ts';
import { restoreFromBucket } from '../../src/cli/offload/restore/restore-from-bucket.ts';
import { workTurns } from '../../src/platform/work-turns.ts';
import { alone, OffloadCluster } from '../offload/offload-cluster.ts';
import { offloaded, payloadOf, upTo } from '../offload/offload-world.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { optionsOf } from '../sim/cluster/sim-cluster.ts';
import { Operator } from './operator.ts';

const single = { num_replicas: 1 };
const payloads = (last: number, first = 1): string[] => upTo(last, first).map(payloadOf);

/** `work` begins when S has 50 messages, which are all in the bucket. */
function play(work: (operator: Operator, cluster: OffloadCluster) => Promise<void>): Promise<void> {
  return OffloadCluster.prepare(
    async (cluster) => {
      for (const node of cluster.nodes) node.config = alone(node.config);
      await cluster.node('n1').start();
      assert.equal(await cluster.configure('CREATE', offloaded, single), undefined);
      await cluster.fill(50);
      await cluster.sleep(20_000);
      await work(new Operator(cluster), cluster);
    },
    { servers: 2 },
  );
}

/** What a command gets on the machine of that server, with its configuration file. */
function commandOn({ platform }: OffloadCluster, node: SimJsNode) {
  const host: CommandHost = {
    ...platform,
    disk: node.disk,
    http: node.http!,
    turns: workTurns(platform.scheduler),
    signal: new AbortController().signal,
    say() {},
    showProgress() {},
  };
  const options = optionsOf(node);
  return { host, options, settings: options.jetstream.offload! };
}

/** Runs `tnatsd offload restore` on the spare server, and resolves with the messages that it then has. */
async function restoredOnSpare(cluster: OffloadCluster, id: string): Promise<string[]> {
  const spare = cluster.node('n2');
  const request = {
    id,
    storeDir: '/data',
    account: undefined,
    allowsGaps: false,
    skipsDamaged: false,
    liftsLimits: false,
    appliesLimits: false,
    includesRemoved: false,
    until: undefined,
    excluded: [],
    timeoutMs: 30_000,
  };
  await cluster.time.drive(restoreFromBucket({ ...commandOn(cluster, spare), request }));
  await spare.start();
  return new Operator(cluster).stored('S', cluster.client(spare));
}

test('offloading that fails gets the right credentials, which the log asks for', () =>
  play(async (operator, cluster) => {
    await operator.reload('TestSecret', 'Wrong', cluster.running);
    await cluster.fill(100, 51);
    await operator.reads('offload_failing', /^Read the log of the server/);
    assert.match(operator.node().log.join('\n'), /SignatureDoesNotMatch/);
    await operator.reload('Wrong', 'TestSecret', cluster.running);
    await operator.seesNoFinding();
    assert.deepEqual(await operator.stored(), payloads(100));
  }));

for (const way of ['restore an earlier version of the object', 'accept the loss']) {
  test(`an object is missing: ${way}`, () =>
    play(async (operator, cluster) => {
      const { objects } = cluster.bucket.s3;
      const key = cluster.bucket.keys[0]!;
      const earlier = objects.get(key)!;
      objects.delete(key);
      await operator.node().stop();
      await operator.node().start();
      const { remedy } = await operator.reads('offload_missing', new RegExp(way));
      if (way.startsWith('restore')) objects.set(key, earlier);
      else await sendRequest(operator, remedy);
      await operator.seesNoFinding();
      assert.deepEqual(await operator.stored(), payloads(50, way.startsWith('restore') ? 1 : 21));
    }));
}

/** Sends the request that a remedy ends with. */
async function sendRequest({ client }: Operator, remedy: string): Promise<void> {
  const [, subject, body] = /nats request '\$JS\.API\.(\S+)' '(.*)'$/.exec(remedy)!;
  await client.api(subject!, body!);
}

test('an old history is restored on a spare server, and then discarded', () =>
  play(async (operator, cluster) => {
    const n1 = operator.node();
    await n1.wipe();
    await n1.start();
    await cluster.configure('CREATE', offloaded, single);
    await cluster.fill(50, 1, (n) => payloadOf(50 + n));
    const advice =
      /"tnatsd offload restore -c <file> (\w+)" on a spare server.*"tnatsd offload discard -c <file> \1 --yes"/;
    const id = advice.exec((await operator.reads('offload_old_history', advice)).remedy)![1]!;
    assert.deepEqual(await restoredOnSpare(cluster, id), payloads(50));
    await cluster.sleep(20_000);
    const { host, settings } = commandOn(cluster, n1);
    const discard = { id, isConfirmed: true, isForced: false, timeoutMs: 0 };
    await cluster.time.drive(discardHistory(host, settings, discard));
    await operator.seesNoFinding();
    assert.deepEqual(await operator.stored(), payloads(100, 51));
    assert.deepEqual(await operator.stored('S', cluster.client(operator.node('n2'))), payloads(50));
  }));

test('the messages of a kept object are restored on a spare server, and then it is deleted', () =>
  play(async (operator, cluster) => {
    const n1 = operator.node();
    await n1.stop();
    for (const path of n1.disk.filesBelow('/data'))
      if (/\/[12]\.blk$|\.db$/.test(path)) n1.disk.unlinkSync(path);
    await n1.start();
    const advice = /"tnatsd offload restore -c <file> <id>" on a spare server/;
    const { remedy } = await operator.reads('offload_kept', advice);
    const { config } = await operator.client.api('STREAM.INFO.S');
    const id = config.metadata['_nats.tnatsd.offload_id'];
    assert.deepEqual(await restoredOnSpare(cluster, id), payloads(50));
    await sendRequest(operator, remedy);
    await operator.seesNoFinding();
    assert.deepEqual(await operator.stored(), payloads(50, 21));
  }));
