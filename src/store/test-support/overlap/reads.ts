/** Every kind of read of a store, each checked against what was visible while it ran. */
import assert from 'node:assert/strict';
import { setNanosFromBigInt } from '../../../base/nanos.ts';
import type { SimRandom } from '../../../platform/sim/sim-random.ts';
import { StoredMsg } from '../../stored-msg.ts';
import type { ReadResult, StreamStore } from '../../stream-store.ts';
import { OffloadedReadError } from '../../stream-store.ts';
import type { ModelMsg } from '../stream-store-model.ts';
import type { Visible } from './visible.ts';

export const subjects = [
  'a.1',
  'a.1',
  'a.1',
  'a.2',
  'a.2',
  'a.3',
  'b.1',
  'b.1',
  'b.2',
  'c',
  'c.1.x',
  'c.2.x',
];
/** These get a message now and then only, so searches for them go a long way. */
export const rareSubjects = ['r.1', 'r.2'];
export const filters = [
  '>',
  'a.*',
  '*.1',
  'c.>',
  'r.*',
  'x.*',
  'a.1',
  'a.2',
  'b.2',
  'c',
  'r.1',
  'r.2',
];

export class Reads {
  private readonly store: StreamStore;
  private readonly visible: Visible;
  private readonly random: SimRandom;
  private readonly pause: () => Promise<void>;

  constructor(store: StreamStore, visible: Visible, random: SimRandom, pause: () => Promise<void>) {
    this.store = store;
    this.visible = visible;
    this.random = random;
    this.pause = pause;
  }

  private anySequence(): number {
    const { firstSequence, lastSequence } = this.store.state();
    return this.random.between(Math.max(1, firstSequence - 1), lastSequence + 1);
  }

  private anyFilters(): string[] {
    const one = this.random.pick(filters);
    return this.random.chance(0.8) ? [one] : [one, this.random.pick(filters)];
  }

  /** The result must be right for the moment in which the store gives it. */
  private async poll(
    what: string,
    read: (into: StoredMsg) => ReadResult,
    warm: () => Promise<void>,
    expected: () => ModelMsg | undefined,
  ): Promise<void> {
    const into = new StoredMsg();
    let result = read(into);
    for (let failures = 0; result === 'cold'; result = read(into)) {
      try {
        await warm();
      } catch (error) {
        // Like a consumer, it waits for a bucket that fails.
        if (!(error instanceof OffloadedReadError) || ++failures > 10_000) throw error;
        await this.pause();
      }
    }
    const msg = expected();
    assert.equal(result === 'ok' ? into.sequence : result, msg?.sequence ?? 'none', what);
    if (msg === undefined) return;
    assert.equal(into.subject(), msg.subject, what);
    assert.equal(into.payload().toString(), msg.payload, what);
  }

  get(sequence = this.anySequence()): Promise<void> {
    const { store, visible } = this;
    return this.poll(
      `get ${sequence}`,
      (into) => store.read(sequence, into),
      () => store.warm(sequence),
      () => visible.now().find((msg) => msg.sequence === sequence),
    );
  }

  next(): Promise<void> {
    const { store, visible } = this;
    const [from, list] = [this.anySequence(), this.anyFilters()];
    return this.poll(
      `next of ${list} from ${from}`,
      (into) => store.readNext(from, [...list], into),
      () => store.warmNext(from, [...list]),
      () => visible.now(list).find((msg) => msg.sequence >= from),
    );
  }

  last(filter = this.random.pick(filters)): Promise<void> {
    const { store, visible } = this;
    return this.poll(
      `last of ${filter}`,
      (into) => store.readLast(filter, into),
      () => store.warmLast(filter),
      () => visible.now([filter]).at(-1),
    );
  }

  async count(): Promise<void> {
    const { visible } = this;
    const [from, list, since] = [this.anySequence(), this.anyFilters(), visible.tick];
    const isLasts = this.random.chance(0.3);
    const countOf = (msgs: readonly ModelMsg[]): number => {
      const later = msgs.filter((msg) => msg.sequence >= from);
      return isLasts ? new Set(later.map((msg) => msg.subject)).size : later.length;
    };
    await this.store.numPending(from, list, isLasts, ({ total, isGuess }) => {
      const what = `count of ${list} from ${from}${isLasts ? ', lasts' : ''}: ${total}`;
      if (isGuess !== true) assert.equal(total, countOf(visible.now(list)), what);
      assert.ok(total >= countOf(visible.throughout(since, list)), `${what} is too low`);
      const most = visible.sometime(since, list);
      assert.ok(
        total <= (isLasts ? new Set(most.map((msg) => msg.subject)).size : countOf(most)),
        `${what} is too high`,
      );
    });
  }

