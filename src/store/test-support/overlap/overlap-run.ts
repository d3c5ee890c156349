/**
 * One seed of the test of overlapping operations (store/overlap.sim.test.ts).
 *
 * The seed shrinks the store's sizes, and then plays rounds. In a round, changes and reads begin at random moments,
 * without waiting for each other. It ends when all have ended, or with a crash: at a random step, or right after a
 * confirmation. Then the store must be what the obvious one is after the same changes, one after the other.
 */
import assert from 'node:assert/strict';
import { SimRandom } from '../../../platform/sim/sim-random.ts';
import { storeSizes } from '../../sizes.ts';
import type { StreamStore } from '../../stream-store.ts';
import { plainConfig } from '../plain-config.ts';
import { withSmallSizes } from '../shrink-sizes.ts';
import { History, never } from './history.ts';
import { OffloadRig } from './offload-rig.ts';
import { Reads, rareSubjects, subjects } from './reads.ts';
import { Rig } from './rigs.ts';
import { Visible } from './visible.ts';
import { anyLimits, Writes } from './writes.ts';

const rounds = 14;
/** Turns of the loop that one read of the disk, or the removal of one message, may cause. */
const turnsPerStep = 40;

/** `scans`: how often it may read the whole stream. Those with the number of subjects search for each of them. */
const operations = {
  publish: { weight: 24, scans: 1 },
  burst: { weight: 5, scans: subjects.length },
  rollup: { weight: 6, scans: 2 },
  rollupAll: { weight: 1, scans: 1 },
  expect: { weight: 6, scans: 0 },
  skip: { weight: 1, scans: 0 },
  remove: { weight: 14, scans: 1 },
  removeThenLast: { weight: 4, scans: 2 },
  purge: { weight: 6, scans: 2 },
  expire: { weight: 3, scans: 1 },
  configure: { weight: 3, scans: subjects.length },
  compact: { weight: 3, scans: 2 },
  coolDown: { weight: 3, scans: 0 },
  spoilIndexes: { weight: 2, scans: 1 },
  get: { weight: 3, scans: 1 },
  next: { weight: 6, scans: 1 },
  last: { weight: 5, scans: 3 },
  count: { weight: 3, scans: 3 },
  lasts: { weight: 3, scans: subjects.length },
  getLasts: { weight: 3, scans: subjects.length },
  backup: { weight: 3, scans: 2 },
  subjects: { weight: 1, scans: 0 },
  time: { weight: 1, scans: 1 },
};
type Operation = keyof typeof operations;

export function playOverlaps(storage: 'file' | 'memory', seed: number): Promise<void> {
  const random = new SimRandom(seed);
  return withSmallSizes(random, () => new OverlapRun(storage, random).play());
}

/** The same with stubs, against the same model. Resolves with the number of blocks that were converted. */
export function playOffloadedOverlaps(seed: number): Promise<number> {
  const random = new SimRandom(seed);
  return withSmallSizes(random, async () => {
    const run = new OverlapRun('file', random, true);
    const offload = new OffloadRig(run.rig.platform, random.fork('offload'));
    run.rig.offload = offload;
    await run.play();
    return offload.conversions;
  });
}

class OverlapRun {
  private readonly random: SimRandom;
  readonly rig: Rig;
  private readonly history: History;
  /** Each seed leaves out some kinds of operations, so that the others meet more often. */
  private readonly lots: Operation[];
  private store!: StreamStore;
  private visible!: Visible;
  private reads!: Reads;
  private writes!: Writes;
  private running = 0;
  private error: unknown;
  private turns = 0;
  private story: string[] = [];
  /** What the round may still use; and after how many turns or confirmations the process is killed. */
  private allowed = { reads: never, turns: never };
  private killAfter = { turns: never, confirmations: never };

  constructor(storage: 'file' | 'memory', random: SimRandom, mayHaveStubs = false) {
    this.random = random;
    const compression = random.chance(0.2) ? 's2' : 'none';
    const config = { ...plainConfig, ...anyLimits(random), compression, mayHaveStubs } as const;
    this.rig = new Rig(storage, config, random);
    this.history = new History(config, this.rig.sizeOf);
    this.lots = Object.entries(operations)
      .filter(([name]) => name === 'publish' || random.chance(0.7))
      .flatMap(([name, { weight }]) => Array<Operation>(weight).fill(name as Operation));
  }

