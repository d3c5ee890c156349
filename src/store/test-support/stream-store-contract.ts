/**
 * The contract of stream stores as a test: random mutations on a real store and on the obvious one
 * (stream-store-model.ts); after each commit both must say the same to every question and have told their
 * listener the same.
 *
 * What a store may do as it likes is not compared: how many batches a commit takes, in which order
 * one purge or expiry removes, whether a refusal counts what in-flight messages will push out (it must never accept
 * what the tail has no room for), and which sequences a failed commit uses up.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { isLiteral } from '../../subject/tokens.ts';
import { StoredMsg } from '../stored-msg.ts';
import {
  type MatchCount,
  type ReadResult,
  type StoreConfig,
  type StoreListener,
  type StreamStore,
  TooManySubjectsError,
} from '../stream-store.ts';
import type { SubjectPage } from '../subject-pages.ts';
import { plainConfig } from './plain-config.ts';
import { type ModelMsg, type SizeOf, StreamStoreModel } from './stream-store-model.ts';
import {
  filterLists,
  filters,
  found,
  limits,
  type Step,
  second,
  start,
  step,
  subjects,
} from './stream-store-steps.ts';

/** A store on a machine that stands still but for `until`. */
export interface StoreRig {
  store: StreamStore;
  /** Little counts as a lot: purges and new limits take effect piece by piece, and not before what is staged behind them. */
  readonly inPieces?: boolean;
  /** Lets time pass until the promise is settled. */
  until<T>(promise: Promise<T>): Promise<T>;
  /** The next commit fails; undefined when the machine cannot do that. */
  failNext?(): void;
  /** Stops the store cleanly (`crash`: without a word) and opens it again; `store` is the new one. */
  reopen?(crash: boolean): Promise<void>;
}

export interface StoreKind {
  readonly name: string;
  readonly sizeOf: SizeOf;
  open(config: StoreConfig, listener: StoreListener, seed: number): Promise<StoreRig>;
  readonly runs?: number;
}

export const contractConfig: StoreConfig = { ...plainConfig, allowMsgTtl: true };

export class RecordedCalls implements StoreListener {
  heard: string[] = [];
  markers = new Set<string>();
  failures: Error[] = [];
  commits = 0;
  damage: string[] = [];
  onStored(sequence: number, subject: string, size: number): void {
    this.heard.push(`stored ${sequence} ${subject} ${size}`);
  }
  onRemoved(sequence: number, subject: string, size: number, reason: string): void {
    this.heard.push(`removed ${sequence} ${subject} ${size} ${reason}`);
  }
  onMarkerDue(subject: string): void {
    this.markers.add(subject);
  }
  onCommitted(): void {
    this.commits++;
  }
  onFailed(error: Error): void {
    this.failures.push(error);
  }
  onDamage({ what }: { readonly what: string }): void {
    this.damage.push(what);
  }
}

class ContractRun {
  private readonly kind: StoreKind;
  private readonly rig: StoreRig;
  private readonly calls: RecordedCalls;
  private readonly model: StreamStoreModel;
  private ns = start;
  /** A commit has failed, so the next message may have to wait for all limits. */
  private hasFailed = false;
  private readonly waiting: Promise<unknown>[] = [];

  constructor(kind: StoreKind, config: StoreConfig, rig: StoreRig, calls: RecordedCalls) {
    this.kind = kind;
    this.rig = rig;
    this.calls = calls;
    this.model = new StreamStoreModel(config, kind.sizeOf);
  }

