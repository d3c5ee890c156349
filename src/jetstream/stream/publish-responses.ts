/**
 * Sends a stream's output to its publishers in the order in which it was decided: acknowledgements, errors, republished
 * messages. An entry is sent when the sequence that it depends on is on disk, and the messages that it pushes out, by a limit
 * or as a rollup, are removed. In a cluster, a refusal for lack of disk space waits for nothing.
 */

import { goJson } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { Piece, ReplyWriter } from '../context/reply-writer.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { type Candidate, emptyPayload } from './candidate.ts';
import { commitFailed, isAboutLast, publishErrors } from './publish-errors.ts';
import { type ReplyKind, ReplyQueue, replyKinds } from './reply-queue.ts';
import type { StreamContext } from './stream-context.ts';

type StreamView = Pick<StreamContext, 'account' | 'host' | 'name' | 'store' | 'strongReads'>;

const tooManyHeader = Buffer.from('NATS/1.0 429 Too Many Requests\r\n\r\n', 'latin1');

export class PublishResponses {
  readonly queue = new ReplyQueue();
  /** Whether the stream sends acknowledgements. */
  on = true;
  private readonly stream: StreamView;
  readonly writer: ReplyWriter;
  /** The highest sequence that is durable or will never be. */
  private applied = 0;
  /** Sequences of messages whose rollup is under way, ascending. */
  private readonly gates: number[] = [];
  /** Refusals for lack of disk space. The messages before them may be waiting for replicas that cannot store them until a purge. */
  private overtaking: ReplyQueue | undefined;
  private flushAsked = false;
  private stopped = false;

  constructor(stream: StreamView) {
    this.stream = stream;
    const { js, account } = stream.account;
    this.writer = new ReplyWriter(js.host.deliverer, account);
  }

  start(): void {
    const { name, account, store } = this.stream;
    this.queue.prefix = ackPrefix(name, account.js.domain);
    this.applied = store.stagedLastSequence;
  }

  /** The highest sequence that is durable. */
  get durableSequence(): number {
    return this.applied;
  }

  /** The sequence that must be durable before a response may reveal the state of the tail. */
  waitFor(): number {
    const { store } = this.stream;
    return store.stagedCount === 0 ? 0 : store.stagedLastSequence;
  }

  // ---- what is said ----

  /** Acknowledges a message that was staged with this sequence, or duplicates it. */
  ack(c: Candidate, kind: ReplyKind, sequence: number): void {
    if (!this.on) return;
    const { replyIn } = c;
    const tail = c.ackTail || (c.counter === undefined ? '' : `,"val":"${c.counter}"}`);
    if (kind === replyKinds.duplicate) this.askFlush();
    if (tail !== '' && kind === replyKinds.ack) {
      const body = Buffer.from(tail, 'utf8');
      if (c.reply !== '') this.queue.message(replyKinds.ackWith, sequence, sequence, c.reply, body);
    } else if (replyIn !== undefined) {
      this.queue.ack(kind, sequence, sequence, replyIn.view, replyIn.replyStart, replyIn.replyEnd);
    } else if (c.reply !== '') this.queue.message(kind, sequence, sequence, c.reply, emptyPayload);
  }

  /** An acknowledgement with `tail` behind the sequence, once everything staged so far is durable. */
  ackWith(reply: string, sequence: number, tail: string): void {
    if (reply === '') return;
    const body = Buffer.from(tail, 'utf8');
    this.queue.message(replyKinds.ackWith, this.waitFor(), sequence, reply, body);
    this.askFlush();
  }

  /**
   * Sends the error once the state that caused it is durable. With strong reads, a compare-and-set is refused only after
   * leadership is confirmed, so later responses may overtake it.
   */
  error(reply: string, error: ApiError): void {
    if (!this.on || reply === '') return;
    const { strongReads } = this.stream;
    if (!strongReads.isOn || !isAboutLast(error)) {
      this.queueError(reply, error);
      return;
    }
    strongReads.pass((isCurrent) =>
      this.queueError(reply, isCurrent ? error : apiError('JSClusterNotAvail')),
    );
  }

