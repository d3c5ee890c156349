import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { IngestFixture } from '../test-support/ingest-fixture.ts';

/** What a publisher may do in one step; `turn` lets the loop go on, `fail` makes the next commit fail. */
type Step =
  | {
      do: 'publish';
      subject: string;
      id?: number;
      last?: number;
      subjectLast?: number;
      rollup?: boolean;
    }
  | { do: 'turn' }
  | { do: 'fail' };

const maybe = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.option(of, { nil: undefined, freq: 2 });
const publish = fc.record({
  do: fc.constant('publish' as const),
  subject: fc.constantFrom('s.a', 's.b', 's.c'),
  id: maybe(fc.nat(5)),
  // Relative to the last sequence.
  last: maybe(fc.integer({ min: -1, max: 1 })),
  subjectLast: maybe(fc.nat(6)),
  rollup: maybe(fc.boolean()),
}) as fc.Arbitrary<Step>;
const steps = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: publish },
    { weight: 3, arbitrary: fc.constant<Step>({ do: 'turn' }) },
    { weight: 1, arbitrary: fc.constant<Step>({ do: 'fail' }) },
  ),
  { maxLength: 40 },
);

interface Sent {
  readonly to: string;
  readonly payload: string;
  readonly lines: string[];
}

function send(f: IngestFixture, step: Step & { do: 'publish' }, n: number): Sent {
  const lines: string[] = [];
  const { stagedLastSequence } = f.stream.store;
  if (step.id !== undefined) lines.push(`Nats-Msg-Id: ${step.id}`);
  if (step.last !== undefined) {
    lines.push(`Nats-Expected-Last-Sequence: ${Math.max(0, stagedLastSequence + step.last)}`);
  }
  if (step.subjectLast !== undefined) {
    lines.push(`Nats-Expected-Last-Subject-Sequence: ${step.subjectLast}`);
  }
  if (step.rollup === true) lines.push('Nats-Rollup: sub');
  const payload = `m${n}`;
  return { to: f.send(step.subject, payload, lines), payload, lines };
}

async function play(list: readonly Step[]): Promise<[IngestFixture, Sent[]]> {
  const f = await IngestFixture.open({ allow_rollup_hdrs: true });
  const sent: Sent[] = [];
  for (const step of list) {
    if (step.do === 'publish') sent.push(send(f, step, sent.length));
    else if (step.do === 'turn') await f.settle();
    else f.committer.failNext = new Error('EIO');
  }
  await f.settle(10);
  return [f, sent];
}

interface Ack {
  readonly seq: number;
  readonly duplicate?: boolean;
  readonly error?: { readonly err_code: number };
}

test('what is acknowledged is stored, what is refused is not, and each hears once', async () => {
  await fc.assert(
    fc.property(steps, async (list) => {
      const [f, sent] = await play(list);
      assert.deepEqual(
        f.replies.map(({ subject }) => subject).sort(),
        sent.map(({ to }) => to).sort(),
      );
      const stored = new Map<string, number>();
      const { lastSequence } = f.stream.store.state();
      for (let n = 1; n <= lastSequence; n++) {
        const msg = f.stored(n);
        if (msg !== undefined) stored.set(msg[2], n);
      }
      const owners = new Map<number, Sent>();
      const sequences: number[] = [];
      for (const { subject, body } of f.replies) {
        const message = sent.find(({ to }) => to === subject)!;
        const ack = JSON.parse(body) as Ack;
        if (ack.error !== undefined) assert.equal(stored.get(message.payload), undefined, body);
        else if (ack.duplicate === true) {
          const first = owners.get(ack.seq);
          assert.equal(first?.lines[0], message.lines[0], 'of the same id');
          assert.equal(stored.get(message.payload), undefined);
        } else {
          sequences.push(ack.seq);
          owners.set(ack.seq, message);
          const at = stored.get(message.payload);
          const rolledUp = list.some((step) => step.do === 'publish' && step.rollup === true);
          assert.ok(at === ack.seq || (at === undefined && rolledUp), body);
        }
      }
      assert.deepEqual(
        sequences,
        [...sequences].sort((a, b) => a - b),
        'answers in order',
      );
    }),
    { numRuns: 150 },
  );
});
