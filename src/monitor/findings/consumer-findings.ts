/**
 * Why a consumer makes no progress, from the facts of its leader. It has stalled when a message has waited for
 * `stalled_after`, and nothing was acknowledged or newly delivered meanwhile. Of several causes the one is named that has to
 * be fixed first.
 */
import { restorePausesUntil } from '../../jetstream/recovery/recovery-protocol.ts';
import type { ConsumerFacts } from '../survey/facts.ts';
import { type Finding, type FindingKind, finding } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { isRedelivering, lastProgressMs } from './progress.ts';
import { assetText, counted, digits, spanText } from './wording.ts';

export interface ConsumerCase {
  readonly facts: ConsumerFacts;
  /** Both times are by the clock of its leader. */
  readonly nowMs: number;
  readonly startMs: number;
  /** When the last message of its stream was stored; 0 if that is unknown. */
  readonly lastStoredMs: number;
  readonly stalledAfterMs: number;
  readonly lasting: Lasting;
}

type Diagnosis = [kind: FindingKind, cause: string, remedy: string];

/** A message that was delivered this often is a finding, even while others get through. */
const deliveriesMax = 5;
/** A lag must have grown for this many `stalled_after` periods, and by this many messages. */
const growthMin = { rises: 5, messages: 100 } as const;

/** Without dead letters, `max_deliver` drops a message, and nobody is told which. */
const keepFailed =
  'To keep what is given up, first create a stream for _DLQ.>, and set the metadata tnatsd.dead_letter to "all".';

export function consumerFinding(one: ConsumerCase): Finding | undefined {
  const { account, stream, name: consumer, lag, unacked, deadLetters } = one.facts;
  if (!lag && unacked === 0 && deadLetters === undefined) return undefined;
  const diagnosis =
    deadLettersWait(one) ?? (hasStalled(one) ? whyStalled(one) : (heldUp(one) ?? fallsBehind(one)));
  if (diagnosis === undefined) return undefined;
  const [kind, cause, remedy] = diagnosis;
  const place = { account, stream, consumer };
  return finding(kind, place, `The ${assetText(place)} ${cause}.`, remedy);
}

const keyOf = ({ facts }: ConsumerCase, what: string): string =>
  `${what} ${facts.account} ${facts.stream} ${facts.name}`;

const quietMsOf = ({ facts, nowMs, startMs }: ConsumerCase): number =>
  nowMs - lastProgressMs(facts, startMs);

function hasStalled(one: ConsumerCase): boolean {
  return quietMsOf(one) >= one.stalledAfterMs && hasWaited(one);
}

/** Where the time of the oldest message is not known, it is no younger than the last one, or than our first look at it. */
function hasWaited(one: ConsumerCase): boolean {
  const { facts, nowMs, lastStoredMs, stalledAfterMs, lasting } = one;
  if (facts.behindSinceMs !== undefined) return nowMs - facts.behindSinceMs >= stalledAfterMs;
  const wasSeen = lasting.hasLasted(keyOf(one, `waits behind ${facts.ackFloor}`), stalledAfterMs);
  return wasSeen || (lastStoredMs > 0 && nowMs - lastStoredMs >= stalledAfterMs);
}

function whyStalled(one: ConsumerCase): Diagnosis | undefined {
  const { facts } = one;
  const { lag = 0, unacked, maxAckPending, blocking } = facts;
  if (facts.pausedUntilMs > 0) return paused(one);
  const isUnattended =
    facts.waiting === 0 && one.nowMs - facts.lastDeliveredMs >= one.stalledAfterMs;
  if (lag > 0 && maxAckPending > 0 && unacked >= maxAckPending) {
    // A worker that has stopped leaves its messages unacknowledged, and only a worker can get them again.
    const absence = isUnattended ? notPulled(one) : undefined;
    return absence?.[0] === 'consumer_not_pulled' ? absence : ackPending(one);
  }
  if (isUnattended) return notPulled(one);
  if (blocking !== undefined) return keyBlocks(blocking);
  if (isRedelivering(facts)) return redelivers(facts);
  return lag > 0 && unacked === 0 ? stalled(one) : undefined;
}

/** Finds a message that keeps failing while others get through. */
function heldUp(one: ConsumerCase): Diagnosis | undefined {
  const { blocking, oldest } = one.facts;
  const isFailing = oldest !== undefined && oldest.deliveries >= deliveriesMax && hasWaited(one);
  if (blocking !== undefined) {
    // The time is unknown if the message was not sent.
    const hasLasted =
      blocking.sinceMs > 0
        ? one.nowMs - blocking.sinceMs >= one.stalledAfterMs
        : one.lasting.hasLasted(keyOf(one, `blocked by ${blocking.sequence}`), one.stalledAfterMs);
    const isOldest = blocking.sequence === oldest?.sequence;
    // In a long backlog a line may be one whose turn has not come.
    const isSent = isOldest || blocking.sinceMs > 0;
    if ((isSent && hasLasted) || (isOldest && isFailing)) return keyBlocks(blocking);
  }
  return isFailing ? redelivers(one.facts) : undefined;
}

