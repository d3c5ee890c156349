/** Stores the body of a request as chunks while it arrives, and removes chunks. */
import { createHash } from 'node:crypto';
import { sleep } from '../../platform/waits.ts';
import type { Call } from '../call.ts';
import { callerGone, HttpError } from '../http-error.ts';
import type { Inbox } from '../inbox.ts';
import { asCount, decodeResponse, mayRequestApi, requestApi } from '../jetstream-api.ts';
import { utf8Of } from '../message.ts';
import { chunkSubject, encodeDigest, streamOf } from './object-record.ts';

/** The size that the official clients use. */
const usualChunkBytes = 128 * 1024;
/** The body is not read while so many chunks are not acknowledged. */
const unconfirmedMax = 16;
const purgeAttemptsMax = 10;
const purgePauseMs = 1000;

export interface Content {
  readonly size: number;
  readonly chunks: number;
  readonly digest: string;
  readonly options: { readonly max_chunk_size: number };
}

export class ChunkWriter {
  private readonly call: Call;
  private readonly subject: string;
  private readonly inbox: Inbox;
  private readonly hash = createHash('sha256');
  private size = 0;
  private sent = 0;
  private unconfirmed = 0;

  /** `call` must be detached, so that it still gets acknowledgements when the caller has left. */
  constructor(call: Call, subject: string) {
    this.call = call;
    this.subject = subject;
    this.inbox = call.openInbox();
  }

  /** When it has ended, in whatever way, no chunk is on its way any more, unless JetStream has stopped responding. */
  async write(): Promise<Content> {
    const { maxPayload } = this.call.client;
    const chunkBytes = maxPayload > 0 ? Math.min(usualChunkBytes, maxPayload) : usualChunkBytes;
    try {
      await this.sendBody(Buffer.allocUnsafeSlow(chunkBytes));
      while (this.unconfirmed > 0) await this.confirmOne();
    } finally {
      while (this.unconfirmed > 0) await this.confirmOne().catch(() => {});
      this.inbox.close();
    }
    const digest = encodeDigest(this.hash.digest());
    return { size: this.size, chunks: this.sent, digest, options: { max_chunk_size: chunkBytes } };
  }

  private async sendBody(chunk: Buffer): Promise<void> {
    const { exchange } = this.call;
    let filled = 0;
    for await (const piece of exchange.bodyPieces()) {
      for (let at = 0; at < piece.length;) {
        const count = piece.copy(chunk, filled, at);
        at += count;
        filled = (filled + count) % chunk.length;
        if (filled === 0) await this.send(chunk);
      }
    }
    if (exchange.isOver) throw callerGone();
    if (filled > 0) await this.send(chunk.subarray(0, filled));
  }

  private async send(chunk: Buffer): Promise<void> {
    if (this.unconfirmed === unconfirmedMax) await this.confirmOne();
    await this.call.awaitRate(chunk.length);
    this.call.client.publishMessage(this.subject, this.inbox.subject, chunk);
    this.hash.update(chunk);
    this.size += chunk.length;
    this.sent++;
    this.unconfirmed++;
  }

  private async confirmOne(): Promise<void> {
    this.unconfirmed--;
    const response = await this.call.nextResponse(this.inbox).catch((error: unknown) => {
      // The others would only time out too.
      this.unconfirmed = 0;
      throw error;
    });
    asCount(decodeResponse(response)['seq']);
  }
}

const purgeSubject = (bucket: string): string => `STREAM.PURGE.${streamOf(bucket)}`;

/** Without this permission, a change would leave chunks behind. */
export function checkMayPurge(call: Call, bucket: string): void {
  if (mayRequestApi(call, purgeSubject(bucket))) return;
  const subject = utf8Of(`${call.api}.${purgeSubject(bucket)}`);
  throw new HttpError(403, `Permissions Violation for Publish to "${subject}"`);
}

/** It tries again during a failover. It only logs a failure, because the outcome of the request is already decided. */
export async function purgeChunks(call: Call, bucket: string, id: string): Promise<void> {
  const filter = chunkSubject(bucket, id);
  const { connection } = call.client;
  for (let attempt = 1; id !== ''; attempt++) {
    try {
      await requestApi(call, purgeSubject(bucket), { filter });
      return;
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      if (error.status === 404) return;
      if (error.status < 503 || call.client.closed || attempt === purgeAttemptsMax) {
        connection.logNotice(`Unused chunks stay on the subject ${filter}: ${error.message}`);
        return;
      }
    }
    await sleep(connection.host.timers, purgePauseMs);
  }
}
