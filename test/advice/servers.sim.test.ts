/** The advice about servers, their limits and their links, followed on simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeAccount, encodeOperator } from '@nats-io/jwt';
import { createAccount, createOperator } from '@nats-io/nkeys';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { addConsumer } from '../replication/steps/meta-steps.ts';
import { messages, Operator } from './operator.ts';

const always = Number.POSITIVE_INFINITY;

async function filledCluster(): Promise<Operator> {
  const operator = await Operator.ofCluster();
  await operator.fill();
  return operator;
}

test('a disk that hangs is mended while all servers keep running', async () => {
  const operator = await Operator.ofCluster();
  await operator.addStream('S');
  const { disk } = operator.cluster.others(await operator.cluster.leaderOf('S'))[1]!;
  const { schedule } = disk;
  const held: (() => void)[] = [];
  disk.schedule = (operation) => void held.push(operation);
  await operator.store(5);
  await operator.reads('disk_hangs', /^Check the volume .* keep the other servers running/);
  disk.schedule = schedule;
  for (const operation of held) schedule(operation);
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('the log of an unhealthy server names the fault of its disk, which is mended', async () => {
  const operator = await Operator.ofServer();
  const node = operator.node();
  await operator.fill();
  node.disk.fail('write', 'EIO', { times: always });
  await assert.rejects(operator.store(6, 6));
  await operator.reads('server_unhealthy', /^Read the log of the server/);
  assert.match(node.log.join('\n'), /\[ERR\].*(EIO|input\/output error)/);
  node.mendDisk();
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('a wrong clock is corrected without a restart, and no message expires early', async () => {
  const operator = await Operator.ofCluster();
  await operator.fill({ max_age: 3600e9 });
  const leader = await operator.cluster.leaderOf('S');
  leader.clockOffsetMs = 7_200_000;
  await operator.reads('clock_wrong', /^Correct the clock .* no restart is needed/);
  leader.clockOffsetMs = 0;
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('a server in lame duck mode is started again after it has shut down', async () => {
  const operator = await filledCluster();
  const n3 = operator.node('n3');
  await operator.cluster.connect(n3);
  n3.program!.lameDuck();
  await operator.reads('lame_duck', /^Start the server again after it has shut down/);
  const hasShutDown = () => n3.log.some((line) => line.includes('Server Exiting'));
  await operator.cluster.until('the shutdown', hasShutDown, 180_000, 1000);
  await n3.kill();
  await n3.start();
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('a server whose report is missing is allowed the requests of the system account', async () => {
  const operator = await filledCluster();
  const n3 = operator.node('n3');
  const denial = 'permissions { import { deny: "$SYS.REQ.SERVER.*.JSZ" } }';
  await operator.reload('name: C', `name: C\n${denial}`, [n3]);
  await operator.reads('report_missing', /^Check .* permissions .* allow \$SYS\.REQ\.SERVER/);
  await operator.reload(denial, '', [n3]);
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

for (const way of ['Start the server at that address', 'remove the address from routes']) {
  test(`a missing route: ${way}`, async () => {
    const operator = new Operator(new SimJsCluster());
    const { cluster } = operator;
    for (const node of cluster.nodes)
      node.config = node.config.replace(/^jetstream \{[^}]*\}|jetstream: enabled,/gm, '');
    for (const name of ['n1', 'n2']) await operator.node(name).start();
    const received = cluster.client(operator.node('n2')).collect('news');
    await operator.reads('route_missing', new RegExp(way));
    if (way.startsWith('Start')) await cluster.startAll();
    else await operator.reload(',"nats://10.0.0.3:6222"', '', cluster.running);
    await operator.seesNoFinding();
    cluster.client(cluster.running.at(way.startsWith('Start') ? -1 : 0)).publish('news');
    await cluster.until('the message', () => received.length === 1);
  });
}

test('the server behind a missing gateway is started', async () => {
  const operator = new Operator(new SimJsCluster({ servers: 2 }));
  const { cluster } = operator;
  const gateways = cluster.nodes.map(({ name, address }) => ({
    name,
    url: `nats://${address}:7222`,
  }));
  for (const node of cluster.nodes) {
    const alone = /^(jetstream|cluster) \{[^}]*\}|jetstream: enabled,/gm;
    node.config = `${node.config.replace(alone, '')}
      gateway { name: ${node.name}, listen: "${node.address}:7222", gateways: ${JSON.stringify(gateways)} }`;
  }
  await operator.node().start();
  await operator.reads('gateway_missing', /^Check the servers of that cluster/);
  await cluster.startAll();
  const received = cluster.client(operator.node('n2')).collect('news');
  await operator.seesNoFinding();
  operator.client.publish('news');
  await cluster.until('the message', () => received.length === 1);
});

test('sender_header is set on every server', async () => {
  const option = 'sender_header: [S]\n';
  const operator = await Operator.ofCluster({ own: (index) => (index < 2 ? option : '') });
  await operator.fill();
  await operator.reads('senders_unchecked', /^Set sender_header on every server/);
  await operator.reload(/$/, option, [operator.node('n3')]);
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

const limits = [
  ['server_near_limit', 'store_dir:', 'max_file_store: 210\nstore_dir:'],
  ['account_near_limit', 'jetstream: enabled', 'jetstream { max_file: 210 }'],
] as const;

for (const [kind, unlimited, limited] of limits) {
  test(`a limit of storage is raised: ${kind}`, async () => {
    const operator = new Operator(new SimJsCluster({ servers: 1 }));
    const node = operator.node();
    node.config = node.config.replace(/^cluster \{[^}]*\}/m, '').replace(unlimited, limited);
    await node.start();
    await operator.fill();
    await operator.reads(kind, /^Raise the limit/);
    await operator.reload(': 210', ': 1MB');
    await operator.seesNoFinding();
    await operator.store(6, 6);
    assert.deepEqual(await operator.stored(), messages(6));
  });
}

test('a server that is short of memory is restarted with more, and its memory streams survive', async () => {
  const operator = new Operator(new SimJsCluster());
  const { cluster } = operator;
  const giveMemory = (memoryLimit: number): void => {
    const residentBytes = (): number => 950e6;
    const processStats = { ...cluster.platform.processStats, memoryLimit, residentBytes };
    Object.assign(cluster.platform, { processStats });
  };
  giveMemory(1e9);
  await cluster.form();
  await cluster.ready();
  await operator.fill({ storage: 'memory', num_replicas: 1 });
  await operator.reads('memory_near_limit', /raise GOMEMLIMIT.*give them three replicas first/);
  await operator.updateStream('S', { num_replicas: 3 });
  await cluster.sleep(10_000);
  giveMemory(2e9);
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
    await cluster.sleep(15_000);
  }
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('a slow subscriber pulls from a stream instead', async () => {
  const operator = await Operator.ofServer({ own: () => 'max_pending: 64KB, max_payload: 32KB' });
  const { cluster, client } = operator;
  const slow = await cluster.connect();
  slow.subscribe('S', () => {});
  await slow.flush();
  const { network } = cluster.platform;
  for (const stream of network.streams) if (stream.localAddress === '10.0.1.1') stream.pause();
  const publisher = cluster.client();
  const payloads = messages(200).map((text) => text.padEnd(30_000));
  for (const payload of payloads) publisher.publish('S', payload);
  await operator.reads('slow_consumers', /let it pull from a stream/);
  for (const stream of network.streams) if (stream.localAddress === '10.0.1.1') stream.resume();
  slow.close();
  await operator.addStream('S');
  await addConsumer(client, 'S', 'c');
  for (const payload of payloads) await publisher.store('S', payload);
  for (const payload of payloads) {
    const [message] = await client.fetch('S', 'c');
    assert.ok(`${message?.payload}` === payload && (await client.ack(message!)));
  }
  await operator.seesNoFinding();
});

/** A simulated server takes no processor time, so the stall is put into its statistics. */
test('a stall that does not happen again needs nothing', async () => {
  const operator = new Operator(new SimJsCluster());
  const { platform } = operator.cluster;
  const stall = { atMs: platform.clock.nowMs(), ms: 1500, work: 'purging a stream' };
  const stalls = () => ({ count: 1, totalMs: stall.ms, lastReported: stall });
  Object.assign(platform, { processStats: { ...platform.processStats, stalls } });
  await operator.cluster.form();
  await operator.cluster.ready();
  await operator.fill();
  await operator.reads('server_stalls', /^If that happens again/);
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('JWTs that expire soon are replaced in the configuration', async (t) => {
  const operator = new Operator(new SimJsCluster({ servers: 1 }));
  const { cluster } = operator;
  const [signer, system] = [createOperator(), createAccount()];
  const dayMs = 86_400_000;
  const nowMs = cluster.platform.clock.nowMs();
  const configOf = async (issuedDay: number, lastDay: number): Promise<string> => {
    const clock = t.mock.method(Date, 'now', () => nowMs + issuedDay * dayMs);
    const exp = Math.floor((nowMs + lastDay * dayMs) / 1000);
    const config = `operator: ${await encodeOperator('acme', signer, {}, { exp })}
      system_account: ${system.getPublicKey()}, resolver: MEMORY
      resolver_preload { ${system.getPublicKey()}: ${await encodeAccount('system', system, {}, { signer, exp })} }`;
    clock.mock.restore();
    return config;
  };
  operator.node().config = await configOf(-365, 5);
  await operator.node().start();
  await operator.reads('jwt_ends', /^Issue a new JWT/);
  assert.deepEqual((await operator.findings()).map(({ remedy }) => remedy).sort(), [
    'Issue a new JWT, and push it to the servers, or put it into resolver_preload and reload them.',
    'Issue a new JWT, put it into the configuration, and reload the servers.',
  ]);
  await operator.reload(/.*/s, await configOf(0, 365));
  await operator.seesNoFinding();
});
