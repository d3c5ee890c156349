/**
 * Random lives of a consumer beside an obvious model: every message is delivered, again and again until it
 * is acknowledged, terminated, gone, or was delivered often enough; counts and floors are exact at every step.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { matchesSubject } from '../../subject/match.ts';
import { ConsumerWorld, type Got } from '../test-support/consumer-world.ts';
import type { Consumer } from './consumer.ts';

const subjects = ['a.1', 'a.2', 'b.1', 'c'];
const ackWaitMs = 1000;

interface Entry {
  readonly subject: string;
  /** First deliveries count from 1. */
  deliveries: number;
  delivery: number;
  /** `over`: delivered often enough, and given up. */
  state: 'new' | 'pending' | 'done' | 'gone' | 'over';
}

class Model {
  readonly messages = new Map<number, Entry>();
  readonly filters: readonly string[];
  readonly maxDeliver: number;
  deliveries = 0;
  last = 0;
  floor: [number, number] = [0, 0];

  constructor(filters: readonly string[], maxDeliver: number) {
    this.filters = filters;
    this.maxDeliver = maxDeliver;
  }

  store(sequence: number, subject: string): void {
    if (!this.filters.some((filter) => matchesSubject(filter, subject))) return;
    this.messages.set(sequence, { subject, deliveries: 0, delivery: 0, state: 'new' });
  }

  deliver({ ack, subject }: Got): void {
    const [deliveries, sequence, delivery, left] = ack;
    const entry = this.messages.get(sequence);
    assert.ok(entry !== undefined, `${sequence} does not match`);
    assert.equal(subject, entry.subject);
    assert.equal(deliveries, entry.deliveries + 1, `deliveries of ${sequence}`);
    assert.equal(delivery, ++this.deliveries);
    if (entry.state === 'new') {
      const before = [...this.messages].filter(([s, e]) => s < sequence && e.state === 'new');
      assert.deepEqual(before, [], 'in order');
      entry.delivery = delivery;
      this.last = sequence;
    } else assert.equal(entry.state, 'pending', `${sequence} is ${entry.state}`);
    entry.state = 'pending';
    entry.deliveries++;
    if (this.maxDeliver > 0) assert.ok(entry.deliveries <= this.maxDeliver);
    assert.equal(left, this.count('new'), 'pending in the subject');
  }

  count(state: Entry['state']): number {
    return [...this.messages.values()].filter((entry) => entry.state === state).length;
  }

  end(sequence: number, state: 'done' | 'gone' | 'over'): void {
    const entry = this.messages.get(sequence);
    if (entry === undefined) return;
    const was = entry.state;
    entry.state = state;
    if (was === 'pending' && state !== 'over') this.moveFloor(entry.delivery);
  }

  /** To the last delivery, or to before the oldest pending message when the next one was acknowledged. */
  private moveFloor(delivery: number): void {
    const oldest = [...this.messages].find(([, { state }]) => state === 'pending');
    if (oldest === undefined) this.floor = [this.deliveries, this.last];
    else if (delivery === this.floor[0] + 1) this.floor = [oldest[1].delivery - 1, oldest[0] - 1];
  }
}

type Step =
  | { readonly kind: 'store'; readonly subject: number }
  | { readonly kind: 'pull'; readonly batch: number }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'answer'; readonly verb: string; readonly which: number }
  | { readonly kind: 'remove'; readonly which: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: fc.constant('store' as const), subject: fc.nat(subjects.length - 1) }),
  fc.record({ kind: fc.constant('pull' as const), batch: fc.integer({ min: 1, max: 5 }) }),
  fc.record({ kind: fc.constant('wait' as const), ms: fc.integer({ min: 1, max: 900 }) }),
  fc.record({
    kind: fc.constant('answer' as const),
    verb: fc.constantFrom('', '+ACK', '-NAK', '-NAK 300ms', '+WPI', '+TERM', '+NXT'),
    which: fc.nat(),
  }),
  fc.record({ kind: fc.constant('remove' as const), which: fc.nat() }),
);