  private get store(): StreamStore {
    return this.rig.store;
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const one of steps) await this.step(one);
    await this.commit();
    await this.rig.until(this.store.close());
  }

  private async step(one: Step): Promise<void> {
    if (one.do === 'stage') this.stage(one);
    else if (one.do === 'remove') this.remove(one.at, one.erase);
    else if (one.do === 'skip') this.skip(one.by, one.timed);
    else if (one.do === 'purge') await this.purge(one);
    else if (one.do === 'expire') await this.expire(one.seconds);
    else if (one.do === 'config') await this.configure(one.change, one.value);
    else if (one.do === 'fail') await this.fail();
    else {
      await this.commit();
      if (one.do === 'reopen') await this.reopen(one.crash);
    }
  }

  private halves(ns = this.ns): { hi: number; lo: number } {
    const halves = { hi: 0, lo: 0 };
    setNanosFromBigInt(halves, ns);
    return halves;
  }

  // ---- mutations ----

  private stage(one: Step & { do: 'stage' }): void {
    const { store, model } = this;
    this.ns += 1000n;
    const ttlText = one.ttl < 0 ? 'never' : `${one.ttl}`;
    let header = one.header ? 'NATS/1.0\r\nA: 1\r\n\r\n' : '';
    if (one.ttl !== 0) header = `NATS/1.0\r\nNats-TTL: ${ttlText}\r\n\r\n`;
    const subject = subjects[one.subject] as string;
    const payload = 'p'.repeat(one.size);
    if (!this.accepts(subject, header, payload)) return;
    const { hi, lo } = this.halves();
    const expiresSeconds = one.ttl > 0 ? Number(this.ns / second) + one.ttl : one.ttl;
    const before = store.stagedLastSequence;
    const sequence = store.stage({
      subject,
      payload: Buffer.from(payload),
      timeHi: hi,
      timeLo: lo,
      header: header === '' ? undefined : Buffer.from(header),
      sequence: one.gap === 0 ? 0 : before + 1 + one.gap,
      expiresSeconds,
      scheduleHi: 0,
      scheduleLo: 0,
    });
    assert.equal(sequence, before + 1 + one.gap);
    assert.equal(store.stagedLastSequence, sequence);
    assert.equal(nanosToBigInt(store.stagedLastTimeHi, store.stagedLastTimeLo), this.ns);
    const msg: ModelMsg = { sequence, subject, header, payload, ns: this.ns, expiresSeconds };
    model.staged.push({ kind: 'message', msg });
    this.checkTail();
  }

  private accepts(subject: string, header: string, payload: string): boolean {
    const refusal = this.store.refusal(subject, header.length, payload.length);
    if (this.model.staged.length === 0) {
      assert.equal(refusal, this.model.refusal(subject, header, payload));
    } else if (refusal === undefined) {
      assert.equal(this.model.ahead().refusal(subject, header, payload), undefined);
    }
    return refusal === undefined;
  }

  /** The last sequence of a subject, before or after the limits have their say. */
  private checkTail(): void {
    const ahead = this.model.ahead();
    const unlimited = new StreamStoreModel({ ...contractConfig }, this.kind.sizeOf);
    unlimited.msgs = [...this.model.msgs];
    unlimited.last = this.model.last;
    unlimited.staged = this.model.staged.filter((op) => op.kind !== 'config');
    unlimited.commit();
    for (const filter of filters) {
      const { store } = this;
      const isSubject = filter !== '' && isLiteral(filter);
      // Only `stagedMatch` promises to take a purge into account that still waits.
      const isPurging = this.model.staged.some(({ kind }) => kind === 'purge');
      const found =
        isSubject && !isPurging ? store.stagedSubjectSequence(filter) : store.stagedMatch(filter);
      // That it is found later is for `readLast` to show.
      if (found === undefined) continue;
      const last = (model: StreamStoreModel): number =>
        model.matching([filter]).at(-1)?.sequence ?? 0;
      if (found !== last(ahead)) assert.equal(found, last(unlimited), `tail of ${filter}`);
    }
  }

  private remove(at: number, erase: boolean): void {
    const { model, store } = this;
    const sequence = (at % (store.stagedLastSequence + 2)) + 0;
    const reason = erase ? 'delete' : 'ack';
    const removed = store.stageRemove(sequence, reason, erase);
    const there = model.ahead().msgs.some((msg) => msg.sequence === sequence);
    // What a limit will take first may be called there.
    if (there) assert.equal(removed, true, `remove ${sequence}`);
    if (!removed) return;
    const known = [
      ...model.msgs,
      ...model.staged.flatMap((op) => (op.kind === 'message' ? [op.msg] : [])),
    ];
    assert.ok(
      known.some((msg) => msg.sequence === sequence),
      `no ${sequence} to remove`,
    );
    model.staged.push({ kind: 'remove', sequence, reason });
  }

  private skip(by: number, timed: boolean): void {
    const ns = timed ? this.ns : 0n;
    const { hi, lo } = this.halves(ns);
    const { tailSequence, stagedLastSequence } = this.store;
    const through = stagedLastSequence + by;
    this.store.stageSkip(through, hi, lo);
    assert.equal(this.store.stagedLastSequence, through);
    assert.equal(this.store.tailSequence, through);
    if (through > tailSequence) this.model.staged.push({ kind: 'skip', through, ns });
  }

  private async purge(one: Step & { do: 'purge' }): Promise<void> {
    // How many are kept of what limits take in the same commit is the store's affair.
    if (one.mode === 2) await this.commit();
    const { store, model } = this;
    const below = one.mode === 1 ? Math.max(0, store.stagedLastSequence + 6 - one.at) : 0;
    const keep = one.mode === 2 ? (one.at % 5) + 1 : 0;
    const request = { filter: filters[one.filter] as string, below, keep };
    const alone = model.staged.length === 0;
    const expected = model.ahead().purge(request);
    model.staged.push({ kind: 'purge', request });
    const done = store.purge(request);
    this.waiting.push(
      done.then((count) => {
        if (alone) assert.equal(count, expected, 'purged');
      }),
    );
    done.catch(() => {});
    if (this.rig.inPieces === true) await this.commit();
  }

  private async expire(seconds: number): Promise<void> {
    this.ns += BigInt(seconds) * second;
    const { hi, lo } = this.halves();
    const due = this.model.expired(this.ns);
    const next = this.store.nextExpiryMs();
    // What a purge or a limit is about to take need not be expired.
    const staying = new Set(this.model.ahead().msgs.map((msg) => msg.sequence));
    if (due.some((op) => op.kind === 'remove' && staying.has(op.sequence)))
      assert.ok(next <= Number(this.ns / 1000n) / 1000 + 0.001, `next ${next}`);
    this.model.staged.push(...due);
    for (let calls = 0; this.store.expire(hi, lo); calls++) assert.ok(calls < 1000);
    await this.commit();
  }

  private async configure(change: number, value: number): Promise<void> {
    const { config } = this.model.ahead();
    const limit = value === 0 ? -1 : value;
    const changes: Partial<StoreConfig>[] = [
      { maxMsgs: limit },
      { maxBytes: limit * 100 },
      { maxMsgsPerSubject: limit },
      { maxAgeNs: value === 0 ? 0n : BigInt(value) * second },
      { discard: value % 2 === 0 ? 'old' : 'new' },
      { discardNewPerSubject: value % 2 === 0 },
      { subjectDeleteMarkerTtlNs: value % 2 === 0 ? 0n : second },
    ];
    const next = { ...config, ...changes[change] };
    this.model.staged.push({ kind: 'config', config: next });
    const done = this.store.updateConfig(next);
    done.catch(() => {});
    this.waiting.push(done);
    if (this.rig.inPieces === true) await this.commit();
  }

  // ---- ends of batches ----

  private async commit(): Promise<void> {
    const { calls, model, rig } = this;
    const commits = calls.commits;
    const asked = model.staged.length > 0;
    const kinds = new Set(model.staged.map(({ kind }) => kind));
    const mayWait = this.hasFailed || kinds.has('purge') || kinds.has('config');
    if (kinds.has('message')) this.hasFailed = false;
    await rig.until(Promise.all([this.store.settled(), ...this.waiting.splice(0)]));
    model.commit();
    assert.ok(!asked || calls.commits > commits, 'nobody heard of the commit');
    assert.deepEqual(calls.failures, []);
    if (mayWait) assertOnlyOvertaken(normal(calls.heard), normal(model.heard));
    else assert.deepEqual(normal(calls.heard), normal(model.heard));
    assert.deepEqual([...calls.markers].sort(), [...model.markers].sort());
    this.forget();
    await this.compare();
  }

  private forget(): void {
    this.calls.heard = [];
    this.calls.markers.clear();
    this.model.heard = [];
    this.model.markers.clear();
  }

  private async fail(): Promise<void> {
    const { rig, calls, model, store } = this;
    if (rig.failNext === undefined || model.staged.length === 0) return;
    rig.failNext();
    this.hasFailed = true;
    const waiting = [...this.waiting.splice(0), store.settled()];
    const ends = await rig.until(Promise.allSettled(waiting));
    assert.ok(ends.every((end) => end.status === 'rejected'));
    assert.equal(calls.failures.length, 1);
    assert.deepEqual(calls.heard, []);
    calls.failures = [];
    const given = Math.max(
      model.last,
      ...model.staged.map((op) => (op.kind === 'message' ? op.msg.sequence : 0)),
    );
    model.staged = [];
    assert.ok(store.stagedLastSequence >= given, 'a lost sequence could come again');
    assert.equal(store.tailSequence, model.last);
    assert.equal(store.stagedCount, 0);
    assert.equal(store.stagedBytes, 0);
    await this.compare();
  }

  private async reopen(crash: boolean): Promise<void> {
    const { rig, model } = this;
    if (rig.reopen === undefined) return;
    await rig.reopen(crash);
    assert.ok(this.store.stagedLastSequence >= model.last);
    assert.deepEqual(normal(this.calls.heard), []);
    this.forget();
    // The time of a last message that is gone need not survive.
    const { lastTimeHi, lastTimeLo } = this.store.state();
    const there = model.msgs.at(-1)?.sequence === model.last;
    if (!there) model.lastNs = nanosToBigInt(lastTimeHi, lastTimeLo);
    await this.compare();
  }

  // ---- questions ----

  private async compare(): Promise<void> {
    this.compareState();
    await this.compareReads();
    await this.compareCounts();
    await this.compareFar();
  }

  private compareState(): void {
    const { model } = this;
    const state = this.store.state();
    assert.deepEqual(
      {
        msgs: state.msgs,
        bytes: state.bytes,
        first: state.firstSequence,
        last: state.lastSequence,
        firstNs: nanosToBigInt(state.firstTimeHi, state.firstTimeLo),
        lastNs: nanosToBigInt(state.lastTimeHi, state.lastTimeLo),
        subjects: state.numSubjects,
        deleted: state.numDeleted,
        lost: state.lost,
      },
      {
        msgs: model.msgs.length,
        bytes: model.bytes,
        first: model.first,
        last: model.last,
        firstNs: model.msgs[0]?.ns ?? 0n,
        lastNs: model.lastNs,
        subjects: new Set(model.msgs.map((msg) => msg.subject)).size,
        deleted: model.deleted().length,
        lost: undefined,
      },
    );
    const deleted: number[] = [];
    this.store.deletedRanges((first, last) => {
      assert.ok(first <= last && first > (deleted.at(-1) ?? 0));
      for (let at = first; at <= last; at++) deleted.push(at);
      return true;
    });
    assert.deepEqual(deleted, model.deleted());
  }

  private async compareReads(): Promise<void> {
    const { model, store } = this;
    const into = new StoredMsg();
    const there = new Map(model.msgs.map((msg) => [msg.sequence, msg]));
    for (let at = 0; at <= model.last + 1; at++) {
      const read = () => store.read(at, into);
      const result = await this.warmed(read, () => store.warm(at));
      this.compareMsg(result, into, there.get(at), `read ${at}`);
    }
    for (const list of filterLists) {
      for (let from = 0; from <= model.last + 1; from += 1 + (from >> 2)) {
        const read = () => store.readNext(from, list, into);
        const result = await this.warmed(read, () => store.warmNext(from, list));
        const expected = model.matching(list).find((msg) => msg.sequence >= from);
        this.compareMsg(result, into, expected, `next ${from} ${list}`);
      }
    }
    for (const filter of filters) {
      const read = () => store.readLast(filter, into);
      const result = await this.warmed(read, () => store.warmLast(filter));
      this.compareMsg(result, into, model.matching([filter]).at(-1), `last ${filter}`);
    }
  }

  private async warmed(read: () => ReadResult, warm: () => Promise<void>): Promise<ReadResult> {
    for (let tries = 0; tries < 50; tries++) {
      const result = read();
      if (result !== 'cold') return result;
      await this.rig.until(warm());
    }
    throw new Error('it stays cold');
  }

  private compareMsg(
    result: ReadResult,
    found: StoredMsg,
    expected: ModelMsg | undefined,
    what: string,
  ): void {
    assert.equal(result, expected === undefined ? 'none' : 'ok', what);
    if (expected === undefined) return;
    const { subject, sequence, header, payload, ns } = expected;
    assert.equal(found.sequence, sequence, what);
    assert.equal(found.subject(), subject, what);
    assert.equal(found.header()?.toString('latin1') ?? '', header, what);
    assert.equal(found.payload().toString('latin1'), payload, what);
    assert.equal(nanosToBigInt(found.timeHi, found.timeLo), ns, what);
  }

  private async compareCounts(): Promise<void> {
    const { model, store } = this;
    for (const filter of filters) {
      const counts: [string, number][] = [];
      const visit: SubjectPage['visit'] = (buffer, from, to, msgs) => {
        counts.push([buffer.latin1Slice(from, to), msgs]);
      };
      const expected = new Map<string, number>();
      for (const { subject } of model.matching([filter])) {
        expected.set(subject, (expected.get(subject) ?? 0) + 1);
      }
      const pages = [0, 2, 4, 6, 8].map((offset) => ({ offset, limit: 2, visit }));
      for (const page of pages) {
        const total = await this.rig.until(store.subjects(filter, page));
        assert.equal(total, expected.size, `subjects ${filter}`);
      }
      assert.deepEqual(counts, sorted(expected), `subjects ${filter}`);
    }
    for (const subject of subjects) {
      assert.equal(store.countOf(subject), model.matching([subject]).length, `count ${subject}`);
    }
  }

  /** All at once: they have nothing to do with each other. */
  private async compareFar(): Promise<void> {
    const { first, last } = this.model;
    const checks: Promise<unknown>[] = [];
    for (const list of filterLists) {
      for (const from of [0, first, first + 1, (first + last) >> 1, last, last + 1]) {
        checks.push(this.comparePending(from, list, false), this.comparePending(from, list, true));
      }
      for (const upTo of [0, first, (first + last) >> 1, last]) {
        checks.push(this.compareMultiLast(list, upTo));
      }
    }
    const times = this.model.msgs.filter((_, i) => i % 3 === 0).map((msg) => msg.ns);
    for (const ns of [0n, start, ...times, ...times.map((time) => time + 1n), this.ns + 1n]) {
      checks.push(this.compareTime(ns));
    }
    await this.rig.until(Promise.all(checks));
  }

  private async comparePending(
    from: number,
    list: readonly string[],
    lastPerSubject: boolean,
  ): Promise<void> {
    const { model } = this;
    let found: MatchCount | undefined;
    await this.store.numPending(from, list, lastPerSubject, (counted) => {
      found = { total: counted.total, through: counted.through };
    });
    const total = model.pending(from, list, lastPerSubject);
    const what = `pending ${from} ${list} ${lastPerSubject}`;
    assert.deepEqual(found, { total, through: model.last }, what);
  }

  private async compareMultiLast(list: readonly string[], upTo: number): Promise<void> {
    const { model, store } = this;
    const found = [...(await store.multiLast(list, upTo, 0))];
    const expected = model.lastOfEach(list, upTo).map((msg) => msg.sequence);
    assert.deepEqual(found, expected, `multiLast ${list} ${upTo}`);
    if (expected.length < 2) return;
    await assert.rejects(store.multiLast(list, upTo, expected.length - 1), TooManySubjectsError);
    assert.deepEqual([...(await store.multiLast(list, upTo, expected.length))], expected);
  }

  private async compareTime(ns: bigint): Promise<void> {
    const { model } = this;
    const { hi, lo } = this.halves(ns);
    const found = await this.store.sequenceFromTime(hi, lo);
    const expected = model.msgs.find((msg) => msg.ns >= ns)?.sequence ?? model.last + 1;
    assert.equal(found, expected, `sequence at ${ns}`);
  }
}

