/** A look into the stores of all members: they are equal. */

import type { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import type { Stream } from '../../../src/jetstream/local/stream.ts';
import { StoredMsg } from '../../../src/store/stored-msg.ts';
import { everything } from '../../../src/store/stream-store.ts';
import { raftGroupOf } from '../../replication/harness/replica-of.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { type Held, idOf } from './stream-history.ts';

export interface Copy {
  readonly node: SimJsNode;
  readonly stream: Stream;
}

export function streamsOf(node: SimJsNode): Stream[] {
  return [...(node.jetstream?.account('A')?.streams.values() ?? [])];
}

export function copiesOf({ nodes }: SimJsCluster, name: string): Copy[] {
  return nodes.flatMap((node) =>
    streamsOf(node)
      .filter((stream) => stream.name === name)
      .map((stream) => ({ node, stream })),
  );
}

/** `whole` has all that is stored of a message. Damage ends the list. */
export async function messagesOf({ store }: Stream): Promise<(Held & { whole: string })[]> {
  const messages = [];
  const msg = new StoredMsg();
  for (let from = 1; ;) {
    const found = store.readNext(from, everything, msg);
    if (
      found === 'cold' &&
      (await store.warmNext(from, everything).then(
        () => true,
        () => false,
      ))
    )
      continue;
    if (found !== 'ok') return messages;
    const { sequence, timeHi, timeLo } = msg;
    const subject = msg.subject();
    const payload = msg.payload().toString();
    const whole = [sequence, subject, timeHi, timeLo, msg.header(), payload].join(' ');
    messages.push({ sequence, subject, id: idOf(payload), whole });
    from = sequence + 1;
  }
}

function describeState({ store }: Stream): string {
  const { msgs, bytes, firstSequence, lastSequence, numSubjects } = store.state();
  return JSON.stringify({ msgs, bytes, firstSequence, lastSequence, numSubjects });
}

/** Members may pass over what is gone from the stream at different times, so its sequences are left out. */
function describeConsumer(consumer: Consumer): string {
  const { name, delivered, num_ack_pending } = consumer.info();
  return `${name} delivered ${delivered.consumer_seq}, pending ${num_ack_pending}`;
}

/** The first thing in which copies at rest differ. */
export async function differenceOf(copies: readonly Copy[]): Promise<string | undefined> {
  const described: string[][] = [];
  for (const { stream } of copies) {
    const consumers = [...stream.consumers.all].filter(({ name }) => /^C\d/.test(name));
    const messages = (await messagesOf(stream)).map(({ whole }) => whole);
    described.push([
      ...messages,
      describeState(stream),
      ...consumers.map(describeConsumer).sort(),
      'no more',
    ]);
  }
  const at =
    described[0]?.findIndex((line, i) => described.some((lines) => lines[i] !== line)) ?? -1;
  if (at < 0) return undefined;
  return copies
    .map(
      ({ node }, i) => `${node.name} has ${described[i]![at]?.slice(0, 120).replace(/\s+/g, ' ')}`,
    )
    .join('; ');
}

/** Under load, before limits take away what differs: members that have done the whole log have the same state. */
export function driftOf(cluster: SimJsCluster, name: string): string | undefined {
  const copies = copiesOf(cluster, name);
  const leader = copies.find(({ stream }) => stream.leads)?.stream;
  const lead = leader?.replica === undefined ? undefined : raftGroupOf(leader);
  if (lead === undefined) return undefined;
  const done = copies.filter(({ node, stream }) => {
    const { replica } = stream;
    if (replica === undefined || replica.error !== undefined || replica.lag) return false;
    const { name, applied, core, queue } = raftGroupOf(stream);
    const isLevel =
      name === lead.name && applied === lead.core.lastIndex && applied === core.lastIndex;
    return (
      isLevel && !queue.isWaiting && node.jetstream!.committer.pendingBytes === 0 && !node.isPaused
    );
  });
  if (new Set(done.map(({ stream }) => describeState(stream))).size <= 1) return undefined;
  const states = done.map(({ node, stream }) => `${node.name} has ${describeState(stream)}`);
  return `${name} at index ${lead.applied}: ${states.join('; ')}`;
}
