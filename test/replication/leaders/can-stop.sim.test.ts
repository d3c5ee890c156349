/** The check before a stop, and what a server says about its disk, beside faults that cause no error. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { nameHash } from '../../../src/base/name-hash.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { buildHealthz, healthzOptions } from '../../../src/monitor/healthz.ts';
import { Query } from '../../../src/monitor/query.ts';
import { Confirmations } from '../../../src/monitor/stop/confirmations.ts';
import { PeerInquiry } from '../../../src/monitor/stop/peer-inquiry.ts';
import { StopCheck } from '../../../src/monitor/stop/stop-check.ts';
import { permitMs } from '../../../src/monitor/stop/stop-permits.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

/** No operation of the disk returns until the result is called. */
function hang({ disk }: SimJsNode): () => void {
  const { schedule } = disk;
  const held: (() => void)[] = [];
  disk.schedule = (operation) => void held.push(operation);
  return () => {
    disk.schedule = schedule;
    for (const operation of held) schedule(operation);
  };
}

/** An idle cluster in which n1 leads the meta group, a stream and its consumer. */
async function start(jetstream = '') {
  const cluster = await SimJsCluster.start({ jetstream });
  const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  const client = cluster.client(n1);
  await addStream(client, 'S');
  await addConsumer(client, 'S', 'C');
  await cluster.sleep(2000);
  for (const node of [n2, n3]) {
    for (const group of clusterOf(node.jetstream)!.groups.all.values())
      void group.stepDown(clusterOf(n1.jetstream)!.self);
  }
  await cluster.sleep(15_000);
  const risks = async ({ program }: SimJsNode): Promise<string[]> => {
    const { at_risk } = await cluster.time.drive(new StopCheck(program!['context']).verdict());
    return at_risk.map(
      ({ kind, not_ready }) =>
        `${kind} ${not_ready.map(({ server, error }) => `${server}: ${error}`).join()}`,
    );
  };
  return { cluster, client, risks, n1, n2, n3 };
}

const inAll = (reason: string): string[] =>
  ['meta', 'stream', 'consumer'].map((kind) => `${kind} ${reason}`);

for (const jetstream of ['', 'durability: replicated']) {
  test(`only the server whose disk hangs may stop, whether it leads or follows, idle or busy ${jetstream}`, async () => {
    const { cluster, client, risks, n1, n2, n3 } = await start(jetstream);
    for (const [sick, count] of [
      [n3, 0],
      [n1, 0],
      [n3, 20],
    ] as const) {
      for (let n = 0; n < count; n++) await client.store('S', 'x');
      const mend = hang(sick);
      for (let n = 0; n < count; n++) await client.store('S', 'x');
      assert.deepEqual(await risks(n2), inAll(`${sick.name}: its disk did not sync within 2 s`));
      assert.deepEqual(await risks(sick), []);
      mend();
      await cluster.sleep(2000);
      assert.deepEqual(await risks(n2), []);
    }
  });
}

test('an idle server whose disk fails or is full does not count', async (t) => {
  const { cluster, risks, n2, n3 } = await start();
  n3.disk.fail('write', 'EIO', { times: 1e6 });
  assert.match((await risks(n2)).join(), /stream n3: its disk refuses writes: EIO/);
  n3.mendDisk();
  await cluster.sleep(10_000);
  assert.deepEqual(await risks(n2), []);
  t.mock.method(n3.program!['context'], 'availableBytes', () => 0);
  assert.deepEqual(await risks(n2), inAll('n3: its disk is full'));
});

test('a follower does not count from the moment at which its leader cannot hear it', async () => {
  const { cluster, risks, n1, n2, n3 } = await start();
  cluster.block(n3, n1);
  assert.deepEqual(await risks(n2), inAll('n3: it does not confirm the entries of its leader'));
});

test('a leader may not stop while its followers have no route to each other', async () => {
  const { cluster, risks, n1, n2, n3 } = await start();
  cluster.cut(n2, [n3]);
  await cluster.sleep(5);
  cluster.platform.network.partition(n2.address, n3.address);
  assert.match((await risks(n1)).join(), /stream n[23]: it has no route to n[23]/);
});

test('load, a slow follower and a deletion during the check do not prevent a stop', async () => {
  const { cluster, client, risks, n2, n3 } = await start();
  n3.disk.costMs = { read: 0, sync: 200 };
  const check = risks(n2);
  await cluster.sleep(100);
  await client.api('CONSUMER.DELETE.S.C');
  for (let n = 0; n < 80; n++) await Promise.all([client.store('S', 'x'), cluster.sleep(40)]);
  assert.deepEqual(await check, []);
});