  async play(): Promise<void> {
    try {
      await this.open();
      for (let round = 0; round < rounds; round++) await this.playRound();
      if (this.rig.offload !== undefined) {
        await this.rig.offload.finish();
        await this.crash();
        await this.getAll();
      }
      await this.until(this.rig.close());
    } catch (error) {
      const changes = this.history.changes
        .filter((one) => one.ops.length > 0 || one.expiry)
        .map((one) => one.text + (one.confirmedAt < never ? '' : ' (not confirmed)'));
      (error as Error).message +=
        `\nafter ${this.story.slice(-4).join(', ')}:\n  ${changes.join('\n  ')}\n`;
      throw error;
    }
  }

  private async playRound(): Promise<void> {
    const { random, rig, store } = this;
    const isFile = rig.storage === 'file';
    const end = isFile
      ? random.pick(['rest', 'rest', 'rest', 'restart', 'step', 'confirmation'])
      : 'rest';
    this.story.push(`a round that ends at a ${end}`);
    this.allowed = { reads: rig.reads, turns: this.turns };
    // Offloading works in the background and repeats what fails, so there the budget only finds operations that never end.
    if (rig.offload !== undefined) this.allowed = { reads: never, turns: this.turns + 200_000 };
    if (this.history.model.msgs.length < 60 && random.chance(0.7)) await this.fill();
    if (rig.offload !== undefined) await rig.offload.beforeRound();
    if (random.chance(0.5)) rig.coolDown();
    if (end === 'step') this.killAfter.turns = this.turns + random.below(150);
    if (end === 'confirmation') this.killAfter.confirmations = 1 + random.below(6);
    for (let left = random.pick([1, 4, 12, 30]); left > 0 && rig.isRunning(store); left--) {
      this.begin(random.pick(this.lots));
      for (let n = random.pick([0, 0, 0, 1, 3, 12]); n > 0 && rig.isRunning(store); n--)
        await this.turn(2);
    }
    while (this.isBusy && rig.isRunning(store)) await this.turn();
    this.killAfter = { turns: never, confirmations: never };
    if (end === 'step' || end === 'confirmation') return this.crash();
    await this.compare();
    if (end === 'restart') await this.restart();
  }

  /** A store that lags confirms changes before it has completed them. */
  private get isBusy(): boolean {
    return this.running > 0 || this.store.stagedCount > 0;
  }

  private async fill(): Promise<void> {
    for (let n = 0; n < 4; n++) this.begin('burst');
    while (this.isBusy) await this.turn();
    this.finishHistory();
  }

  private begin(name: Operation): void {
    const { reads, writes, rig } = this;
    this.allow(operations[name].scans);
    const works: Record<Operation, () => Promise<void> | void> = {
      publish: () => writes.publish(),
      burst: () => {
        for (let n = this.random.between(5, 40); n > 0; n--) writes.publish();
      },
      rollup: () => writes.publish('sub'),
      rollupAll: () => writes.publish('all'),
      expect: () => writes.expect(),
      skip: () => writes.skip(),
      remove: () => writes.remove(),
      removeThenLast: async () => {
        // The message before the last one of these subjects is far back.
        const subject = this.random.pick(rareSubjects);
        writes.remove(subject);
        await this.store.settled();
        await reads.last(subject);
      },
      purge: () => writes.purge(),
      expire: () => writes.expire(),
      configure: () => writes.configure(),
      compact: () => rig.compact(),
      coolDown: () => rig.coolDown(),
      spoilIndexes: () => rig.spoilIndexes(this.random),
      get: () => reads.get(),
      next: () => reads.next(),
      last: () => reads.last(),
      count: () => reads.count(),
      lasts: () => reads.lasts(),
      getLasts: () => reads.getLasts(),
      backup: () => reads.backup(),
      subjects: () => reads.subjects(),
      time: () => reads.time(),
    };
    const work = works[name]();
    if (work !== undefined) this.track(work);
  }

  /** An operation may read every segment `scans` times, and every message once by itself. So may the background. */
  private allow(scans: number): void {
    const { blocks } = this.rig.files;
    const { segmentBytes, pressedSegmentBytes, blockBytes } = storeSizes;
    const bytes = blocks.reduce(
      (sum, size) => sum + size,
      this.store.usedBytes + this.store.stagedBytes,
    );
    const segments =
      blocks.length * 2 + bytes / Math.min(segmentBytes, pressedSegmentBytes, blockBytes);
    const msgs = this.store.state().msgs + this.store.stagedCount + 40;
    const steps = (scans + 1) * Math.ceil(segments) + (scans > 0 ? msgs : 0);
    this.allowed.reads += steps;
    this.allowed.turns += (steps + 1) * turnsPerStep;
  }

