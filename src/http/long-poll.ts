/**
 * Pulls as a worker needs it: it waits for the first message, adds those that are ready, and returns. Waiting for a full batch would
 * let `ack_wait` of the first message run out before the worker has seen it.
 */
import type { Call } from './call.ts';
import type { Inbox } from './inbox.ts';
import { fieldOf, type Message, utf8Of } from './message.ts';
import { type Pull, pull } from './pull.ts';

const pullBytesMax = 8 * 1024 * 1024;
/** A pull that does not wait has this expiry all the same, because JetStream keeps it while `max_ack_pending` is reached. */
const briefMs = 100;

export async function longPoll(
  call: Call,
  inbox: Inbox,
  onMessage: (message: Message) => void,
): Promise<void> {
  const { stream, consumer, batch = '1' } = call.args;
  const { clock } = call.client.connection.host;
  const deadlineMs = clock.monotonicMs() + call.timeoutMs;
  const priority = priorityOf(call);
  // The inbox drops what goes beyond max_pending.
  let bytesLeft = Math.min(pullBytesMax, call.client.connection.outbound.maxPending);
  let count = 0;
  const pullFor = (wanted: number, expiresMs: number, more: Partial<Pull> = {}): Promise<void> => {
    const request = { consumer: `${stream}.${consumer}`, batch: wanted, expiresMs, priority };
    return pull(call, inbox, { ...request, bytesMax: bytesLeft, ...more }, (message) => {
      count++;
      bytesLeft -= message.payload.length;
      priority.id = fieldOf(message, 'Nats-Pin-Id') ?? priority.id;
      onMessage(message);
    });
  };
  const ready = (): Promise<void> =>
    pullFor(+batch - count, Math.min(briefMs, call.timeoutMs), {
      noWait: true,
      isTopUp: count > 0,
    });

  if (+batch === 1) return pullFor(1, call.timeoutMs);
  await ready();
  const leftMs = Math.floor(deadlineMs - clock.monotonicMs());
  if (count > 0 || leftMs <= 0) return;
  await pullFor(1, leftMs);
  if (count > 0 && bytesLeft > 0) await ready();
}

/** The fields of a pull request for a consumer with priority groups. */
function priorityOf({ args }: Call) {
  const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text));
  return {
    group: args.group && utf8Of(args.group),
    id: args.pinId,
    priority: numberOf(args.priority),
    min_pending: numberOf(args.minPending),
    min_ack_pending: numberOf(args.minAckPending),
  };
}
