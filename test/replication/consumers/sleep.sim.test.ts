/** What does not wake an idle consumer, and who goes first. test/sim/replication/sleep.sim.test.ts has the faults. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Fleet, upTo } from '../../../bench/idle/fleet.ts';
import { nameHash } from '../../../src/base/name-hash.ts';
import { InternalClient } from '../../../src/deliver/internal-client.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import {
  handoverLimits,
  RaftGroups,
} from '../../../src/jetstream/replication/driver/raft-groups.ts';
import { MemberSleep } from '../../../src/jetstream/replication/driver/sleep/member-sleep.ts';
import { silenceLimits } from '../../../src/jetstream/replication/driver/sleep/pulses.ts';
import { actAsThousands } from '../../sim/replication/eager-sleep.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { streamsOf } from '../../sim/replication/replicas.ts';
import { allSleep, groupsOf } from '../../sim/replication/sleep-simulation.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import { type SimJsNode, simStoreDir } from '../harness/sim-js-node.ts';
import { healthErrorOf, untilHealthy } from '../repair/healing-steps.ts';
import { addConsumer } from '../steps/meta-steps.ts';

async function scene(t: TestContext, count: number, pulls = {}, options: SimJsClusterOptions = {}) {
  const patches = new Patches();
  t.after(() => patches.undo());
  actAsThousands(patches, false);
  const cluster = await SimJsCluster.start(options);
  const fleet = new Fleet(cluster, count, count, pulls);
  await fleet.createStreams();
  await fleet.createConsumers();
  await cluster.sleep(20_000);
  const client = cluster.client();
  const victim = cluster.nodes[2]!;
  /** From now on, it lists the Raft messages of consumers. */
  const listen = () => {
    const heard = cluster.client(undefined, 'SYS').collect('$NRG.*.*');
    return () => heard.map(({ subject }) => subject).filter((one) => one.includes('.C-'));
  };
  const ledByVictim = () =>
    [...streamsOf(victim)[0]!.consumers]
      .filter(({ leads }) => leads)
      .map(({ name }) => Number(name.slice(1)));
  const slowDown = () => cluster.nodes.map(({ disk }) => (disk.costMs = { read: 0, sync: 60 }));
  return { cluster, fleet, client, victim, patches, listen, ledByVictim, slowDown };
}

test('renewed pulls, their heartbeats, infos, listings and monitoring wake nobody', async (t) => {
  const { cluster, fleet, client, listen } = await scene(t, 6, {
    expires: 30e9,
    idle_heartbeat: 15e9,
  });
  for (const device of fleet.devices) fleet.keepPulling(device);
  await cluster.sleep(35_000);
  const [heard, statuses] = [listen(), client.collect('pull.0')];
  await client.api('CONSUMER.LIST.S0');
  await client.api('CONSUMER.INFO.S0.D0');
  for (const name of ['HEALTHZ', 'JSZ'])
    assert.ok((await cluster.client(undefined, 'SYS').ask(`$SYS.REQ.SERVER.PING.${name}`)).data);
  await cluster.sleep(150_000);
  assert.deepEqual(heard(), []);
  assert.ok(statuses.filter(({ header }) => /Heartbeat/.test(header)).length >= 5);
  await fleet.reach(fleet.devices, 'one');
});

test('groups sleep while a server is down, and only those that have changed wake when it returns', async (t) => {
  const { cluster, fleet, client, victim, listen, ledByVictim } = await scene(t, 12);
  const changed = new Set([0, ...ledByVictim()]);
  await victim.kill();
  await cluster.sleep(1000);
  await fleet.reach([0], 'one');
  await cluster.sleep(10_000);
  assert.ok(allSleep(cluster.running));
  const { replicas } = (await client.api('CONSUMER.INFO.S0.D1')).cluster;
  for (const { name, current } of replicas) assert.equal(current, name !== victim.name);
  const heard = listen();
  await victim.start();
  await untilHealthy(cluster, victim);
  await cluster.sleep(20_000);
  assert.equal(new Set(heard()).size, changed.size);
  assert.ok(allSleep(cluster.nodes));
});

