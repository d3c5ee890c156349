/**
 * How the state of a consumer gets from its leader to the server that takes a backup. The question `{"backup":true,"from":n}` is
 * answered with the consumer's info and a member `backup`. That has the unacknowledged messages from sequence n on, as many as fit
 * into one message between servers, and `next` if there are more.
 *
 * The first page says how far the consumer had come. A message that a later page lacks was finished in between.
 */
import { Buffer } from 'node:buffer';
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import type { BackedUpConsumer } from '../local/cluster-hooks.ts';
import { consumerStateOf } from './restored-consumer.ts';
import { consumerEntry } from './send-snapshot.ts';

const pageEntries = 10_000;

export function statePage(consumer: BackedUpConsumer, from: unknown): object {
  const state = consumer.encodeState();
  const first = countOf(from);
  const sequences = Float64Array.from([...state.pending.keys(), ...state.redelivered.keys()]);
  const next = sequences.filter((sequence) => sequence >= first).sort()[pageEntries];
  const onPage = <T>(entries: ReadonlyMap<number, T>): Map<number, T> =>
    new Map([...entries].filter(([at]) => at >= first && (next === undefined || at < next)));
  const page: ConsumerState = {
    ...state,
    pending: onPage(state.pending),
    redelivered: onPage(state.redelivered),
    ...(state.termTexts && { termTexts: onPage(state.termTexts) }),
  };
  const { name, config } = consumer;
  const entry = consumerEntry({ name, config, encodeState: () => page }, Number.MAX_SAFE_INTEGER);
  return { ...entry, next };
}

/**
 * Resolves with undefined if the leader does not respond. If it sends only the info, as nats-server does, the restored consumer
 * delivers again what is above its floor of acknowledgements.
 */
export async function collectState(
  ask: (question: Buffer) => Promise<Json | undefined>,
): Promise<ConsumerState | undefined> {
  let whole: ConsumerState | undefined;
  for (let from = 1; ;) {
    const info = await ask(Buffer.from(JSON.stringify({ backup: true, from })));
    if (info === undefined) return undefined;
    const { ack_floor, delivered, num_ack_pending } = info;
    const { state, next } = objectOf(info.backup);
    if (state === undefined)
      return consumerStateOf({ ack_floor, delivered: num_ack_pending ? ack_floor : delivered });
    const page = consumerStateOf(state);
    // The consumer was reset between two pages, so its messages are neither pending nor finished.
    if (whole !== undefined && page.deliveredStream < whole.deliveredStream)
      return consumerStateOf({ ack_floor, delivered: ack_floor });
    whole = whole === undefined ? page : withPage(whole, page);
    if (countOf(next) <= from || countOf(next) > whole.deliveredStream) return whole;
    from = countOf(next);
  }
}

function withPage(whole: ConsumerState, page: ConsumerState): ConsumerState {
  const joined = <T>(known?: ReadonlyMap<number, T>, more?: ReadonlyMap<number, T>) =>
    new Map([...(known ?? []), ...[...(more ?? [])].filter(([at]) => at <= whole.deliveredStream)]);
  const termTexts = joined(whole.termTexts, page.termTexts);
  return {
    ...whole,
    pending: joined(whole.pending, page.pending),
    redelivered: joined(whole.redelivered, page.redelivered),
    ...(termTexts.size > 0 && { termTexts }),
  };
}
