/** Every kind of change of a store. Each is added to the history, and confirmed there when the store confirms it. */
import assert from 'node:assert/strict';
import { setNanosFromBigInt } from '../../../base/nanos.ts';
import type { SimRandom } from '../../../platform/sim/sim-random.ts';
import type { PurgeRequest, StoreConfig, StreamStore } from '../../stream-store.ts';
import type { ModelMsg, ModelOp } from '../stream-store-model.ts';
import { type Change, type History, never } from './history.ts';
import { filters, rareSubjects, subjects } from './reads.ts';
import type { Rig } from './rigs.ts';
import type { Visible } from './visible.ts';

const start = 1_800_000_000_000_000_000n;
const maxAgeNs = 1_000_000_000n;

export function anyLimits(random: SimRandom): Partial<StoreConfig> {
  const limit = (...values: number[]): number => (random.chance(0.55) ? -1 : random.pick(values));
  return {
    maxMsgs: limit(3, 25, 60, 120),
    maxBytes: limit(200, 3000, 9000),
    maxMsgsPerSubject: limit(1, 2, 5, 20, 70),
    discard: random.chance(0.8) ? 'old' : 'new',
    discardNewPerSubject: random.chance(0.2),
    maxAgeNs,
  };
}

export interface WritesParts {
  readonly store: StreamStore;
  readonly rig: Rig;
  readonly history: History;
  readonly visible: Visible;
  readonly random: SimRandom;
  /** Makes the test wait for this. */
  readonly track: (work: Promise<unknown>) => void;
  readonly onConfirmed: () => void;
}

export class Writes {
  private readonly parts: WritesParts;
  /** Messages that wait for their acknowledgement, in order. */
  private readonly published: { sequence: number; confirm(): void }[] = [];
  private config: StoreConfig;
  private laggingTurns = 0;
  private isExpiring = false;
  /** A purge of everything overtakes the others, and counts what they have left. */
  private wholePurges = 0;

  constructor(parts: WritesParts) {
    this.parts = parts;
    this.config = parts.history.model.config;
    parts.visible.onCommitted = () => this.acknowledge();
  }

  /** Returns a function that says whether the store has lagged since this call. */
  private lagsFromNow(): () => boolean {
    const { laggingTurns } = this;
    this.onTurn();
    return () => this.laggingTurns > laggingTurns;
  }

  onTurn(): void {
    if (this.parts.store.isLagging) this.laggingTurns++;
  }

  /** As a stream does it. */
  private acknowledge(): void {
    const { store } = this.parts;
    const through = Math.min(store.state().lastSequence, store.unconfirmedFrom - 1);
    while ((this.published[0]?.sequence ?? never) <= through) this.published.shift()!.confirm();
  }

  private add(
    text: string,
    ops: ModelOp[],
    done: Promise<unknown>,
    rest: Partial<Change> = {},
  ): void {
    const { history, visible, track, onConfirmed } = this.parts;
    const change: Change = { text, ops, mayBeOvertaken: false, confirmedAt: never, ...rest };
    history.changes.push(change);
    track(
      done.then(() => {
        if (!this.parts.rig.isRunning(this.parts.store)) return;
        change.confirmedAt = ++visible.tick;
        onConfirmed();
      }),
    );
  }

  /** A question whose answer has to fit its place among the changes. */
  private probe(text: string, check: NonNullable<Change['check']>): void {
    this.parts.history.changes.push({
      text,
      ops: [],
      mayBeOvertaken: false,
      confirmedAt: never,
      check,
    });
  }

  publish(rollup?: 'sub' | 'all'): void {
    const { store, random, visible } = this.parts;
    const subject = random.pick(random.chance(0.06) ? rareSubjects : subjects);
    const payload = random.pick(['x', 'y']).repeat(random.below(random.chance(0.1) ? 400 : 60));
    if (this.isRefused(subject, payload)) return;
    const ops: ModelOp[] = [];
    const waits: Promise<unknown>[] = [];
    if (rollup === 'all') {
      const request = { filter: '', below: 0, keep: 0 };
      this.wholePurges++;
      ops.push({ kind: 'purge', request });
      waits.push(store.purge(request));
    }
    const sequence = store.stagedLastSequence + 1 + (random.chance(0.03) ? random.below(30) : 0);
    const ns = start + BigInt(sequence) * 1000n;
    const msg: ModelMsg = { sequence, subject, header: '', payload, ns, expiresSeconds: 0 };
    visible.expect(msg);
    this.stage(msg, rollup === undefined);
    ops.push({ kind: 'message', msg });
    waits.push(new Promise<void>((confirm) => this.published.push({ sequence, confirm })));
    if (rollup === 'sub') {
      ops.push({ kind: 'purge', request: { filter: subject, below: sequence, keep: 0 } });
      waits.push(store.stageRollup!(subject));
    }
    this.add(
      `publish ${sequence} on ${subject}${rollup ? `, rollup ${rollup}` : ''}`,
      ops,
      Promise.all(waits),
      { mayLag: this.lagsFromNow() },
    );
  }

  private stage({ sequence, subject, payload, ns }: ModelMsg, apart: boolean): void {
    const time = { hi: 0, lo: 0 };
    setNanosFromBigInt(time, ns);
    this.parts.store.stage({
      subject,
      header: undefined,
      payload: Buffer.from(payload),
      timeHi: time.hi,
      timeLo: time.lo,
      expiresSeconds: 0,
      scheduleHi: 0,
      scheduleLo: 0,
      sequence,
      apart,
    });
  }

