import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupsWorld, TextMachine } from '../../test-support/groups-world.ts';
import { CopySources } from './copy-sources.ts';
import { snapshotLimits } from './group-snapshots.ts';

const texts = (count: number, prefix = 't') => Array.from({ length: count }, (_, i) => prefix + i);

test('what a leader proposes is applied by all members, and is there after a restart', async () => {
  await new GroupsWorld(1).run(async (world) => {
    const leader = await world.leader();
    for (const text of texts(20)) assert.ok(world.propose(leader, text));
    await world.sleep(3000);
    for (const { machine } of world.nodes) assert.deepEqual(machine.texts, texts(20));
    for (const node of world.nodes) await node.stop();
    for (const node of world.nodes) await node.start();
    await world.leader();
    await world.sleep(3000);
    for (const { machine } of world.nodes) assert.deepEqual(machine.texts, texts(20));
    assert.deepEqual(world.log, []);
  });
});

test('everything that was committed outlives a power cut of all members', async () => {
  await new GroupsWorld(2).run(async (world) => {
    const leader = await world.leader();
    for (const text of texts(50)) world.propose(leader, text);
    while (leader.machine.texts.length < 50) await world.sleep(5);
    for (const node of world.nodes) node.crash();
    world.platform.disk.crash();
    for (const node of world.nodes) await node.start();
    await world.leader();
    await world.sleep(3000);
    for (const { machine } of world.nodes) assert.deepEqual(machine.texts, texts(50));
  });
});

test('a member that was away gets the log, or a snapshot where the log has gone', async () => {
  for (const withSnapshot of [false, true]) {
    await new GroupsWorld(3).run(async (world) => {
      const leader = await world.leader();
      const away = world.nodes.find((node) => node !== leader)!;
      away.isCut = true;
      for (const text of texts(30)) world.propose(leader, text);
      await world.sleep(2000);
      if (withSnapshot) assert.ok(await leader.group.snapshots.take());
      for (const text of texts(10, 'later')) world.propose(leader, text);
      await world.sleep(1000);
      away.isCut = false;
      await world.sleep(20_000);
      assert.deepEqual(away.machine.texts, [...texts(30), ...texts(10, 'later')]);
      // And once more from its own files.
      await away.stop();
      await away.start();
      await world.sleep(5000);
      assert.deepEqual(away.machine.texts, [...texts(30), ...texts(10, 'later')]);
    });
  }
});

test('entries that were never committed go when another leader has others, also from the disk', async () => {
  await new GroupsWorld(4).run(async (world) => {
    const old = await world.leader();
    world.propose(old, 'first');
    await world.sleep(1000);
    old.isCut = true;
    for (const text of texts(5, 'lost')) world.propose(old, text);
    await world.sleep(20_000);
    const leader = await world.leader();
    assert.notEqual(leader, old);
    for (const text of texts(3, 'kept')) world.propose(leader, text);
    await world.sleep(1000);
    old.isCut = false;
    await world.sleep(10_000);
    assert.deepEqual(old.machine.texts, ['first', ...texts(3, 'kept')]);
    await old.stop();
    await old.start();
    await world.sleep(10_000);
    assert.deepEqual(old.machine.texts, ['first', ...texts(3, 'kept')]);
  });
});

test('a member whose disk is full is silent, and goes on when there is room', async () => {
  await new GroupsWorld(5).run(async (world) => {
    const leader = await world.leader();
    world.platform.disk.fail('write', 'ENOSPC', { path: leader.directory, skip: 0 });
    world.propose(leader, 'one');
    await world.sleep(5000);
    world.platform.disk.clearFaults();
    await world.sleep(5000);
    for (const { machine } of world.nodes) assert.deepEqual(machine.texts, ['one']);
  });
});

test('with encryption nothing of the log can be read from the disk', async () => {
  const world = new GroupsWorld(6);
  world.encryption = { key: 'secret', cipher: 'aes' };
  await world.run(async () => {
    const leader = await world.leader();
    world.propose(leader, 'a-very-secret-text');
    await world.sleep(1000);
    for (const node of world.nodes) await node.stop();
    const { disk } = world.platform;
    const folder = `${leader.directory}/$SYS/_js_/S-R3F-test/msgs`;
    for (const name of disk.namesSync(folder)) {
      assert.ok(!disk.readFileSync(`${folder}/${name}`).includes('secret'), name);
    }
    for (const node of world.nodes) await node.start();
    await world.leader();
    await world.sleep(1000);
    for (const { machine } of world.nodes) assert.deepEqual(machine.texts, ['a-very-secret-text']);
  });
});

test('a machine that refuses a snapshot is asked again only when more was applied', async (t) => {
  const { entries } = snapshotLimits;
  t.after(() => Object.assign(snapshotLimits, { entries }));
  await new GroupsWorld(7).run(async (world) => {
    const leader = await world.leader();
    let asked = 0;
    Object.assign(leader.machine, {
      encodeState: () => (++asked > 100 ? Buffer.from('[]') : undefined),
    });
    snapshotLimits.entries = 1;
    for (const text of texts(2)) {
      world.propose(leader, text);
      await world.sleep(1000);
    }
    assert.equal(asked, 2);
  });
});

test('a group that is opened again finds the log that only the journal has', async () => {
  await new GroupsWorld(8).run(async (world) => {
    const leader = await world.leader();
    const { group, groups } = leader;
    await group.snapshots.take();
    await world.sleep(10_000);
    world.propose(leader, 'one');
    await world.sleep(100);
    await group.end();
    const rules = { name: group.name, isManaged: true, isNew: false, peers: group.core.members };
    const again = await groups.open(rules, new TextMachine());
    assert.equal(again.core.lastIndex, group.core.lastIndex);
  });
});

test('a member that lacks messages notes its leader as a source, and one with another reason does not', async (t) => {
  const note = t.mock.method(CopySources.prototype, 'note');
  await new GroupsWorld(9).run(async (world) => {
    const leader = await world.leader();
    const { group } = world.nodes.find((node) => node !== leader)!;
    await world.sleep(3000);
    note.mock.resetCalls();
    await group.abstain('wrongClock');
    assert.equal(note.mock.callCount(), 0);
    await group.abstain('lacksMessages');
    assert.deepEqual(note.mock.calls[0]?.arguments, [leader.id]);
  });
});