  private queueError(reply: string, error: ApiError): void {
    const body = errorBody(this.stream.name, error);
    if (error === publishErrors.tooManyRequests) {
      const whole = Buffer.concat([tooManyHeader, body]);
      this.queue.message(replyKinds.error, 0, 0, reply, whole, tooManyHeader.length);
    } else if (error === publishErrors.insufficient && this.stream.account.js.isClustered) {
      (this.overtaking ??= new ReplyQueue()).message(replyKinds.error, 0, 0, reply, body);
    } else {
      this.queue.message(replyKinds.error, this.waitFor(), 0, reply, body);
    }
    this.askFlush();
  }

  /** An answer without content. */
  empty(reply: string): void {
    if (!this.on || reply === '') return;
    this.queue.message(replyKinds.error, 0, 0, reply, emptyPayload);
    this.askFlush();
  }

  /** Queues a message that is dropped if the sequence it waits for fails. `subject` is latin1 of its bytes. */
  later(subject: string, waitFor: number, text: string): void {
    if (subject === '') return;
    this.queue.message(replyKinds.message, waitFor, 0, subject, Buffer.from(text, 'utf8'));
    this.askFlush();
  }

  /** Defers all responses from this sequence on until the promise is settled, or the store lags. */
  deferFrom(sequence: number, rollup: Promise<unknown>): void {
    this.gates.push(sequence);
    const open = (): void => {
      this.gates.splice(this.gates.indexOf(sequence), 1);
      if (!this.stopped) this.flush();
    };
    // A rollup fails only with its commit, and that failure is reported to all publishers.
    rollup.then(open, open);
  }

  // ---- when it is said ----

  /** Responses that wait for nothing are sent at the end of the turn. */
  askFlush(): void {
    if (this.flushAsked) return;
    this.flushAsked = true;
    this.stream.host.scheduler.endOfTurn(() => {
      this.flushAsked = false;
      if (!this.stopped) this.flush();
    });
  }

  private flush(): void {
    const { store } = this.stream;
    // Do not wait for sequences that failed or have no message.
    if (store.stagedCount === 0) this.applied = store.stagedLastSequence;
    const rollup = this.gates.length === 0 || store.isLagging ? undefined : this.gates[0];
    const gate = Math.min(rollup ?? Number.POSITIVE_INFINITY, store.unconfirmedFrom);
    this.queue.flush(gate > this.applied ? this.applied : gate - 1, this.writer);
    this.overtaking?.flush(0, this.writer);
  }

  onCommitted(): void {
    this.applied = Math.max(this.applied, this.stream.store.state().lastSequence);
    this.flush();
  }

  /** `durable`: the last sequence that is there. */
  onFailed(error: Error, durable: number): void {
    this.queue.fail(durable, errorBody(this.stream.name, commitFailed(error)), this.writer);
    this.applied = this.stream.store.stagedLastSequence;
  }

  /** Called when nothing is staged any more. Responses that still wait for a sequence will never get it. */
  stop(): void {
    this.flush();
    this.stopped = true;
    this.queue.fail(this.applied, errorBody(this.stream.name, publishErrors.closed), this.writer);
  }
}

/** `{"stream":"S","seq":`, as nats-server prints it. */
function ackPrefix(name: string, domain: string): Piece {
  const where = domain === '' ? '' : `,"domain":${goQuote(domain)}`;
  return new Piece(`{"stream":${goQuote(name)}${where},"seq":`);
}

function errorBody(stream: string, error: ApiError): Buffer {
  const { code, errCode, message } = error;
  const body = `{"code":${code},"err_code":${errCode},"description":${goJson(message)}}`;
  return Buffer.from(`{"error":${body},"stream":${goJson(stream)},"seq":0}`, 'utf8');
}