  private isRefused(subject: string, payload: string): boolean {
    const { store } = this.parts;
    const refusal = store.refusal(subject, 0, payload.length);
    if (this.config.discard === 'new' && (refusal === undefined || !store.isEnforcing)) {
      const isExact = !store.isEnforcing;
      this.probe(`refusal of ${subject}: ${refusal}`, (before) => {
        const expected = before.refusal(subject, '', payload);
        if (isExact) assert.equal(refusal, expected, `refusal of ${subject}`);
      });
    }
    return refusal !== undefined;
  }

  /** What `Nats-Expected-Last-Subject-Sequence` is compared with. */
  expect(): void {
    const filter = this.parts.random.pick(filters);
    const last = this.parts.store.stagedMatch(filter);
    if (last === undefined) return;
    this.probe(`expectation of ${filter}: ${last}`, (before) => {
      assert.equal(
        last,
        before.matching([filter]).at(-1)?.sequence ?? 0,
        `expectation of ${filter}`,
      );
    });
  }

  skip(): void {
    const { store, random } = this.parts;
    const through = store.stagedLastSequence + 1 + random.below(20);
    store.stageSkip(through, 0, 0);
    this.add(`skip through ${through}`, [{ kind: 'skip', through, ns: 0n }], store.settled());
  }

  /** A delete, or the acknowledgement of a work queue's oldest or newest job. */
  remove(filter = this.parts.random.pick(filters)): void {
    const { store, random, visible } = this.parts;
    const jobs = visible.now([filter]);
    const job = random.pick([jobs[0], jobs.at(-1), undefined]);
    const sequence =
      job?.sequence ?? random.between(store.state().firstSequence, store.stagedLastSequence + 1);
    const erase = job === undefined && random.chance(0.5);
    const reason = job === undefined ? 'delete' : 'ack';
    // An expiry that waits has claimed its messages, although a purge of everything may still overtake it.
    const mayBeClaimed = this.isExpiring;
    const isThere = store.stageRemove(sequence, reason, erase);
    const check: Change['check'] = (before) => {
      assert.ok(
        isThere || mayBeClaimed || !before.msgs.some((msg) => msg.sequence === sequence),
        `${sequence} was not found`,
      );
    };
    if (!isThere) {
      this.probe(`delete of ${sequence}, which is not there`, check);
      return;
    }
    if (erase) visible.lifetimes.get(sequence)!.isErased = true;
    const ops: ModelOp[] = [{ kind: 'remove', sequence, reason }];
    this.add(`${erase ? 'erase' : reason} ${sequence}`, ops, store.settled(), {
      mayBeOvertaken: true,
    });
  }

  purge(): void {
    const { store, random } = this.parts;
    const last = store.stagedLastSequence;
    const form = random.pick(['all', 'below', 'below', 'keep', 'keep']);
    const request: PurgeRequest = {
      filter: random.pick(filters),
      below:
        form === 'below' ? random.between(Math.max(1, store.state().firstSequence), last + 4) : 0,
      keep: form === 'keep' ? random.pick([1, 2, 9, 40]) : 0,
    };
    const { filter, below, keep } = request;
    const isWhole = filter === '>' && keep === 0 && (below === 0 || below > last);
    const wasBusy = store.isEnforcing;
    if (isWhole) this.wholePurges++;
    const { wholePurges } = this;
    let purged: number | undefined;
    const done = store.purge(request).then((count) => {
      if (this.wholePurges === wholePurges && !(isWhole && wasBusy)) purged = count;
    });
    const text = `purge of ${filter} below ${below} keep ${keep}`;
    const check: Change['check'] = (before) => {
      if (purged !== undefined)
        assert.equal(purged, before.ahead().purge(request), `count of the ${text}`);
    };
    this.add(text, [{ kind: 'purge', request }], done, { check });
  }

  /** One at a time, so that it is known which call has removed a message. */
  expire(): void {
    const { store, random, visible } = this.parts;
    if (this.isExpiring) return;
    const { firstSequence } = store.state();
    const expiry = { ns: start + BigInt(firstSequence + random.below(25)) * 1000n, through: 0 };
    const now = { hi: 0, lo: 0 };
    setNanosFromBigInt(now, expiry.ns + maxAgeNs);
    this.isExpiring = true;
    visible.onExpired = (sequence) => {
      expiry.through = sequence;
    };
    store.expire(now.hi, now.lo);
    const done = store.settled().then(() => {
      this.isExpiring = false;
    });
    this.add(`expiry up to ${(expiry.ns - start) / 1000n}`, [], done, {
      expiry,
      mayBeOvertaken: true,
    });
  }

  /** All limits change together. */
  configure(): void {
    const { store, rig, random } = this.parts;
    const config = { ...this.config, ...anyLimits(random) };
    this.config = config;
    const { maxMsgs, maxBytes, maxMsgsPerSubject, discard } = config;
    const text = `limits of ${maxMsgs} messages, ${maxBytes} bytes, ${maxMsgsPerSubject} per subject, discard ${discard}`;
    const done = store.updateConfig(config, rig.changeTo(config));
    this.add(text, [{ kind: 'config', config }], done, {
      mayBeOvertaken: true,
      mayLag: this.lagsFromNow(),
    });
  }
}