  /** As a consumer does it, which gets newer messages afterwards. */
  async lasts(): Promise<void> {
    const { store, visible } = this;
    const [list, since] = [this.anyFilters(), visible.tick];
    const upTo = this.random.chance(0.5) ? 0 : this.anySequence();
    const what = `lasts of ${list} up to ${upTo}`;
    const sequences = [...(await store.multiLast(list, upTo, 0))];
    const possible = visible
      .sometime(since, list)
      .filter((msg) => upTo === 0 || msg.sequence <= upTo);
    const found = sequences.map((one) => possible.find((msg) => msg.sequence === one));
    for (const { subject, sequence } of visible.throughout(since, list)) {
      const isCovered = found.some((msg) => msg?.subject === subject && msg.sequence >= sequence);
      assert.ok(
        isCovered || (upTo > 0 && sequence > upTo),
        `${what} lacks ${sequence}: ${sequences}`,
      );
    }
    assert.ok(!found.includes(undefined), `${what} has a wrong one: ${sequences}`);
  }

  /** As a direct get of many subjects does it. Where a message is erased meanwhile, its subject may have any result. */
  async getLasts(): Promise<void> {
    const { store, visible } = this;
    const list = this.anyFilters();
    const { lastSequence } = store.state();
    const upTo = this.random.chance(0.5) ? lastSequence : this.anySequence();
    const there = visible.now(list).filter((msg) => msg.sequence <= upTo);
    const snapshot = store.snapshot(list, lastSequence);
    const sequences = [...(await snapshot.lasts(upTo, 0))];
    const erased = there.filter((msg) => this.isErased(msg)).map((msg) => msg.subject);
    const sure = there.filter((msg) => !erased.includes(msg.subject));
    const expected = sure.filter(
      (msg) => msg === sure.findLast((one) => one.subject === msg.subject),
    );
    const what = `snapshot's lasts of ${list} up to ${upTo}`;
    const found = sequences.filter(
      (one) => !erased.includes(visible.lifetimes.get(one)!.msg.subject),
    );
    assert.deepEqual(
      found,
      expected.map((msg) => msg.sequence),
      what,
    );
    for (const msg of expected) {
      const read = (into: StoredMsg): ReadResult => snapshot.read(msg.sequence, into);
      await this.poll(
        what,
        read,
        () => snapshot.warm(),
        () => (this.isErased(msg) ? undefined : msg),
      );
    }
    snapshot.close();
  }

  private isErased({ sequence }: ModelMsg): boolean {
    const { isErased, removedAt } = this.visible.lifetimes.get(sequence)!;
    return isErased && removedAt <= this.visible.tick;
  }

  /** As a backup or a batch of direct gets does it, with a slow receiver. */
  async backup(): Promise<void> {
    const { store, visible } = this;
    const list = this.random.chance(0.6) ? ['>'] : this.anyFilters();
    const expected = visible.now(list);
    const snapshot = store.snapshot(list, store.state().lastSequence);
    for (let from = 1; from < Number.POSITIVE_INFINITY;) {
      let next: ModelMsg | undefined;
      const find = () =>
        (next = expected.find((msg) => msg.sequence >= from && !this.isErased(msg)));
      await this.poll(
        `backup of ${list}`,
        (into) => snapshot.readNext(from, into),
        () => snapshot.warm(),
        find,
      );
      from = (next?.sequence ?? Number.POSITIVE_INFINITY) + 1;
      if (this.random.chance(0.1)) await this.pause();
    }
    snapshot.close();
  }

  async subjects(): Promise<void> {
    const { visible } = this;
    const [filter, since] = [this.random.pick(filters), visible.tick];
    const listed: string[] = [];
    await this.store.subjects(filter, {
      offset: 0,
      limit: 100,
      visit(buffer, start, end, msgs) {
        const subject = buffer.latin1Slice(start, end);
        assert.equal(msgs, visible.now([subject]).length, `messages of ${subject}`);
        listed.push(subject);
      },
    });
    assert.deepEqual(listed, [...new Set(listed)].sort(), `subjects of ${filter}`);
    for (const { subject } of visible.throughout(since, [filter])) {
      assert.ok(listed.includes(subject), `the subjects of ${filter} lack ${subject}`);
    }
  }

  async time(): Promise<void> {
    const { visible } = this;
    const since = visible.tick;
    const ns = visible.lifetimes.get(this.anySequence())?.msg.ns ?? 0n;
    const time = { hi: 0, lo: 0 };
    setNanosFromBigInt(time, ns);
    const found = await this.store.sequenceFromTime(time.hi, time.lo);
    const passed = visible
      .throughout(since, ['>'])
      .find((msg) => msg.ns >= ns !== msg.sequence >= found);
    assert.equal(passed, undefined, `the sequence of a time: ${found}`);
  }
}
