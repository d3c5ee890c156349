/**
 * Reads a stream in order, through a temporary pull consumer that the user creates. It pulls only when asked to, so a slow reader
 * costs no memory. If a message is lost on its way, it throws instead of leaving a gap.
 */

import { parseRfc3339 } from '../base/rfc3339.ts';
import { workTurns } from '../platform/work-turns.ts';
import type { Call } from './call.ts';
import { HttpError } from './http-error.ts';
import type { Inbox } from './inbox.ts';
import {
  asCount,
  asObject,
  asText,
  type JsonObject,
  mayRequestApi,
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

/** Settings that some streams refuse, by JetStream's error. Without one, the consumer gets the value of its stream. */
const refusable = new Map<number | undefined, string>([
  [10134, 'num_replicas'],
  [10153, 'inactive_threshold'],
]);

export interface ReaderConfig {
  readonly deliver_policy: string;
  readonly opt_start_seq?: number;
  readonly opt_start_time?: string;
  readonly headers_only?: boolean;
}

export class StreamReader {
  /** The stream sequence before the first message that it will read. */
  startsAfter = 0;
  /** How many messages there were to read at the start. */
  pendingAtStart = 0;
  /** The time of the start, by JetStream's clock. */
  openedNs: bigint | undefined;
  private readonly call: Call;
  private readonly stream: string;
  private name = '';
  private createSubject = '';
  private inbox: Inbox | undefined;
  private delivered = 0;
  private batchLimit = batchMax;
  private mayExist = false;

  constructor(call: Call, stream: string) {
    this.call = call;
    this.stream = stream;
  }

  /** `close` must be called even if this throws. Another call starts again, with a new consumer. */
  async open(filter: string | undefined, start: ReaderConfig): Promise<void> {
    try {
      await this.openOnce(filter, start);
    } catch (error) {
      if (!(error instanceof HttpError) || error.status !== 504) throw error;
      // A cluster may put the consumer on a server that has just died. It avoids that server the second time, because it then lags.
      this.mayExist = true;
      await this.openOnce(filter, start);
    }
  }

  private async openOnce(filter: string | undefined, start: ReaderConfig): Promise<void> {
    this.close();
    const { call, stream } = this;
    const name = `http-${call.client.connection.host.random.bytes(12).toString('hex')}`;
    const next = `${call.api}.CONSUMER.MSG.NEXT.${stream}.${name}`;
    // A refusal of the first pull would come after the response has begun.
    if (call.client.isDenied(next)) throw forbidden(next);
    this.name = name;
    this.delivered = 0;
    this.createSubject = `CONSUMER.CREATE.${stream}.${name}${filter === undefined ? '' : `.${filter}`}`;
    const info = await this.create({
      ...start,
      name,
      filter_subject: filter && utf8Of(filter),
      ack_policy: 'none',
      inactive_threshold: inactiveNs,
      mem_storage: true,
      num_replicas: 1,
    });
    this.mayExist = true;
    this.startsAfter = asCount(asObject(info['delivered'])['stream_seq']);
    this.pendingAtStart = asCount(info['num_pending']);
    this.batchLimit = asCount(asObject(info['config'])['max_batch'] ?? 0) || batchMax;
    this.openedNs = parseRfc3339(asText(info['ts'] ?? info['created']));
    this.inbox = call.openInbox();
  }

  private async create(config: JsonObject): Promise<JsonObject> {
    try {
      const request = { stream_name: utf8Of(this.stream), config };
      return await requestApi(this.call, this.createSubject, request);
    } catch (error) {
      const setting = error instanceof HttpError ? refusable.get(error.errCode) : undefined;
      if (setting === undefined || config[setting] === undefined) throw error;
      return this.create({ ...config, [setting]: undefined });
    }
  }

  /** Reads up to `wanted` messages, or those that come within a few seconds. */
  async read(
    onMessage: (message: Message, position: Position) => void,
    wanted = batchMax,
  ): Promise<void> {
    const { call, stream, name } = this;
    // A reader that never has to wait must not keep the event loop for itself.
    await workTurns(call.client.connection.host.flushQueue.scheduler).next();
    if (this.delivered > 0) await call.awaitRate(0);
    // A reload may have taken the permission away.
    if (!mayRequestApi(call, this.createSubject))
      throw forbidden(`${call.api}.${this.createSubject}`);
    const consumer = `${stream}.${name}`;
    const batch = Math.min(wanted, this.batchLimit);
    // A batch is written at once, and JSON can make six bytes of one. That must not look like a slow reader.
    const { maxPending } = call.client.connection.outbound;
    const bytesMax = Math.min(batchBytesMax, Math.ceil(maxPending / 8));
    const request = { consumer, batch, bytesMax, expiresMs: pullExpiresMs, isOwn: true };
    await pull(call, this.inbox!, request, (message) => {
      const position = positionOf(message);
      if (position === undefined) throw notJetStream();
      if (position.consumerSequence !== ++this.delivered)
        throw new HttpError(503, 'a message from the stream was lost in transit');
      onMessage(message, position);
    });
  }

  close(): void {
    const { client, api } = this.call;
    const { inbox, mayExist } = this;
    const subject = `${api}.CONSUMER.DELETE.${this.stream}.${this.name}`;
    inbox?.close();
    this.inbox = undefined;
    this.mayExist = false;
    if (!mayExist || client.closed || client.isDenied(subject)) return;
    client.publishToOwnConsumer(subject, inbox?.subject ?? '', Buffer.alloc(0));
  }
}

const forbidden = (subject: string): HttpError =>
  new HttpError(403, `Permissions Violation for Publish to "${utf8Of(subject)}"`);