  private track(work: Promise<unknown>): void {
    const { store, rig } = this;
    this.running++;
    const end = (error?: unknown): void => {
      if (!rig.isRunning(store)) return;
      this.running--;
      this.error ??= error;
    };
    work.then(() => end(), end);
  }

  /** One turn of the loop, if anything is due within so many milliseconds. */
  private async turn(withinMs = 60_000): Promise<void> {
    const { rig, allowed } = this;
    const { time } = rig.platform;
    // Operations that hang use up their turns too.
    await time.step(time.monotonicMs() + withinMs);
    this.writes.onTurn();
    if (this.error !== undefined) throw this.error;
    assert.ok(rig.reads <= allowed.reads, 'the operations read more than their work explains');
    assert.ok(
      ++this.turns <= allowed.turns,
      'the operations take more turns than their work explains',
    );
    if (this.turns >= this.killAfter.turns) rig.kill();
  }

  private until<T>(work: Promise<T>): Promise<T> {
    return this.rig.platform.time.runUntil(work);
  }

  private finishHistory(): void {
    const { visible, history } = this;
    visible.checkNoErrors();
    const { changes } = history;
    history.finish((sequence) => visible.lifetimes.get(sequence)!.removedAt);
    history.changes = changes;
    assert.deepEqual(sequencesOf(visible.now()), sequencesOf(history.model.msgs));
    history.changes = [];
  }

  /** The store is at rest. */
  private async compare(): Promise<void> {
    const { store, history } = this;
    this.finishHistory();
    const { model } = history;
    const { msgs, bytes, firstSequence, lastSequence, numSubjects } = store.state();
    const subjectCount = new Set(model.msgs.map((msg) => msg.subject)).size;
    assert.deepEqual(
      [msgs, bytes, firstSequence, lastSequence, numSubjects],
      [model.msgs.length, model.bytes, model.first, model.last, subjectCount],
    );
    assert.deepEqual(this.storedSequences(), sequencesOf(model.msgs));
    assert.deepEqual(
      subjects.map((subject) => store.countOf(subject)),
      subjects.map((subject) => model.msgs.filter((msg) => msg.subject === subject).length),
    );
    if (this.random.chance(0.3)) await this.getAll();
  }

  private async getAll(): Promise<void> {
    for (const { sequence } of this.history.model.msgs) await this.until(this.reads.get(sequence));
  }

  private storedSequences(): number[] {
    const { msgs, firstSequence, lastSequence } = this.store.state();
    const sequences: number[] = [];
    let next = firstSequence;
    const addUpTo = (end: number): void => {
      while (next < end && msgs > 0) sequences.push(next++);
    };
    this.store.deletedRanges((first, last) => {
      addUpTo(first);
      next = last + 1;
      return true;
    });
    addUpTo(lastSequence + 1);
    return sequences;
  }

  private async restart(): Promise<void> {
    await this.until(this.rig.close());
    assert.equal(this.rig.files.hasJournal, false, 'a clean shutdown leaves no journal');
    await this.open();
    await this.compare();
  }

  private async crash(): Promise<void> {
    const { rig, random, visible } = this;
    const { time, disk } = rig.platform;
    const removed = [...visible.lifetimes]
      .filter(([, one]) => one.removedAt < never)
      .map(([sequence]) => sequence);
    const { errors } = visible;
    assert.deepEqual(errors, []);
    rig.kill();
    await time.run(50);
    if (random.chance(0.6)) disk.crash();
    await this.open(() => {
      const sequences = this.storedSequences();
      assert.deepEqual(
        sequences.filter((one) => removed.includes(one)),
        [],
        'removed messages are back',
      );
      this.history.crash({ sequences, last: this.store.state().lastSequence, config: rig.config });
    });
    await this.compare();
  }

  private async open(onOpened?: () => void): Promise<void> {
    const { rig, history, random } = this;
    if (random.chance(0.3)) rig.spoilIndexes(random);
    const opening = new Visible([]);
    const store = await this.until(rig.open(opening));
    opening.checkNoErrors();
    this.store = store;
    onOpened?.();
    const visible = new Visible(history.model.msgs);
    store.listener = visible;
    this.visible = visible;
    this.running = 0;
    const pause = () => new Promise<void>((resolve) => rig.platform.timers.after(3, resolve));
    this.reads = new Reads(store, visible, random, pause);
    this.writes = new Writes({
      store,
      rig,
      history,
      visible,
      random,
      track: (work) => this.track(work),
      onConfirmed: () => {
        if (--this.killAfter.confirmations === 0) rig.kill();
      },
    });
  }
}

function sequencesOf(msgs: readonly { readonly sequence: number }[]): number[] {
  return msgs.map(({ sequence }) => sequence);
}
