import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import type { ConsumerDelta } from '../consumer-store.ts';
import {
  type ConsumerState,
  decodeConsumerState,
  encodeConsumerState,
  untouchedConsumer,
} from '../format/consumer-state.ts';
import { convertFolder } from '../keys/folder-conversion.ts';
import { streamFolder } from '../keys/keyed-folder.ts';
import { ConsumerFilesWorld, streamDirectory } from '../test-support/consumer-world.ts';
import type { FileConsumerStore } from './file-consumer-store.ts';
import { findConsumers } from './find-stores.ts';

/** An owner of a state: delivers, acknowledges one by one, and knows what it was promised. */
class Owner {
  state: ConsumerState;
  /** Of this run of numbers: acknowledged, and of these the ones that are durable. */
  acked = new Set<number>();
  durable = new Set<number>();
  errors = 0;
  private readonly store: FileConsumerStore;
  private generation = 0;

  constructor(store: FileConsumerStore, state: ConsumerState = untouchedConsumer()) {
    this.store = store;
    this.state = state;
    store.encode = () => structuredClone(this.state);
  }

  deliver(nowMs: number): void {
    const { state } = this;
    const consumerSequence = ++state.deliveredConsumer;
    state.pending.set(++state.deliveredStream, { consumerSequence, timeMs: nowMs });
    this.store.markDirty();
  }

  ack(at: number, durably: boolean): void {
    const { state, generation } = this;
    if (state.pending.size === 0) return;
    const sequence = [...state.pending.keys()][at % state.pending.size] as number;
    state.pending.delete(sequence);
    const [oldest] = state.pending;
    state.ackFloorStream = oldest === undefined ? state.deliveredStream : oldest[0] - 1;
    const floor = oldest === undefined ? state.deliveredConsumer : oldest[1].consumerSequence - 1;
    state.ackFloorConsumer = floor;
    this.acked.add(sequence);
    if (!durably) {
      this.store.markDirty();
      return;
    }
    this.store.commit(ackOf(sequence, floor), (error) => {
      if (error !== undefined) this.errors++;
      else if (generation === this.generation) this.durable.add(sequence);
    });
  }

  async reset(): Promise<void> {
    const { acked } = this;
    this.state = untouchedConsumer();
    this.acked = new Set();
    this.durable = new Set();
    this.generation++;
    try {
      await this.store.flush();
    } catch {
      // The state of before may be what is found.
      this.acked = acked;
    }
  }
}

function ackOf(streamSequence: number, consumerSequence: number): ConsumerDelta {
  return { kind: 'ack', streamSequence, consumerSequence, deliveries: 1, timeHi: 0, timeLo: 0 };
}

function isAcked(state: ConsumerState, sequence: number): boolean {
  return sequence <= state.deliveredStream && !state.pending.has(sequence);
}

/** What was promised is there; what was not acknowledged will come again. */
function check(found: ConsumerState | undefined, owner: Owner): void {
  for (const sequence of owner.durable) {
    assert.ok(found !== undefined && isAcked(found, sequence), `lost the ack of ${sequence}`);
  }
  if (found === undefined) return;
  for (let sequence = 1; sequence <= found.deliveredStream; sequence++) {
    if (isAcked(found, sequence)) assert.ok(owner.acked.has(sequence), `${sequence} is not acked`);
  }
  assert.ok(found.ackFloorStream <= found.deliveredStream);
}

type Act = readonly [what: number, at: number];

async function act(owner: Owner, world: ConsumerFilesWorld, [what, at]: Act): Promise<void> {
  if (what < 5) owner.deliver(world.platform.clock.nowMs());
  else if (what < 9) owner.ack(at, what !== 5);
  else if (what < 13) await world.sleep(at % 7 === 0 ? 120 : at / 20);
  else if (what === 13) world.platform.disk.fail('write', 'ENOSPC', { skip: at % 3 });
  else if (at % 4 === 0) await owner.reset();
}