test('a server that stands still for a while costs idle consumers no election, and delays no message', async (t) => {
  const { cluster, fleet, victim, patches, listen, ledByVictim } = await scene(t, 24);
  patches.assign(silenceLimits, { pulsesMax: 20 });
  const [early, late, ...idle] = ledByVictim() as [number, number, ...number[]];
  for (const device of fleet.devices) fleet.keepPulling(device);
  const placement = { preferred: 'n1' };
  if ((await cluster.leaderOf('S0')) === victim)
    await cluster.client().api('STREAM.LEADER.STEPDOWN.S0', { placement });
  await cluster.sleep(5000);
  const heard = listen();
  const leads = (device: number) =>
    cluster.running.some((node) =>
      [...streamsOf(node)[0]!.consumers].some((one) => one.name === `D${device}` && one.leads),
    );
  victim.pause();
  for (const device of [early, late]) {
    await cluster.client().store(`S0.${device}`);
    await cluster.until(`a leader of D${device}`, () => leads(device), 10_000);
  }
  victim.resume();
  await cluster.sleep(20_000);
  assert.equal(new Set(heard().map((subject) => subject.split('.')[2])).size, 2);
  assert.ok(idle.length > 0);
  assert.deepEqual(ledByVictim(), idle);
  assert.ok(allSleep(cluster.nodes));
});

/** All groups stay awake. Those of the victim send and hear nothing until the returned function is called, but its pulses go on. */
async function overloadedScene(t: TestContext) {
  const made = await scene(t, 24);
  const { cluster, victim, patches } = made;
  patches.assign(silenceLimits, { pulsesMax: 25 });
  patches.around(MemberSleep, 'offer', () => false);
  for (const group of cluster.nodes.flatMap(groupsOf)) group.wake();
  await cluster.sleep(3000);
  const slow = new Set<object>(groupsOf(victim));
  for (const method of ['send', 'receive'] as const)
    patches.around(RaftGroup, method, (group, run) => slow.has(group) || run());
  patches.around(RaftGroup, 'carryOut' as 'act', (group, run) => {
    if (slow.has(group)) group.core.effects.atOnce.length = 0;
    return run();
  });
  const terms = () => groupsOf(cluster.nodes[0]!).map(({ core }) => core.term);
  return { ...made, terms, recover: () => slow.clear() };
}

test('the groups of an overloaded server keep their leaders while its pulses arrive', async (t) => {
  const { cluster, fleet, terms, recover, ledByVictim } = await overloadedScene(t);
  const [before, led] = [terms(), ledByVictim()];
  await cluster.sleep(22_000);
  recover();
  await cluster.sleep(15_000);
  assert.ok(led.length > 0);
  assert.deepEqual([terms(), ledByVictim()], [before, led]);
  await fleet.reach(fleet.devices, 'one');
});

for (const [how, withinMs] of [
  ['stays overloaded', 40_000],
  ['stands still', 11_000],
] as const) {
  test(`groups that are awake elect when their leader's server ${how}`, async (t) => {
    const { cluster, victim } = await overloadedScene(t);
    if (how === 'stands still') victim.pause();
    const others = cluster.nodes.slice(0, 2);
    const leaders = () => others.flatMap(groupsOf).filter(({ leads }) => leads).length;
    await cluster.until('new leaders', () => leaders() === groupsOf(victim).length, withinMs);
  });
}

test('an overloaded server hands a group over, although the responses of its members are late', async (t) => {
  const { cluster, victim, recover } = await overloadedScene(t);
  const group = groupsOf(victim).find(({ leads }) => leads)!;
  await cluster.sleep(5000);
  recover();
  group.act((core, nowMs) => core.stepDown('', nowMs));
  const isLed = () =>
    cluster.nodes.flatMap(groupsOf).some(({ name, leads }) => name === group.name && leads);
  await cluster.until('a successor', isLed, 1000);
});

test('after a crash that the others have seen, no group waits for that server as for a slow one', async (t) => {
  const { cluster, victim, patches, slowDown } = await scene(t, 240);
  patches.assign(silenceLimits, { pulsesMax: 30 });
  slowDown();
  await victim.kill();
  await cluster.sleep(4800);
  const groups = groupsOf(cluster.nodes[0]!);
  const nowMs = groups[0]!['host'].clock.monotonicMs();
  const waiting = groups.filter(({ core }) => core.leader === nameHash(victim.name));
  assert.ok(waiting.length > 0);
  assert.ok(waiting.every(({ core }) => !core.awaitsSlowLeader(nowMs)));
});