class Run {
  readonly w = new ConsumerWorld();
  readonly model: Model;
  consumer!: Consumer;
  /** Everything that was delivered, for answers, also late ones. */
  readonly delivered: Got[] = [];
  readonly replies: string;
  stored = 0;

  constructor(model: Model) {
    this.model = model;
    this.replies = this.w.inbox();
  }

  async step(one: Step): Promise<void> {
    const { w, model } = this;
    if (one.kind === 'store') {
      const subject = subjects[one.subject]!;
      model.store(w.stage(subject), subject);
      this.stored++;
    } else if (one.kind === 'pull') w.pull(this.consumer, String(one.batch));
    else if (one.kind === 'answer') this.answer(one.verb, one.which);
    else if (one.kind === 'remove' && this.stored > 0) {
      const sequence = 1 + (one.which % this.stored);
      if (w.stream.store.stageRemove(sequence, 'delete')) model.end(sequence, 'gone');
    }
    await w.settle(one.kind === 'wait' ? one.ms : 0);
    this.look();
  }

  private answer(verb: string, which: number): void {
    if (this.delivered.length === 0) return;
    const got = this.delivered[which % this.delivered.length]!;
    const entry = this.model.messages.get(got.ack[1])!;
    if (['', '+ACK', '+TERM', '+NXT'].includes(verb) && entry.state === 'pending') {
      this.model.end(got.ack[1], 'done');
    }
    this.w.ack(got, verb, verb === '+NXT' ? this.replies : '');
  }

  look(): void {
    const { model, consumer } = this;
    for (const got of this.w.messages()) {
      model.deliver(got);
      this.delivered.push(got);
    }
    // Who was delivered often enough and waited long enough is given up by the consumer alone.
    for (const [sequence, entry] of model.messages) {
      const over = entry.deliveries === model.maxDeliver && entry.state === 'pending';
      if (over && consumer.state.pending.find(sequence) < 0) model.end(sequence, 'over');
    }
    const info = consumer.info();
    assert.equal(info.num_pending, model.count('new'), 'num_pending');
    assert.equal(info.num_ack_pending, model.count('pending'), 'num_ack_pending');
    const { consumer_seq, stream_seq } = info.ack_floor;
    assert.deepEqual([consumer_seq, stream_seq], model.floor, 'floor');
    assert.equal(info.delivered.consumer_seq, model.deliveries);
  }

  /** Asks for everything, without an answer, for as long as it takes; then answers all. */
  async finish(): Promise<void> {
    const { w, model, consumer } = this;
    w.pull(consumer, '100000');
    for (let round = 0; round < 5; round++) {
      await w.settle(ackWaitMs + 50);
      this.look();
    }
    assert.equal(model.count('new'), 0);
    for (const { state, deliveries } of model.messages.values()) {
      if (state === 'pending') assert.ok(deliveries > 1, 'delivered again');
    }
    for (const got of this.delivered) w.ack(got);
    for (const [sequence, { state }] of model.messages) {
      if (state === 'pending') model.end(sequence, 'done');
    }
    await w.settle(1);
    this.look();
    assert.equal(consumer.info().num_ack_pending, 0);
  }
}

test('a consumer does what the model does', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 1, maxLength: 60 }),
      fc.constantFrom<string[]>(['>'], ['a.*'], ['a.1', 'c']),
      fc.constantFrom(0, 1, 2, 3),
      fc.constantFrom(1, 3, 1000),
      async (steps, filters, maxDeliver, maxAckPending) => {
        const run = new Run(new Model(filters, maxDeliver));
        await run.w.openStream();
        run.consumer = await run.w.consumer({
          ack_wait: BigInt(ackWaitMs) * 1_000_000n,
          max_deliver: maxDeliver === 0 ? -1 : maxDeliver,
          max_ack_pending: maxAckPending,
          ...(filters[0] === '>' ? {} : { filter_subjects: filters }),
        });
        for (const one of steps) await run.step(one);
        if (maxDeliver === 0 && maxAckPending === 1000) await run.finish();
      },
    ),
    { numRuns: 100 },
  );
});