function sorted(counts: Map<string, number>): [string, number][] {
  return [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Runs of removals in the order of their sequences, and one word for both ways to expire. */
function normal(heard: readonly string[]): string[] {
  const result: string[] = [];
  let run: string[] = [];
  const flush = (): void => {
    result.push(...run.sort((a, b) => Number(a.split(' ')[1]) - Number(b.split(' ')[1])));
    run = [];
  };
  for (const line of heard) {
    if (line.startsWith('removed')) run.push(line.replace(/ (age|ttl)$/, ' aged'));
    else {
      flush();
      result.push(line);
    }
  }
  flush();
  return result;
}

/** New messages do not wait for a change (changes/stream-changes.ts). So a removal may come later than in the model, but never earlier. */
function assertOnlyOvertaken(heard: readonly string[], expected: readonly string[]): void {
  const isRemoval = (line: string): boolean => line.startsWith('removed');
  const others = (lines: readonly string[]): string[] => lines.filter((line) => !isRemoval(line));
  assert.deepEqual(others(heard), others(expected));
  assert.deepEqual(heard.filter(isRemoval).sort(), expected.filter(isRemoval).sort());
  for (const line of expected.filter(isRemoval)) {
    const placeIn = (lines: readonly string[]): number =>
      others(lines.slice(0, lines.indexOf(line))).length;
    assert.ok(placeIn(heard) >= placeIn(expected), `too early: ${line}`);
  }
}

/** Declares the tests. */
export function testStreamStore(kind: StoreKind): void {
  test(`${kind.name}: any mutations leave what the obvious store has`, async () => {
    const steps = fc.array(step, { maxLength: 50, size: 'max' });
    const property = fc.property(limits, steps, fc.nat(), async (changes, list, seed) => {
      const config = { ...contractConfig, ...changes };
      const calls = new RecordedCalls();
      const rig = await kind.open(config, calls, seed);
      await new ContractRun(kind, config, rig, calls).run(list);
    });
    const rules = { numRuns: kind.runs ?? 80, examples: [...found], includeErrorInReport: true };
    await fc.assert(property, rules);
  });
}
