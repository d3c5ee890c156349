/** The waits for a consumer, and what they say about it when they fail. */
import { electionMs } from './deadline.ts';
import { type Asset, findLeader, type Leader, untilLeader } from './leaders.ts';
import type { Rig } from './rig.ts';
import { Settler } from './settle.ts';

export async function untilDrained(
  rig: Rig,
  asset: Asset,
  call: string,
  timeout: unknown,
): Promise<void> {
  const settler = new Settler(rig, call, timeout);
  const deadline = rig.deadline(call, timeout, electionMs);
  for (;;) {
    const usualMs = rig.missing === undefined ? undefined : electionMs;
    await untilLeader(rig, asset, rig.deadline(call, timeout, usualMs), workOf);
    // A message may be on its way to the stream, or to the replica that leads the consumer.
    await settler.recover();
    const leader = findLeader(rig, asset);
    if (typeof leader !== 'string' && workOf(leader) === undefined) return;
    deadline.check('new messages keep arriving');
  }
}

export async function untilPulling(
  rig: Rig,
  asset: Asset,
  call: string,
  timeout: unknown,
): Promise<void> {
  const usualMs = rig.missing === undefined ? undefined : electionMs;
  await untilLeader(rig, asset, rig.deadline(call, timeout, usualMs), (leader) => {
    const { config, leader: serving } = leader.consumer!;
    if (config.deliver_subject)
      throw new Error(
        `${call} needs a pull consumer. For this one, use subscribed('${config.deliver_subject}')`,
      );
    if (serving?.pull?.hasWaiting()) return undefined;
    return `no pull request is waiting; ${workOf(leader) ?? 'the worker has not started, or has stopped'}`;
  });
}

export function whyNoAcks(rig: Rig, asset: Asset): string {
  let leader: Leader | string;
  try {
    leader = findLeader(rig, asset);
  } catch (error) {
    // A loss may concern the streams of several accounts.
    return (error as Error).message;
  }
  if (typeof leader === 'string') return leader;
  if (leader.consumer!.config.ack_policy === 'none') return 'the consumer has ack_policy none';
  return (
    workOf(leader) ??
    'the consumer has no message to acknowledge. Start the loss before you publish'
  );
}

function workOf({ consumer }: Leader): string | undefined {
  const { num_pending, num_ack_pending, num_waiting, push_bound } = consumer!.info();
  if (num_pending + num_ack_pending === 0) return undefined;
  const { isPaused, settings } = consumer!;
  const isFull = settings.maxAckPending > 0 && num_ack_pending >= settings.maxAckPending;
  return [
    `messages not delivered yet: ${num_pending}; delivered and not acknowledged: ${num_ack_pending}`,
    num_waiting === 0 && !push_bound && 'No client is waiting for messages',
    isPaused && 'The consumer is paused',
    isFull && 'It has reached max_ack_pending',
    num_ack_pending > 0 && 'For a redelivery, advance the clock',
  ]
    .filter(Boolean)
    .join('. ');
}