for (const kind of ['alone', 'start'] as const) {
  test(`a disk that hangs fails /healthz and is a finding, but fails no probe that restarts (${kind === 'alone' ? 'one server' : 'cluster'})`, async () => {
    const cluster = await SimJsCluster[kind]();
    const sick = cluster.nodes.at(-1)!;
    const client = cluster.client();
    await addStream(client, 'S', { num_replicas: cluster.nodes.length });
    await cluster.sleep(15_000);
    const errorOf = (query = '') =>
      buildHealthz(sick.program!['context'], healthzOptions(new Query(query))).error;
    const hanging = async () =>
      (await findingsOf(cluster, cluster.node('n1'))).findings
        .filter(({ kind }) => kind === 'disk_hangs')
        .map(({ server }) => server);
    const mend = hang(sick);
    client.publish('S', 'x');
    assert.deepEqual(await hanging(), []);
    await cluster.sleep(30_000);
    assert.match(errorOf() ?? '', /disk hangs/);
    assert.equal(errorOf('js-enabled-only=true') ?? errorOf('js-server-only=true'), undefined);
    assert.deepEqual(await hanging(), [sick.name]);
    assert.equal(sick.log.filter((line) => line.includes('disk hangs')).length, 1);
    mend();
    await cluster.sleep(15_000);
    assert.equal(errorOf(), undefined);
    assert.deepEqual(await hanging(), []);
  });
}

test('a check does not wait for a look that would come too late', async () => {
  const { cluster, n1, n2 } = await start();
  const context = n2.program!['context'];
  const inquiry = new PeerInquiry(context, clusterOf(n2.jetstream)!);
  const unknown = new Confirmations('A', 'unknown', [clusterOf(n1.jetstream)!.self], '');
  await cluster.sleep(6000);
  const beganMs = context.clock.monotonicMs();
  await cluster.time.drive(inquiry.askLeaders([unknown]));
  assert.ok(context.clock.monotonicMs() - beganMs < 500);
});

/** Checks the machine of n1, which misses the tags of n4 the first `looks` times. */
async function checkWithoutN4(
  t: TestContext,
  cluster: SimJsCluster,
  looks: number,
  kind: 'verdict' | 'permit' = 'verdict',
) {
  const context = cluster.node('n1').program!['context'];
  const { table } = clusterOf(context.jetstream!())!.peers;
  const get = table.get.bind(table);
  const check = new StopCheck(context, true);
  const { mock } = t.mock.method(table, 'get', (peer: string) =>
    peer === nameHash('n4') && looks-- > 0 ? undefined : get(peer),
  );
  const { at_risk, servers } = await cluster.time.drive(check[kind]());
  mock.restore();
  const errors = at_risk.flatMap(({ not_ready }) => not_ready.map(({ error }) => error));
  return { servers, atRisk: at_risk.map(({ stream = 'meta' }) => stream), errors };
}

test('a server that is first heard during the check of its machine counts as stopping', async (t) => {
  const own = (index: number) => `server_tags: ["machine:${index % 3}"]`;
  const cluster = new SimJsCluster({ servers: 4, own, jetstream: 'unique_tag: "machine:"' });
  await cluster.form();
  await cluster.sleep(5000);
  assert.deepEqual(await checkWithoutN4(t, cluster, 2), {
    servers: ['n1', 'n4'],
    atRisk: ['meta'],
    errors: ['it is on this machine', 'it is on this machine'],
  });
  assert.deepEqual(await checkWithoutN4(t, cluster, Infinity), {
    servers: ['n1'],
    atRisk: ['meta'],
    errors: ['it is offline or does not respond'],
  });
});

test('the check of a machine covers the groups of a server that was never heard', async (t) => {
  const own = (index: number) =>
    `server_tags: [n${index + 1}, "machine:${index === 3 ? 0 : index}"]`;
  const cluster = new SimJsCluster({ servers: 7, own, jetstream: 'unique_tag: "machine:"' });
  await cluster.form();
  await cluster.sleep(5000);
  const client = cluster.client();
  const add = (name: string, num_replicas: number, ...tags: string[]) =>
    client.api(`STREAM.CREATE.${name}`, { name, num_replicas, placement: { tags } });
  await add('THREE', 3, '!n1', '!n2', '!n3', '!n7');
  // A leader that was never heard cannot be asked, and then the check refuses.
  await client.tryApi('STREAM.LEADER.STEPDOWN.THREE', { placement: { preferred: 'n6' } });
  await add('ONE', 1, 'n4');
  await add('TWO', 2, '!n1', '!n2', '!n3', '!n6', '!n7');
  await cluster.sleep(2000);
  assert.deepEqual((await checkWithoutN4(t, cluster, Infinity, 'permit')).atRisk, []);
  const check = new StopCheck(cluster.node('n5').program!['context']);
  const { not_ready } = (await cluster.time.drive(check.verdict())).at_risk[0]!;
  assert.match(
    not_ready.map(({ server, error }) => `${server}: ${error}`).join(),
    /n4: it has a permit/,
  );
  await cluster.sleep(permitMs);
  await cluster.node('n5').stop();
  await cluster.sleep(5000);
  assert.deepEqual((await checkWithoutN4(t, cluster, Infinity)).atRisk, ['THREE']);
  assert.deepEqual((await checkWithoutN4(t, cluster, 2)).atRisk.sort(), ['THREE', 'TWO']);
});