async function lives(world: ConsumerFilesWorld, list: readonly (readonly Act[])[]): Promise<void> {
  await world.start();
  const made = await world.open('c', '{"Name":"c"}');
  let owner = new Owner(made);
  await made.flush();
  for (const acts of list) {
    for (const one of acts) await act(owner, world, one);
    const before = owner;
    world.crash();
    world.platform.disk.clearFaults();
    await world.start();
    const store = await world.open('c');
    check(store.recovered, before);
    // What recovery found is the truth from now on.
    owner = new Owner(store, store.recovered ?? untouchedConsumer());
    for (let n = 1; n <= owner.state.deliveredStream; n++) {
      if (!isAcked(owner.state, n)) continue;
      owner.acked.add(n);
      owner.durable.add(n);
    }
  }
}

test('whenever the power goes, what was promised holds', async () => {
  const acts = fc.array(fc.tuple(fc.nat(14), fc.nat(40)), { maxLength: 40, size: 'max' });
  const property = fc.property(
    fc.nat(),
    fc.array(acts, { minLength: 1, maxLength: 3 }),
    (seed, list) => new ConsumerFilesWorld(seed).run((world) => lives(world, list)),
  );
  await fc.assert(property, { numRuns: 60 });
});

test('a new consumer is one group: its definition and its state become durable together', () =>
  new ConsumerFilesWorld(9).run(async (world) => {
    await world.start();
    const { committer } = world.parts;
    let groups = 0;
    const enlist = committer.enlist.bind(committer);
    committer.enlist = (participant) => {
      groups++;
      enlist(participant);
    };
    const store = await world.open('c', '{"Name":"c"}');
    new Owner(store);
    await store.flush();
    assert.equal(groups, 1);
    world.crash();
    await world.start();
    const [found] = await findConsumers(world.parts, streamDirectory, 'S');
    assert.equal(found?.definition?.toString(), '{"Name":"c"}');
    assert.equal((await world.open('c')).recovered?.deliveredStream, 0);
  }));

test('a change is on disk a moment later, many of them in one write', () =>
  new ConsumerFilesWorld(1).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{}');
    const owner = new Owner(store);
    let encoded = 0;
    const { encode } = store;
    store.encode = () => {
      encoded++;
      return encode!();
    };
    for (let n = 0; n < 50; n++) {
      owner.deliver(world.platform.clock.nowMs());
      await world.sleep(1);
    }
    await world.sleep(200);
    assert.ok(encoded <= 2, `${encoded} writes`);
    await world.sleep(2000);
    assert.ok(encoded <= 2, 'nothing changed since');
    const state = decodeConsumerState(world.fileOf('c', 'o.dat')!);
    assert.equal(state.pending.size, 50);
    await store.close();
    await world.stop();
  }));

test('a clean stop leaves files that nats-server knows, and no notes', () =>
  new ConsumerFilesWorld(2).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{"Name":"c"}');
    const owner = new Owner(store);
    await store.close();
    await world.stop();
    assert.equal(
      world.fileOf('c', 'o.dat')?.toString('hex'),
      '1602000000000000' + '00746e6174736431' + '8d9a3d6b',
    );
    assert.equal(world.fileOf('c', 'meta.inf')?.toString(), '{"Name":"c"}');
    assert.match(world.fileOf('c', 'meta.sum')!.toString(), /^[0-9a-f]{16}$/);
    assert.equal(owner.errors, 0);
  }));

test('acknowledgements within what is known cost a note, not a state', () =>
  new ConsumerFilesWorld(3).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{}');
    const owner = new Owner(store);
    for (let n = 0; n < 10; n++) owner.deliver(0);
    await store.flush();
    store.encode = () => assert.fail('the whole state');
    owner.ack(3, true);
    owner.ack(0, true);
    await world.committer!.settled();
    assert.deepEqual([...owner.durable], [4, 1]);
    world.crash();
    await world.start();
    const again = await world.open('c');
    assert.deepEqual([...again.recovered!.pending.keys()], [2, 3, 5, 6, 7, 8, 9, 10]);
    assert.equal(again.recovered!.ackFloorStream, 1);
  }));

