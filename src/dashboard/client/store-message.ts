/** Publishes to a stream, and is sure of it. */
import type { Msg, MsgHdrs } from '@nats-io/nats-core';
import type { StreamInfo } from './jetstream-api.ts';
import { checkedSubject } from './message.ts';
import { connected, timeoutMs } from './session.ts';
import { matchesSubject } from './subject-match.ts';

interface Acknowledgement {
  stream?: unknown;
  seq?: unknown;
  duplicate?: unknown;
  error?: { description?: unknown };
}

/** It stores what is published there, and says so. */
export function acknowledges({ config }: StreamInfo, subject: string): boolean {
  return !config.no_ack && (config.subjects ?? []).some((own) => matchesSubject(own, subject));
}

/** Resolves when this stream has acknowledged. Other subscribers of the subject may reply too, and sooner. */
export async function storeMessage(
  stream: string,
  subject: string,
  data: Uint8Array,
  options: { headers?: MsgHdrs },
): Promise<{ seq: number; isDuplicate: boolean }> {
  const waiting = { ...options, strategy: 'timer', maxWait: timeoutMs, noMux: true } as const;
  const replies = await connected().requestMany(checkedSubject(subject), data, waiting);
  for await (const reply of replies) {
    const { stream: named, seq, duplicate, error } = acknowledgementOf(reply);
    if (named !== stream) continue;
    if (error) throw new Error(`${stream} refused the message: ${error.description}`);
    if (typeof seq === 'number' && seq > 0) return { seq, isDuplicate: duplicate === true };
  }
  throw new Error(`${stream} did not acknowledge the message`);
}

function acknowledgementOf(reply: Msg): Acknowledgement {
  try {
    return reply.json<Acknowledgement | null>() ?? {};
  } catch {
    return {};
  }
}