test('an old entry in a catch-up is no sign of life of the server that wrote it', async (t) => {
  const { cluster, victim, patches } = await scene(t, 24);
  patches.assign(silenceLimits, { pulsesMax: 30 });
  const [group] = groupsOf(cluster.nodes[0]!);
  const leader = nameHash(victim.name);
  victim.pause();
  await cluster.sleep(12_000);
  const message = { kind: 'appendEntry', leader, term: 0, leaderTerm: 0, entries: [] };
  group!.receive({ message, reply: '', inbox: 99 } as never);
  assert.equal(group!['host'].pulses!.contactWith(leader)!.isSilent, true);
});

test('a server whose pulses are late does not count as silent while its Raft messages arrive', async (t) => {
  const { cluster, victim, patches } = await scene(t, 24);
  patches.assign(silenceLimits, { pulsesMax: 25 });
  const { groups } = clusterOf(streamsOf(victim)[0]!.account.js)!;
  const { pulses } = clusterOf(streamsOf(cluster.nodes[0]!)[0]!.account.js)!.groups['host'];
  const busy = groupsOf(victim).find(({ leads }) => leads)!;
  patches.around(InternalClient, 'publish', (_, publish, _subject, payload) =>
    payload.includes(`"from":"${groups.self}"`) ? 1 : publish(),
  );
  for (const _ of upTo(20)) {
    busy.heartbeat();
    await cluster.sleep(1000);
    assert.equal(pulses!.contactWith(groups.self)!.isSilent, false);
  }
  for (const _ of upTo(11)) {
    busy.heartbeat();
    await cluster.sleep(1000);
  }
  assert.equal(pulses!.contactWith(groups.self), undefined);
});

for (const when of ['', ', also after a crash']) {
  test(`followers know that a consumer is idle again when it has delivered everything${when}`, async (t) => {
    const { cluster, fleet, client, victim } = await scene(t, 6);
    const idle = () =>
      cluster.nodes.flatMap(groupsOf).filter(({ machine }) => machine.isIdle?.() === true).length;
    for (const text of ['one', 'two']) await fleet.reach(fleet.devices, text);
    await cluster.sleep(3000);
    if (when !== '') {
      await victim.kill();
      await cluster.sleep(10_000);
      await victim.start();
      await untilHealthy(cluster, victim);
      await cluster.sleep(5000);
    }
    assert.equal(idle(), 3 * 6);
    const pause = { pause_until: '2099-01-01T00:00:00Z' };
    assert.ok((await client.api('CONSUMER.PAUSE.S0.D0', pause)).paused);
    await client.store('S0.0');
    await cluster.sleep(3000);
    assert.equal(idle(), 3 * 5);
  });
}

test('idle consumers elect when a server stays silent', async (t) => {
  const { cluster, victim } = await scene(t, 24);
  victim.pause();
  await cluster.sleep(30_000);
  const leaders = cluster.running.flatMap(groupsOf).filter(({ leads }) => leads);
  assert.equal(leaders.length, groupsOf(victim).length);
});

for (const need of ['a pull', 'a message', 'an info']) {
  test(`after a crash, the consumer that ${need} waits for elects before the others`, async (t) => {
    const { cluster, fleet, client, victim, ledByVictim, slowDown } = await scene(t, 240);
    const device = ledByVictim().at(-1)!;
    if (need === 'a message') fleet.keepPulling(device);
    else await client.store(`S0.${device}`);
    await cluster.sleep(3000);
    slowDown();
    await victim.kill();
    await cluster.sleep(4500);
    if (need === 'a message') await fleet.reach([device], 'one');
    else if (need === 'a pull')
      assert.equal((await client.fetch('S0', `D${device}`, 1, 2000)).length, 1);
    else await client.api(`CONSUMER.INFO.S0.D${device}`);
    const waiting = groupsOf(cluster.nodes[0]!).filter(({ isCurrent }) => !isCurrent);
    assert.ok(waiting.length > 10, `${waiting.length} others wait`);
    assert.match(healthErrorOf(cluster.nodes[0]!)!, /unhealthy/);
    await untilHealthy(cluster, cluster.nodes[0]!);
  });
}

test('a message for every consumer wakes a few at a time, and causes no election', async (t) => {
  const { cluster, fleet, listen, slowDown } = await scene(t, 90);
  const heard = listen();
  let most = 0;
  let isDone = false;
  slowDown();
  void fleet.reach(fleet.devices, 'one').then(() => (isDone = true));
  await cluster.until('all deliveries', () => {
    const open = groupsOf(cluster.nodes[0]!).filter(
      ({ leads, core }) => leads && core.commitIndex < core.lastIndex,
    );
    most = Math.max(most, open.length);
    return isDone;
  });
  assert.ok(most < 20, `${most} at once`);
  assert.deepEqual(
    heard().filter((one) => one.includes('.V.')),
    [],
  );
});