function putAside(...mounts: readonly string[]): Promise<void> {
  return new ConsumerFilesWorld(4).run(async (world) => {
    world.platform.disk.mounts.push(...mounts);
    await world.start();
    const store = await world.open('c', '{}');
    new Owner(store).deliver(0);
    await store.close();
    await world.stop();
    world.platform.disk.flipBit(`${streamDirectory}/obs/c/o.dat`, 3);
    await world.start();
    const again = await world.open('c');
    assert.equal(again.recovered, undefined);
    assert.equal(world.damage.length, 1);
    assert.equal(world.damage[0]!.file, 'A/streams/S/obs/c/o.dat');
    assert.ok(world.platform.disk.existsSync(world.damage[0]!.quarantine!));
    assert.equal(world.fileOf('c', 'o.dat'), undefined);
    const owner = new Owner(again);
    owner.deliver(0);
    await again.close();
    // Whoever opens it now need not wait for the file.
    assert.equal((await world.open('c')).recovered?.pending.size, 1);
    await world.stop();
    assert.equal(decodeConsumerState(world.fileOf('c', 'o.dat')!).pending.size, 1);
  });
}

test('a damaged state is put aside and told of', () => putAside());

test('a damaged state is put aside on another file system', () => putAside('/store.quarantine'));

for (const cipher of ['aes', 'chacha'] as const) {
  test(`${cipher}: sealed files, and a changed key`, () =>
    new ConsumerFilesWorld(5).run(async (world) => {
      world.encryption = { key: 'one', cipher, account: 'A' };
      await world.start();
      const store = await world.open('c', '{"Name":"secret"}');
      new Owner(store).deliver(0);
      await store.close();
      await world.stop();
      assert.ok(!world.fileOf('c', 'meta.inf')!.includes('secret'));
      world.encryption = { key: 'two', cipher, account: 'A', previousKey: 'one' };
      for (let starts = 0; starts < 2; starts++) {
        await world.start();
        const { disk, random } = world.parts;
        const keys = world.encryption;
        await convertFolder({ disk, random, keys }, streamFolder('A', 'S', streamDirectory));
        const [found] = await findConsumers(world.parts, streamDirectory, 'S');
        assert.equal(found?.definition?.toString(), '{"Name":"secret"}');
        const again = await world.open('c');
        assert.equal(again.recovered?.deliveredStream, 1);
        await world.stop();
        // By now the new key is enough.
        world.encryption = { key: 'two', cipher, account: 'A' };
      }
      world.encryption = { key: 'three', cipher, account: 'A' };
      await world.start();
      const [found] = await findConsumers(world.parts, streamDirectory, 'S');
      assert.equal(found?.definition, undefined);
      assert.match(found?.error ?? '', /wrong key/);
      await assert.rejects(world.open('c'));
    }));
}

test('a removed consumer stays removed, a new one of its name knows nothing of it', async () => {
  for (let seed = 0; seed < 24; seed++) {
    await new ConsumerFilesWorld(seed).run(async (world) => {
      await world.start();
      const store = await world.open('c', '{"old":true}');
      const owner = new Owner(store);
      for (let n = 0; n < 4; n++) owner.deliver(0);
      owner.ack(1, true);
      await store.flush();
      let removed = false;
      void store.destroy().then(() => {
        removed = true;
      });
      await world.sleep(seed / 2);
      world.crash();
      await world.start();
      if (seed % 2 === 0) {
        const found = await findConsumers(world.parts, streamDirectory, 'S');
        if (removed) assert.deepEqual(found, []);
      }
      const fresh = await world.open('c', '{"new":true}');
      assert.equal(fresh.recovered, undefined);
      new Owner(fresh, { ...untouchedConsumer(), deliveredStream: 9, ackFloorStream: 9 });
      await fresh.close();
      world.crash();
      await world.start();
      const again = await world.open('c');
      assert.equal(again.recovered?.deliveredStream, 9);
      const [now] = await findConsumers(world.parts, streamDirectory, 'S');
      assert.equal(now?.definition?.toString(), '{"new":true}');
    });
  }
});

