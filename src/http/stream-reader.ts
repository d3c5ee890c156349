/**
 * Reads a stream in order, through a temporary pull consumer that the user creates. It pulls only when asked to, so a slow reader
 * costs no memory. If a message is lost on its way, it throws instead of leaving a gap.
 */

import { sleep } from '../platform/waits.ts';
import { workTurns } from '../platform/work-turns.ts';
import type { Call } from './call.ts';
import { callerGone, HttpError } from './http-error.ts';
import type { Inbox } from './inbox.ts';
import {
  asCount,
  asObject,
  notJetStream,
  type Position,
  positionOf,
  requestApi,
} from './jetstream-api.ts';
import { type Message, utf8Of } from './message.ts';
import { batchMax } from './parameters.ts';
import { pull } from './pull.ts';

const batchBytesMax = 1024 * 1024;
const pullExpiresMs = 5000;
/** JetStream deletes the consumer after this time if this server cannot. */
const inactiveNs = 30e9;

export interface ReaderConfig {
  readonly deliver_policy: string;
  readonly opt_start_seq?: number;
  readonly headers_only?: true;
}

export class StreamReader {
  /** The stream sequence before the first message that it will read. */
  startsAfter = 0;
  /** How many messages there were to read at the start. */
  pendingAtStart = 0;
  private readonly call: Call;
  private readonly stream: string;
  private readonly name: string;
  private inbox: Inbox | undefined;
  private delivered = 0;
  private batchLimit = batchMax;
  private mayExist = false;

  constructor(call: Call, stream: string) {
    this.call = call;
    this.stream = stream;
    this.name = `http-${call.client.connection.host.random.bytes(12).toString('hex')}`;
  }

  /** `close` must be called even if this throws. */
  async open(filter: string | undefined, start: ReaderConfig): Promise<void> {
    const { call, stream, name } = this;
    const next = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`;
    // A refusal of the first pull would come after the response has begun.
    if (!call.client.hasPublishPermission(next))
      throw new HttpError(403, `Permissions Violation for Publish to "${utf8Of(next)}"`);
    const config = {
      ...start,
      name,
      filter_subject: filter && utf8Of(filter),
      ack_policy: 'none',
      inactive_threshold: inactiveNs,
      mem_storage: true,
      num_replicas: 1,
    };
    const subject = `CONSUMER.CREATE.${stream}.${name}${filter === undefined ? '' : `.${filter}`}`;
    const info = await requestApi(call, subject, { stream_name: utf8Of(stream), config });
    this.mayExist = true;
    this.startsAfter = asCount(asObject(info['delivered'])['stream_seq']);
    this.pendingAtStart = asCount(info['num_pending']);
    this.batchLimit = asCount(asObject(info['config'])['max_batch'] ?? 0) || batchMax;
    this.inbox = call.openInbox();
  }

  /** Reads up to `wanted` messages, or those that come within a few seconds. */
  async read(
    onMessage: (message: Message, position: Position) => void,
    wanted = batchMax,
  ): Promise<void> {
    const { call, stream, name } = this;
    // A reader that never has to wait must not keep the event loop for itself.
    await workTurns(call.client.connection.host.flushQueue.scheduler).next();
    if (this.delivered > 0) await this.waitForRate();
    const consumer = `${stream}.${name}`;
    const batch = Math.min(wanted, this.batchLimit);
    // A batch is written at once, and JSON can make six bytes of one. That must not look like a slow reader.
    const { maxPending } = call.client.connection.outbound;
    const bytesMax = Math.min(batchBytesMax, Math.ceil(maxPending / 8));
    const request = { consumer, batch, bytesMax, expiresMs: pullExpiresMs };
    await pull(call, this.inbox!, request, (message) => {
      const position = positionOf(message);
      if (position === undefined) throw notJetStream();
      if (position.consumerSequence !== ++this.delivered)
        throw new HttpError(503, 'a message from the stream was lost in transit');
      onMessage(message, position);
    });
  }

  /** Further pulls count for the rate limits, as those of a NATS client do. */
  private async waitForRate(): Promise<void> {
    const { client, exchange } = this.call;
    const { connection } = client;
    while (connection.throttle?.admit(0) === false) {
      const waitMs = Math.min(Math.max(connection.throttle.retryAfterMs(), 20), 1000);
      await sleep(connection, waitMs);
      client.checkOpen();
      if (exchange.isOver) throw callerGone();
    }
  }

  close(): void {
    const { client } = this.call;
    const subject = `$JS.API.CONSUMER.DELETE.${this.stream}.${this.name}`;
    this.inbox?.close();
    if (!this.mayExist || client.closed || !client.hasPublishPermission(subject)) return;
    client.publishMessage(subject, this.inbox?.subject ?? '', Buffer.alloc(0));
  }
}