const badDisks: Record<string, (node: SimJsNode, t: TestContext) => void> = {
  'refuses writes': ({ disk }) => disk.fail('write', 'ENOSPC', { times: Number.POSITIVE_INFINITY }),
  hangs: ({ disk }) => (disk.costMs = { read: 0, sync: 600_000 }),
  'has only its reserve': (node, t) => {
    const { reserve } = clusterOf(streamsOf(node)[0]!.account.js)!.fullDisks;
    Object.assign(reserve, { isFull: true, isExhausted: true });
    t.mock.method(reserve['parts'], 'availableBytes', () => undefined);
  },
};

for (const [how, spoil] of Object.entries(badDisks)) {
  for (const leads of ['leads', 'follows']) {
    test(`all consumers deliver while the disk of a server ${how}, which ${leads} their stream`, async (t) => {
      const { cluster, fleet, client, victim, ledByVictim } = await scene(t, 12);
      const preferred = leads === 'leads' ? victim.name : 'n1';
      await client.tryApi('STREAM.LEADER.STEPDOWN.S0', { placement: { preferred } });
      for (const name of ['D0', 'D1', 'D2'])
        await client.tryApi(`CONSUMER.LEADER.STEPDOWN.S0.${name}`, {
          placement: { preferred: victim.name },
        });
      await fleet.reach(fleet.devices, 'before');
      await cluster.sleep(5000);
      assert.ok(ledByVictim().length > 0);
      spoil(victim, t);
      for (const text of ['first', 'second', 'third']) {
        const beganMs = cluster.time.nowMs();
        await fleet.reach(fleet.devices, text);
        assert.ok(cluster.time.nowMs() - beganMs < 8000, text);
        await cluster.sleep(3000);
      }
    });
  }
}

test('a server that has only its reserve serves no old values, and passes on its watchers', async (t) => {
  const { cluster, client, victim } = await scene(t, 1);
  await client.api('STREAM.CREATE.K', { name: 'K', num_replicas: 3, allow_direct: true });
  await client.store('K', 'old');
  const creator = cluster.client(victim);
  const watch = async (name: string) => {
    const seen = client.collect(name);
    const config = {
      name,
      deliver_subject: name,
      ack_policy: 'none',
      mem_storage: true,
      num_replicas: 1,
    };
    const info = await creator.api(`CONSUMER.CREATE.K.${name}`, { stream_name: 'K', config });
    return { seen, server: info.cluster.leader };
  };
  const watchers = await Promise.all(upTo(12).map((n) => watch(`early${n}`)));
  assert.ok(watchers.some(({ server }) => server === victim.name));
  await cluster.sleep(5000);
  badDisks['has only its reserve']!(victim, t);
  await cluster.sleep(5000);
  await client.store('K', 'new');
  watchers.push(...(await Promise.all(upTo(12).map((n) => watch(`late${n}`)))));
  await cluster.sleep(1000);
  for (const { seen } of watchers)
    assert.deepEqual(
      seen.map(({ payload }) => `${payload}`),
      ['old', 'new'],
    );
  const atVictim = cluster.client(victim);
  for (const _ of upTo(20)) {
    const response = await atVictim.request('$JS.API.DIRECT.GET.K', { last_by_subj: 'K' });
    assert.equal(`${response?.payload}`, 'new');
  }
});

test('a consumer that sleeps is deleted after its inactive threshold', async (t) => {
  const { cluster, client } = await scene(t, 1);
  await addConsumer(client, 'S0', 'C', { inactive_threshold: 10e9 });
  await cluster.sleep(8000);
  assert.ok(allSleep(cluster.nodes));
  await cluster.sleep(4000);
  assert.deepEqual((await client.api('CONSUMER.NAMES.S0')).consumers, ['D0']);
});