test('a consumer stays removed, whether or not its files had been written', async () => {
  for (let seed = 0; seed < 40; seed++) {
    await new ConsumerFilesWorld(seed).run(async (world) => {
      await world.start();
      const store = await world.open('c', '{}');
      new Owner(store).deliver(0);
      await store.flush();
      await world.sleep(seed);
      await store.tryDestroy();
      world.crash();
      await world.start();
      assert.deepEqual(await findConsumers(world.parts, streamDirectory, 'S'), []);
    });
  }
});

test('notes of before a reset, or of a consumer of that name, are not for the one after it', async () => {
  for (const wait of [0.1, 0.4, 1, 2, 50]) await oldNotes(wait);
});

for (const what of ['flush', 'close'] as const) {
  test(`a ${what} that fails takes no acknowledgement with it`, () =>
    new ConsumerFilesWorld(7).run(async (world) => {
      await world.start();
      const store = await world.open('c', '{}');
      const owner = new Owner(store);
      for (let n = 0; n < 5; n++) owner.deliver(0);
      await store.flush();
      owner.ack(3, true);
      await world.committer!.settled();
      world.platform.disk.fail('write', 'EIO', { path: '.journal' });
      await assert.rejects(store[what](), { code: 'EIO' });
      // A batch of somebody else.
      await world.committer!.settled();
      assert.equal(await pendingAfterCrash(world), 4);
    }));
}

test('the note of a delivery is not written behind one that has failed', () =>
  new ConsumerFilesWorld(7).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{}');
    const owner = new Owner(store);
    const deliverWithNote = (): void => {
      owner.deliver(0);
      const { deliveredStream, deliveredConsumer } = owner.state;
      store.note({ ...ackOf(deliveredStream, deliveredConsumer), kind: 'delivered' });
    };
    owner.deliver(0);
    await store.flush();
    deliverWithNote();
    world.platform.disk.fail('write', 'EIO', { path: '.journal' });
    const collect = store.collect.bind(store);
    store.collect = (batch) => {
      store.collect = collect;
      collect(batch);
      deliverWithNote();
    };
    await assert.rejects(store.writeMeta(Buffer.from('{}')), { code: 'EIO' });
    await store.writeMeta(Buffer.from('{}'));
    assert.equal(await pendingAfterCrash(world), 3);
  }));

function oldNotes(wait: number): Promise<void> {
  return new ConsumerFilesWorld(7).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{}');
    const owner = new Owner(store);
    const deliverFive = (to: Owner): void => {
      for (let n = 0; n < 5; n++) to.deliver(0);
    };
    deliverFive(owner);
    await store.flush();
    owner.ack(3, true);
    await world.committer!.settled();
    owner.ack(2, true);
    // With or without a batch under way.
    await world.sleep(wait);
    const reset = owner.reset();
    deliverFive(owner);
    await reset;
    assert.equal(await pendingAfterCrash(world), 5);

    const again = await world.open('c');
    const second = new Owner(again, again.recovered);
    second.ack(1, true);
    await world.committer!.settled();
    await again.destroy();
    const fresh = await world.open('c', '{}');
    deliverFive(new Owner(fresh));
    await fresh.flush();
    assert.equal(await pendingAfterCrash(world), 5);
  });
}

async function pendingAfterCrash(world: ConsumerFilesWorld): Promise<number | undefined> {
  world.crash();
  await world.start();
  return (await world.open('c')).recovered?.pending.size;
}

test('the state of a consumer of many pending messages is written less often', () =>
  new ConsumerFilesWorld(6).run(async (world) => {
    await world.start();
    const store = await world.open('c', '{}');
    const owner = new Owner(store);
    for (let n = 0; n < 10_000; n++) owner.deliver(0);
    await store.flush();
    let encoded = 0;
    store.encode = () => {
      encoded++;
      return owner.state;
    };
    for (let n = 0; n < 100; n++) {
      store.markDirty();
      await world.sleep(10);
    }
    assert.ok(encoded >= 1 && encoded <= 4, `${encoded} writes in a second`);
    assert.ok(encodeConsumerState(owner.state, 0).length > 30_000);
  }));