function fallsBehind({ facts, nowMs, stalledAfterMs }: ConsumerCase): Diagnosis | undefined {
  const { growth, lag = 0, stream } = facts;
  if (growth === undefined || stream.startsWith('$MQTT_')) return undefined;
  const { rises, sinceMs, fromLag } = growth;
  if (rises < growthMin.rises || lag - fromLag < growthMin.messages) return undefined;
  if (nowMs - sinceMs < growthMin.rises * stalledAfterMs) return undefined;
  return [
    'consumer_falls_behind',
    `is slower than its publishers: its lag has grown from ${digits(fromLag)} to ${counted(lag, 'message')} in ${spanText(nowMs - sinceMs)}`,
    'Make its client faster, add workers, or raise max_ack_pending.',
  ];
}

function oldestText({ oldest, ackFloor }: ConsumerFacts): string {
  if (oldest === undefined) return `the first message after ${digits(ackFloor)}`;
  return `message ${digits(oldest.sequence)}, delivered ${counted(oldest.deliveries, 'time')}`;
}

function deadLettersWait(one: ConsumerCase): Diagnosis | undefined {
  if (one.facts.deadLetters === undefined) return undefined;
  const { waiting, sequence, error } = one.facts.deadLetters;
  if (error === '' && !one.lasting.hasSettled(keyOf(one, `letter ${sequence}`))) return undefined;
  return [
    'dead_letters_waiting',
    `cannot store ${counted(waiting, 'dead letter')}, starting with message ${digits(sequence)}: ${error || 'the dead-letter stream does not respond'}`,
    'Create the dead-letter stream, or free up space in it.',
  ];
}

function paused({ facts, nowMs }: ConsumerCase): Diagnosis {
  const waiting = `with ${counted((facts.lag ?? 0) + facts.unacked, 'message')} waiting`;
  if (facts.pausedUntilMs === Date.parse(restorePausesUntil))
    return [
      'consumer_paused',
      `was paused by a restore that has not finished, ${waiting}`,
      'If the restore is no longer running, repeat it. It resumes the consumer when all streams are back.',
    ];
  return [
    'consumer_paused',
    `is paused for another ${spanText(facts.pausedUntilMs - nowMs)}, ${waiting}`,
    'Resume the consumer, or set its metadata tnatsd.stalled_after to "never" if the pause is intended.',
  ];
}

function ackPending(one: ConsumerCase): Diagnosis {
  const { facts } = one;
  return [
    'consumer_ack_pending',
    `has been at its max_ack_pending of ${digits(facts.maxAckPending)} for ${spanText(quietMsOf(one))}; the oldest of its unacknowledged messages is ${oldestText(facts)}`,
    facts.waiting === 0
      ? 'No client is waiting for messages. Start its client if it has stopped, or make it acknowledge or terminate these messages.'
      : `Make its client acknowledge or terminate these messages, or set max_deliver. ${keepFailed}`,
  ];
}

function notPulled(one: ConsumerCase): Diagnosis | undefined {
  const { lag = 0, unacked, isPush, isDurable, stream, ackWaitMs, pulledAgoMs } = one.facts;
  // Its client may still be at work.
  if (unacked > 0 && one.nowMs - one.facts.lastDeliveredMs < ackWaitMs) return undefined;
  // A pull that is refused never waits. A message that was put off by a nak is not due yet.
  if (pulledAgoMs !== undefined && pulledAgoMs < one.stalledAfterMs)
    return lag > 0 ? stalled(one) : undefined;
  // An ephemeral consumer ends by itself, and an MQTT device may sleep.
  if (!isDurable || stream.startsWith('$MQTT_')) return undefined;
  const nobody = isPush ? 'no client is subscribed to its deliver subject' : 'no client is pulling';
  return [
    'consumer_not_pulled',
    `has ${counted(lag + unacked, 'message')} waiting, and ${nobody}`,
    'Start its client and check its permissions, or delete the consumer if nobody needs these messages.',
  ];
}

function keyBlocks({ sequence, held, isFull }: NonNullable<ConsumerFacts['blocking']>): Diagnosis {
  const others = isFull ? ', and no other key makes progress' : '';
  return [
    'consumer_key_blocks',
    `has ${counted(held, 'message')} waiting for message ${digits(sequence)}, which has the same key and is not acknowledged${others}`,
    `Make its client acknowledge or terminate that message, or set max_deliver. ${keepFailed}`,
  ];
}

function redelivers(facts: ConsumerFacts): Diagnosis {
  return [
    'consumer_redelivers',
    `delivers ${counted(Math.min(facts.unacked, facts.redelivered), 'message')} repeatedly; the oldest is ${oldestText(facts)}`,
    `Fix the client that fails on that message, increase ack_wait, or set max_deliver. ${keepFailed}`,
  ];
}

function stalled(one: ConsumerCase): Diagnosis {
  const { lag = 0, unacked, isPush } = one.facts;
  return [
    'consumer_stalled',
    `has delivered none of ${counted(lag + unacked, 'message')} for ${spanText(quietMsOf(one))}, although a client is waiting`,
    isPush
      ? 'Check that the client responds to flow control. Also check the rate limit and replay policy of the consumer.'
      : 'Check the priority group, batch and max_bytes of the pull requests, and the replay policy of the consumer.',
  ];
}
