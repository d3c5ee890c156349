/**
 * The mirrors and sources that do not get all messages of a stream on this server. Only the origin can tell: to the copy,
 * a gap looks like deleted messages, and being ahead looks like an origin without new messages.
 */
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { Stream } from '../../jetstream/local/stream.ts';
import { type CopierFacts, listedMax } from './facts.ts';

export function copiersOf(stream: Stream): CopierFacts[] {
  const copiers: CopierFacts[] = [];
  if (!stream.leads) return copiers;
  const { lastSequence } = stream.store.state();
  for (const consumer of stream.consumers.all) {
    const { config, marks } = consumer;
    if (!config.direct && !config.sourcing) continue;
    const startSequence = Number(config.opt_start_seq ?? 0n);
    if (marks.aheadMs > 0 && startSequence > lastSequence + 1) marks.aheadMs = consumer.nowMs;
    // Such a consumer is reset whenever its copy asks for it, and only the total outlives a reset.
    const count = marks.totals.missed;
    if (marks.aheadMs === 0 && count === 0) continue;
    const missed = count > 0 ? { count, lastMs: marks.missed.lastMs } : undefined;
    copiers.push({ ...namesOf(consumer), startSequence, aheadMs: marks.aheadMs, missed });
    if (copiers.length === listedMax) break;
  }
  return copiers;
}

/** An old nats-server does not say for which stream it asks. */
function namesOf({ config: { metadata } }: Consumer): Pick<CopierFacts, 'account' | 'stream'> {
  const told = (what: string): string =>
    metadata?.get(`_nats.mirror.${what}`) ?? metadata?.get(`_nats.src.${what}`) ?? '';
  return { account: told('acc'), stream: told('stream') };
}