test('followers elect although the pulse that withdraws the offer is lost', async (t) => {
  const { cluster, patches } = await scene(t, 1);
  const leader = await cluster.leaderOf('S0', 'D0');
  const isConsumer = ({ name }: { name: string }) => name.startsWith('C-');
  patches.around(InternalClient, 'publish', (_, publish, _subject, payload) =>
    payload.includes('withdraws') ? 1 : publish(),
  );
  await cluster.time.drive(groupsOf(leader).find(isConsumer)!.end());
  const isLed = () => cluster.nodes.flatMap(groupsOf).some((one) => isConsumer(one) && one.leads);
  await cluster.until('another leader', isLed, 11_000);
});

for (const how of ['stop', 'powerCut'] as const) {
  test(`acknowledgements that only a short log has outlast a ${how} of all servers`, async (t) => {
    const { cluster, client } = await scene(t, 1);
    for (const text of ['one', 'two']) await client.store('S0.0', text);
    assert.ok(await client.ack((await client.fetch('S0', 'D0'))[0]!));
    await cluster.sleep(200_000);
    await Promise.all(cluster.nodes.map(async (node) => node[how]()));
    await cluster.startAll();
    await cluster.leaderOf('S0', 'D0');
    const fetched = await cluster.client().fetch('S0', 'D0', 2, 40_000);
    assert.deepEqual(
      fetched.map(({ payload }) => `${payload}`),
      ['two', 'two'],
    );
  });
}

test('a server that has no time to hand all idle consumers over stops in time, and the others elect', async (t) => {
  const own = () => 'lame_duck_duration: 30s';
  const { cluster, fleet, victim, patches, ledByVictim } = await scene(t, 30, {}, { own });
  const led = ledByVictim();
  patches.assign(handoverLimits, { atOnce: 1 });
  for (const group of groupsOf(victim)) {
    const drain = group.drain!;
    group.drain = () => cluster.sleep(8000).then(drain);
  }
  const beganMs = cluster.time.nowMs();
  await victim.stop();
  assert.ok(led.length > 6 && cluster.time.nowMs() - beganMs < 40_000);
  await cluster.sleep(1000);
  await fleet.reach(led, 'one');
});

test('the wait for a turn does not count towards ack_wait', async (t) => {
  const { cluster, fleet, client, slowDown } = await scene(t, 180);
  for (const device of fleet.devices) {
    await addConsumer(client, 'S0', `D${device}`, {
      filter_subject: `S0.${device}`,
      ack_wait: 1e9,
    });
    fleet.keepPulling(device);
  }
  await cluster.sleep(3000);
  const received = client.collect('pull.*');
  slowDown();
  await fleet.reach(fleet.devices, 'one');
  await cluster.sleep(3000);
  assert.equal(received.length, 180);
});

test('the file of a consumer with a short log is current after a reset, a shutdown or ten minutes', async (t) => {
  const { cluster, fleet, client, victim } = await scene(t, 1);
  const path = `${simStoreDir}/jetstream/A/streams/S0/obs/D0/o.dat`;
  // Two bytes of header and the consumer's sequence come before the stream's sequence of the ack floor.
  const floorInFile = () => victim.disk.readFileSync(path)[3];
  const consume = async () => {
    await client.store(fleet.subjectOf(0), 'x');
    assert.ok(await client.ack((await client.fetch('S0', 'D0', 1, 5000))[0]!));
    await cluster.sleep(3000);
  };
  for (const floor of [1, 2]) {
    await consume();
    await victim.stop();
    assert.equal(floorInFile(), floor);
    await victim.start();
    await cluster.sleep(5000);
  }
  await consume();
  await cluster.sleep(660_000);
  assert.equal(floorInFile(), 3);
  await consume();
  await client.api('CONSUMER.RESET.S0.D0', { seq: 1 });
  await cluster.sleep(60_000);
  assert.equal(floorInFile(), 0);
});

test('a server that starts opens a bounded number of consumers at a time', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  const cluster = await SimJsCluster.start();
  const fleet = new Fleet(cluster, 240, 60);
  await fleet.createStreams();
  await fleet.createConsumers();
  await cluster.sleep(20_000);
  const victim = cluster.nodes[2]!;
  await victim.stop();
  let [underWay, most] = [0, 0];
  patches.around(RaftGroups, 'open', async (_, open, { name }) => {
    if (!name.startsWith('C-')) return open();
    most = Math.max(most, ++underWay);
    await new Promise<void>((resolve) => cluster.time.after(1000, resolve));
    return open().finally(() => underWay--);
  });
  await victim.start();
  await untilHealthy(cluster, victim);
  assert.equal(most, 128);
});