test('a server that has not joined its cluster does not vouch for its machine', async () => {
  const own = (index: number) => `server_tags: ["machine:${index}"]`;
  const cluster = new SimJsCluster({ servers: 3, own, jetstream: 'unique_tag: "machine:"' });
  await cluster.node('n1').start();
  await cluster.sleep(5000);
  const check = new StopCheck(cluster.node('n1').program!['context'], true);
  const { safe, at_risk } = await cluster.time.drive(check.verdict());
  assert.equal(safe, false);
  assert.match(at_risk[0]!.not_ready[0]!.error!, /has not caught up/);
});

test('a machine with half of a new cluster is never safe to stop while the cluster forms', async () => {
  const own = (index: number) => `server_tags: ["machine:${Math.max(index, 1)}"]`;
  const errors = new Set();
  for (let seed = 1; seed <= 6; seed++) {
    const jetstream = 'unique_tag: "machine:"';
    const cluster = new SimJsCluster({ servers: 4, own, jetstream, seed });
    for (const node of cluster.nodes) await node.start();
    const checks = [];
    for (let ms = 0; ms < 3000; ms += 5) {
      const context = cluster.node('n1').program!['context'];
      if (clusterOf(context.jetstream!())?.meta.hasCaughtUp && checks.length < 20)
        checks.push(new StopCheck(context, true).verdict());
      await cluster.sleep(5);
    }
    for (const { safe, at_risk } of await cluster.time.drive(Promise.all(checks))) {
      assert.equal(safe, false, `seed ${seed}`);
      errors.add(at_risk[0]!.not_ready[0]!.error);
    }
  }
  assert.ok(errors.has('it is joining the cluster'), [...errors].join());
});

test('the check of a machine covers the groups of all its servers, and counts none of these', async () => {
  const own = (index: number) => `server_tags: [n${index + 1}, "machine:${index % 3}"]`;
  const cluster = new SimJsCluster({ servers: 6, own, jetstream: 'unique_tag: "machine:"' });
  await cluster.form();
  const client = cluster.client();
  const add = (name: string, num_replicas: number, ...tags: string[]) =>
    client.api(`STREAM.CREATE.${name}`, { name, num_replicas, placement: { tags } });
  const check = (isOfMachine = true) =>
    cluster.time.drive(
      new StopCheck(cluster.node('n1').program!['context'], isOfMachine).verdict(),
    );
  const risks = async () =>
    (await check()).at_risk.map(
      ({ stream = 'meta', not_ready }) =>
        `${stream} ${not_ready.map(({ server }) => server).join()}`,
    );
  await add('APART', 3, '!n1', '!n2', '!n3');
  await add('PAIR', 2, 'machine:0');
  const { safe, servers, unavailable } = await check();
  assert.deepEqual(
    [safe, servers, unavailable.map(({ stream }) => stream)],
    [true, ['n1', 'n4'], ['PAIR']],
  );
  await add('TOGETHER', 3, '!machine:1', '!n3');
  assert.deepEqual(await risks(), ['TOGETHER n1,n4']);
  await cluster.node('n5').stop();
  await cluster.sleep(5000);
  assert.deepEqual(await risks(), ['meta n1,n4,n5', 'APART n5', 'TOGETHER n1,n4']);
  assert.equal((await check(false)).safe, true);
});

/** The names of those that get a permit, when they all ask at the same moment. */
async function permitted(cluster: SimJsCluster, nodes: readonly SimJsNode[]): Promise<string[]> {
  const asked = nodes.map(({ program }) => new StopCheck(program!['context']).permit());
  const verdicts = await cluster.time.drive(Promise.all(asked));
  return verdicts.filter(({ safe }) => safe).map(({ server }) => server);
}

test('of servers that ask for a permit at the same moment, as many pass as may stop together', async () => {
  for (const [servers, passing] of [
    [3, 1],
    [5, 2],
  ] as const) {
    const cluster = await SimJsCluster.start({ servers, cluster: 'pool_size: 1' });
    await cluster.sleep(5000);
    assert.equal((await permitted(cluster, cluster.nodes)).length, passing);
  }
});

test('a permit outlasts an election, can be renewed, and ends with time or with a restart', async () => {
  const { cluster, risks, n1, n2, n3 } = await start();
  assert.deepEqual([await risks(n1), await risks(n2)], [[], []]);
  assert.deepEqual(await permitted(cluster, [n1]), ['n1']);
  await cluster.client(n2, 'SYS').api('META.LEADER.STEPDOWN');
  await cluster.sleep(5000);
  assert.match((await risks(n2)).join(), /stream n1: it has a permit to stop for another \d+ s/);
  assert.deepEqual(await permitted(cluster, [n1, n2, n3]), ['n1']);
  await cluster.sleep(permitMs);
  assert.deepEqual(await permitted(cluster, [n2]), ['n2']);
  await n2.stop();
  await n2.start();
  await cluster.sleep(10_000);
  assert.deepEqual(await permitted(cluster, [n3]), ['n3']);
});
