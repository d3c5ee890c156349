/**
 * One restore (`nats stream restore`). Chunks arrive on a subject of its own; each is answered when it was processed,
 * and the last one is empty. The API decides what becomes of them: `RestorePlan`.
 *
 * The stream is not visible before it is complete, and an incomplete one is removed. Before the first chunk nothing is
 * created and the name stays free, because many restores are requested and never begun.
 *
 * When the restore ends for any reason, the present chunk is processed first. Then what was created is removed, unless
 * that chunk was the last one.
 */
import { Buffer } from 'node:buffer';
import type { Timer } from '../../platform/clock.ts';
import { SnapshotReader } from '../../store/format/snapshot-archive.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { RestoreTarget } from './restore-target.ts';

/** Without a chunk for so long the restore ends. */
const silenceMs = 5000;
/** Chunks that wait for those before them; more is more than anybody sends unanswered. */
const waitingBytesMax = 64 << 20;

export interface RestorePlan {
  readonly target: RestoreTarget;
  /** After each chunk: writes what is gathered; resolves when there is room for more. */
  drain(): Promise<void>;
  /** Everything came: makes the stream. Resolves with the answer to the last chunk. */
  complete(): Promise<object>;
  /** Something is wrong: removes what was made. */
  abort(): Promise<void>;
}

interface RestoreParts {
  /** The first chunk came. Rejects when the stream can not be made. */
  open(): Promise<RestorePlan>;
  /** It is over, however it ended. */
  onEnd(isComplete: boolean): void;
}

/** The answer to the last chunk is that of STREAM.CREATE. */
export const createdType = 'io.nats.jetstream.api.v1.stream_create_response';

export class RestoreSession {
  readonly subject: string;
  /** Bytes that came. */
  total = 0;
  private readonly account: JsAccount;
  private readonly parts: RestoreParts;
  private begun: { readonly plan: RestorePlan; readonly reader: SnapshotReader } | undefined;
  private readonly sub: Subscription;
  private readonly queue: { payload: Buffer; reply: string }[] = [];
  private queuedBytes = 0;
  /** Chunks are being taken; never rejects. */
  private running: Promise<void> | undefined;
  private ended = false;
  private completed = false;
  private failing: Promise<void> | undefined;
  private timer: Timer;

  constructor(account: JsAccount, stream: string, parts: RestoreParts) {
    this.account = account;
    this.parts = parts;
    account.restores.add(this);
    this.subject = `$JS.SNAPSHOT.RESTORE.${wireSubject(stream)}.${account.ids.next()}`;
    this.sub = account.client.subscribe(this.subject, (_subject, reply, _header, payload) =>
      this.onChunk(payload, reply),
    );
    this.timer = this.watch();
  }

  private watch(): Timer {
    const { timers } = this.account.host;
    return timers.after(silenceMs, () => void this.fail(new Error('restore stalled')));
  }

  private onChunk(payload: Buffer, reply: string): void {
    if (this.ended) return;
    if (reply === '') {
      void this.fail(new Error('restore requires reply subject for each chunk'));
      return;
    }
    this.queue.push({ payload, reply });
    this.queuedBytes += payload.length;
    if (this.queuedBytes > waitingBytesMax) void this.fail(new Error('too many chunks in flight'));
    else this.running ??= this.run();
  }

  private async run(): Promise<void> {
    for (let chunk = this.queue[0]; chunk !== undefined && !this.ended; chunk = this.queue[0]) {
      this.timer.clear();
      try {
        const response = await this.take(chunk.payload);
        this.queue.shift();
        this.queuedBytes -= chunk.payload.length;
        if (response === undefined) this.account.publish(chunk.reply, Buffer.alloc(0));
        else this.account.publishJson(chunk.reply, response);
      } catch (error) {
        // Who waits for an answer gets it from there.
        void this.fail(error as Error);
      }
    }
    this.running = undefined;
    if (!this.ended) this.timer = this.watch();
  }

  /** Resolves with the answer to the last chunk. */
  private async take(payload: Buffer): Promise<object | undefined> {
    this.begun ??= await this.begin();
    const { plan, reader } = this.begun;
    this.total += payload.length;
    if (payload.length > 0) {
      reader.push(payload);
      await plan.drain();
      return undefined;
    }
    reader.finish();
    plan.target.finish();
    await plan.drain();
    const response = await plan.complete();
    this.completed = true;
    this.end();
    this.parts.onEnd(true);
    return response;
  }

  private async begin() {
    const plan = await this.parts.open();
    return { plan, reader: new SnapshotReader(plan.target) };
  }

  /** The server stops, or the account loses JetStream. Resolves when nothing of it goes on. */
  cancel(): Promise<void> {
    return this.fail(new Error('the server is shutting down'));
  }

  private fail(error: Error): Promise<void> {
    this.failing ??= this.failNow(error);
    return this.failing;
  }

  private async failNow(error: Error): Promise<void> {
    this.end();
    await this.running;
    if (this.completed) return;
    await this.begun?.plan.abort();
    const refused = error instanceof ApiError ? error : apiError('JSStreamRestore', error.message);
    const response = { type: createdType, error: refused.body() };
    for (const { reply } of this.queue.splice(0)) this.account.publishJson(reply, response);
    this.parts.onEnd(false);
  }

  private end(): void {
    this.ended = true;
    this.timer.clear();
    this.account.restores.delete(this);
    this.account.client.unsubscribe(this.sub);
  }
}
