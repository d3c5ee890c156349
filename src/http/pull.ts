/** One pull from a consumer. */
import { holdLimits } from '../cluster/holds/hold.ts';
import type { Call } from './call.ts';
import { HttpError, noResponders } from './http-error.ts';
import type { Inbox } from './inbox.ts';
import { jsonBytes } from './jetstream-api.ts';
import { fieldOf, type Message } from './message.ts';

export interface Pull {
  /** `stream.consumer` */
  readonly consumer: string;
  readonly batch: number;
  /** 0: no limit. */
  readonly bytesMax: number;
  readonly expiresMs: number;
  /** It ends as soon as the consumer has nothing more. */
  readonly noWait?: boolean;
  /** It adds to earlier messages, so it takes no message that exceeds `bytesMax`. */
  readonly isTopUp?: boolean;
  /** Further fields of the request, for priority groups. */
  readonly priority?: object;
  /** The server has created the consumer for this request, so the user needs no permission to pull from it. */
  readonly isOwn?: boolean;
  /** How long earlier pulls have waited for a message that is being loaded. */
  readonly waitedMs?: number;
}

/** How much later than a pull's expiry JetStream's notice of it may arrive. The pull itself may have waited for a new leader. */
const graceMs = holdLimits.ms + 1000;
const loadingMsMax = 30_000;

/** Calls `onMessage` for each message as it arrives. Resolves when the batch is complete or has expired. */
export async function pull(
  call: Call,
  inbox: Inbox,
  request: Pull,
  onMessage: (message: Message) => void,
): Promise<void> {
  const { consumer, batch, bytesMax, expiresMs } = request;
  const { clock } = call.client.connection.host;
  const limits = { batch, max_bytes: bytesMax, expires: expiresMs * 1e6, no_wait: request.noWait };
  const body = jsonBytes({ ...limits, ...request.priority });
  const subject = `${call.api}.CONSUMER.MSG.NEXT.${consumer}`;
  if (request.isOwn === true) call.client.publishToOwnConsumer(subject, inbox.subject, body);
  else call.client.publishMessage(subject, inbox.subject, body);
  const deadlineMs = clock.monotonicMs() + expiresMs + graceMs;
  for (let count = 0; count < batch;) {
    const message = await inbox.next(deadlineMs - clock.monotonicMs());
    // No notice comes when the messages have used up `bytesMax` exactly.
    if (message === undefined && count > 0) return;
    if (message === undefined) throw new HttpError(504, 'the consumer did not respond in time');
    if (message.status === 0 || message.reply !== '') {
      count++;
      onMessage(message);
    } else if (!isLeftOver(message)) {
      const other = afterStatus(message, request, count);
      return other === undefined ? undefined : pull(call, inbox, other, onMessage);
    }
  }
}

/** A heartbeat, or the notice that follows the last message of an earlier batch. */
const isLeftOver = ({ status, description }: Message): boolean =>
  status === 100 || description === 'Batch Completed';

/** Returns a pull to try instead, or undefined if this one is simply over. Throws if it has failed. */
function afterStatus(message: Message, request: Pull, count: number): Pull | undefined {
  const { status, description } = message;
  const unread =
    request.isOwn === true && count === 0 ? fieldOf(message, 'Tnatsd-Unread') : undefined;
  if (unread !== undefined) {
    const waitedMs = (request.waitedMs ?? 0) + request.expiresMs;
    if (unread === 'loading' && waitedMs < loadingMsMax) return { ...request, waitedMs };
    throw new HttpError(503, 'the next message of the stream cannot be read now');
  }
  if (status === 404 || status === 408) return undefined;
  if (description === 'Message Size Exceeds MaxBytes') {
    if (count > 0 || request.isTopUp === true) return undefined;
    if (request.bytesMax > 0) return { ...request, batch: 1, bytesMax: 0 };
  }
  const allowed = Number(/^Exceeded MaxRequestMaxBytes of (\d+)/.exec(description)?.[1]);
  if (allowed < request.bytesMax) return { ...request, bytesMax: allowed };
  if (status === 503) throw noResponders();
  if (status === 400 || status === 403) throw new HttpError(status, description);
  const mayPass = description === 'Leadership Change' || description === 'Server Shutdown';
  throw new HttpError(mayPass ? 503 : 409, description);
}
