import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import type { Piece, ReplyWriter } from '../context/reply-writer.ts';
import { ReplyQueue, replyKinds } from './reply-queue.ts';

const textOf = (view: DataView, at: number, length: number): string =>
  Buffer.from(view.buffer, view.byteOffset + at, length).latin1Slice();

/** Writes down what would be sent. */
class FakeWriter {
  readonly sent: string[] = [];

  sendNumbered(
    from: DataView,
    at: number,
    length: number,
    _prefix: Piece,
    number: number,
    tail: Piece,
  ): void {
    this.sent.push(`${textOf(from, at, length)} ${number}${textOf(tail.view, 0, tail.length)}`);
  }

  send(from: DataView, at: number, length: number, body: Buffer): void {
    this.sent.push(`${textOf(from, at, length)} ${body.latin1Slice()}`);
  }
}

type Step =
  | { readonly push: 'ack' | 'ackWith' | 'error' | 'message'; readonly length: number }
  | { readonly flush: number }
  | { readonly fail: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      push: fc.constantFrom(
        'ack' as const,
        'ackWith' as const,
        'error' as const,
        'message' as const,
      ),
      length: fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 6000 })),
    }),
  },
  { weight: 2, arbitrary: fc.record({ flush: fc.nat(30) }) },
  { weight: 1, arbitrary: fc.record({ fail: fc.nat(10) }) },
);

interface Expected {
  readonly waits: number;
  readonly text: string;
  readonly subject: string;
  readonly quiet: boolean;
}

class Model {
  readonly queue = new ReplyQueue();
  readonly writer = new FakeWriter();
  readonly expected: string[] = [];
  private waiting: Expected[] = [];
  private sequence = 0;
  private done = 0;

  run(one: Step): void {
    if ('push' in one) this.push(one.push, one.length);
    else if ('flush' in one) this.flush(this.done + one.flush);
    else this.fail(this.done + one.fail);
  }

  private push(kind: 'ack' | 'ackWith' | 'error' | 'message', length: number): void {
    const n = ++this.sequence;
    const subject = `r.${n}.${'x'.repeat(length)}`;
    const body = `,${'b'.repeat(length)}}`;
    const { queue } = this;
    if (kind === 'ack') {
      const bytes = Buffer.from(`${subject}    `, 'latin1');
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      queue.ack(replyKinds.ack, n, n, view, 0, subject.length);
    } else queue.message(replyKinds[kind], n, n, subject, Buffer.from(body));
    const numbered = kind === 'ack' ? `${n}}` : `${n}${body}`;
    const text = kind === 'ack' || kind === 'ackWith' ? numbered : body;
    this.waiting.push({ waits: n, text, subject, quiet: kind === 'message' });
  }

  private flush(through: number): void {
    this.queue.flush(through, this.writer as unknown as ReplyWriter);
    this.done = Math.max(this.done, Math.min(through, this.sequence));
    while (this.waiting[0] !== undefined && this.waiting[0].waits <= through) {
      const { subject, text } = this.waiting.shift()!;
      this.expected.push(`${subject} ${text}`);
    }
  }

  private fail(through: number): void {
    this.queue.fail(through, Buffer.from('failed'), this.writer as unknown as ReplyWriter);
    for (const { waits, subject, text, quiet } of this.waiting) {
      if (waits <= through) this.expected.push(`${subject} ${text}`);
      else if (!quiet) this.expected.push(`${subject} failed`);
    }
    this.waiting = [];
    this.done = this.sequence;
  }
}

test('everything leaves once, in order, as what became of it', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const model = new Model();
      for (const one of steps) model.run(one);
      assert.deepEqual(model.writer.sent, model.expected);
    }),
    { numRuns: 100 },
  );
});
