import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AccountsWorld, type Told } from './accounts-world.ts';

/* JetStream of an account is turned off while something is being made in it: nothing goes on, and what was acknowledged is there later. */

const slowFor = (ms: number) => (path: string) => (path.includes('/A/') ? ms : 0);
const consumer = { stream_name: 'S', config: { durable_name: 'C', ack_policy: 'explicit' } };

/** Publishes until nobody is there; returns how many were acknowledged. */
async function publishOn(world: AccountsWorld, subject: string): Promise<number> {
  let acked = 0;
  for (let i = 0; i < 3000; i++) {
    const told = await world.ask('A', subject, 'x');
    if (told.none === true) return acked;
    if (told.seq !== undefined) acked++;
  }
  throw new Error(`${acked} messages were acknowledged, and no end`);
}

test('a stream that is being made when its account is turned off does not go on', () =>
  new AccountsWorld(1).run(async (world) => {
    await world.start(['A']);
    for (const ms of [1, 5, 20]) {
      world.slowness = slowFor(ms);
      const made = world.create('A', 'S');
      await world.sleep(ms);
      const off = world.reload(['A off']);
      const told = await made;
      const acked = await publishOn(world, 's');
      await off;
      assert.equal(await publishOn(world, 's'), 0);
      assert.equal((await world.ask('A', 'STREAM.INFO.S')).error?.err_code, 10039);
      await world.reload(['A']);
      const later = await world.ask('A', 'STREAM.INFO.S');
      if (told.did_create === true) assert.equal(later.state?.messages, acked);
      else
        assert.deepEqual([told.error?.err_code, later.error?.err_code, acked], [10039, 10059, 0]);
      await world.ask('A', 'STREAM.DELETE.S');
    }
  }));

test('what is asked while an account is turned off is answered, and done or refused as a whole', () =>
  new AccountsWorld(2).run(async (world) => {
    await world.start(['A']);
    const refused = new Set<string>();
    for (let ms = 1; ms < 60; ms += 3) {
      world.slowness = () => 0;
      assert.equal((await world.create('A', 'S')).error, undefined);
      assert.equal((await world.ask('A', 's', 'x')).error, undefined);
      world.slowness = slowFor(4);
      const asked: [string, Promise<Told>][] = [
        ['consumer', world.ask('A', 'CONSUMER.CREATE.S.C', consumer)],
        ['update', world.ask('A', 'STREAM.UPDATE.S', { name: 'S', subjects: ['s', 'more'] })],
        ['create', world.create('A', 'T')],
        ['info', world.ask('A', 'STREAM.INFO.T')],
        ['delete', world.ask('A', 'STREAM.DELETE.T')],
        ['again', world.create('A', 'T', { max_msgs: 5 })],
      ];
      await world.sleep(ms);
      await world.reload(['A off']);
      const done = new Map<string, boolean>();
      for (const [what, answer] of asked) {
        const { error } = await answer;
        done.set(what, error === undefined);
        if (error?.err_code === 10039) refused.add(what);
      }
      assert.equal((await world.ask('A', 'more', 'x')).none, true);
      world.slowness = () => 0;
      await world.reload(['A']);
      const { config } = await world.ask('A', 'STREAM.INFO.S');
      assert.deepEqual(config?.['subjects'], done.get('update') ? ['s', 'more'] : ['s']);
      const there = (await world.ask('A', 'CONSUMER.INFO.S.C')).error === undefined;
      assert.equal(there, done.get('consumer'));
      const { config: made } = await world.ask('A', 'STREAM.INFO.T');
      const wanted = done.get('again')
        ? 5
        : done.get('create') && !done.get('delete')
          ? -1
          : undefined;
      assert.equal(made?.['max_msgs'], wanted);
      for (const name of ['S', 'T']) await world.ask('A', `STREAM.DELETE.${name}`);
    }
    assert.deepEqual([...refused].sort(), ['again', 'create', 'delete', 'update']);
  }));

test('on, off and on again, one behind the other, with JetStream as a whole among them', () =>
  new AccountsWorld(3).run(async (world) => {
    await world.start(['A']);
    assert.equal((await world.create('A', 'S')).did_create, true);
    for (let n = 1; n <= 10; n++) assert.equal((await world.ask('A', 's', 'x')).seq, n);
    world.slowness = slowFor(3);
    let busy = true;
    const acked: number[] = [];
    const clients = Array.from({ length: 4 }, async () => {
      while (busy) {
        await world.create('A', 'S');
        const { seq } = await world.ask('A', 's', 'x');
        if (seq !== undefined) acked.push(seq);
        await world.sleep(1);
      }
    });
    const steps: Promise<void>[] = [];
    for (let i = 0; i < 8; i++) {
      for (const accounts of [['A off'], ['A'], [], ['A']]) {
        steps.push(world.reload(accounts));
        await world.sleep(i * 10);
      }
      steps.push(world.reload(['A'], false), world.reload(['A']));
    }
    await Promise.all(steps);
    busy = false;
    await Promise.all(clients);
    assert.ok(acked.length > 10);
    assert.equal(new Set(acked).size, acked.length);
    const { state } = await world.ask('A', 'STREAM.INFO.S');
    assert.deepEqual([state?.messages, state?.last_seq], [10 + acked.length, 10 + acked.length]);
    assert.deepEqual(
      world.log.filter((line) => /\[(ERR|WRN)\] .*(records|offline|fail)/.test(line)),
      [],
    );
  }));

test('an account that comes again at once has everything that the one before it acknowledged', () =>
  new AccountsWorld(4).run(async (world) => {
    await world.start(['A']);
    assert.equal((await world.create('A', 'S')).did_create, true);
    let last = 0;
    for (let i = 0; i < 10; i++) {
      world.platform.disk.latencyMs = 20;
      const answers = Array.from({ length: 20 }, () => world.ask('A', 's', 'x'));
      await world.sleep(1);
      // As by JWTs that come one behind the other.
      const changes = [world.change('A', false), world.change('A', true)];
      const told = await Promise.all(answers);
      last = Math.max(last, ...told.map(({ seq = 0 }) => seq));
      await Promise.all(changes);
      world.platform.disk.latencyMs = 1;
      const { state } = await world.ask('A', 'STREAM.INFO.S');
      assert.deepEqual([state?.messages, state?.last_seq], [last, last]);
      assert.equal((await world.ask('A', 's', 'x')).seq, ++last);
    }
    assert.deepEqual(world.doubled, []);
  }));

test('who waits for something is told when the account loses JetStream', () =>
  new AccountsWorld(5).run(async (world) => {
    await world.start(['A']);
    assert.equal((await world.create('A', 'S', { allow_direct: true })).did_create, true);
    assert.equal((await world.ask('A', 'CONSUMER.CREATE.S.C', consumer)).error, undefined);
    const began = world.platform.clock.monotonicMs();
    const pulls = Array.from({ length: 3 }, () => world.ask('A', 'CONSUMER.MSG.NEXT.S.C', '1'));
    await world.sleep(10);
    const published = world.ask('A', 's', 'x');
    const off = world.reload(['A off']);
    for (const { header } of await Promise.all(pulls)) {
      assert.match(header ?? '', /^NATS\/1\.0 409 Server Shutdown/);
    }
    assert.equal((await published).seq, 1);
    await off;
    assert.ok(world.platform.clock.monotonicMs() - began < 1000);
  }));
