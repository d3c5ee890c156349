/**
 * Makes the report of this server, in short turns: for its own monitoring, and for other servers that ask. To those it goes
 * in parts, each small enough to be read in a moment.
 */
import { perOwner } from '../../base/per-owner.ts';
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { Stream } from '../../jetstream/local/stream.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { MonitorContext } from '../context.ts';
import { lastProgressMs, stalledAfterMs } from '../findings/progress.ts';
import { Backlogs } from './backlogs.ts';
import { type ConsumerFacts, hasOffloadProblem, type Report, type StreamFacts } from './facts.ts';
import { inTurns, itemsPerTurn } from './in-turns.ts';
import { consumerFacts, streamFacts } from './own-assets.ts';
import { serverFacts } from './own-server.ts';
import { unlessDiskHangs } from './unless-disk-hangs.ts';

/**
 * `findings`: only what they need. `leaders`: also since when each consumer is behind that this server leads. `all`: also the
 * lag of those that it follows.
 */
export type Depth = 'findings' | 'leaders' | 'all';

/** For reading the oldest messages of consumers that may have stalled. The others have their turn in the next report. */
const readingMsMax = 1000;
/** Others who ask meanwhile get no report. */
export const sendingMax = 16;

export class Reporter {
  private readonly context: MonitorContext;
  private readonly backlogs: Backlogs;
  private forOthers: Promise<Report> | undefined;
  private sending = 0;

  constructor(context: MonitorContext) {
    this.context = context;
    this.backlogs = new Backlogs(context);
  }

  async build(depth: Depth): Promise<Report> {
    const { context } = this;
    const report: Report = { server: await serverFacts(context), streams: [], consumers: [] };
    const quiet = new Map<Consumer, ConsumerFacts>();
    await workTurns(context.scheduler).next();
    await inTurns(context.scheduler, streamsOf(context), (stream) => {
      report.streams.push(streamFacts(stream));
    });
    await inTurns(context.scheduler, consumersOf(context), (consumer) => {
      const facts = this.factsOf(consumer, depth);
      report.consumers.push(facts);
      if (this.mayHaveStalled(facts)) quiet.set(consumer, facts);
    });
    await unlessDiskHangs(context, () => this.readOldest(quiet));
    return report;
  }

  /** Those who ask while one is made share it. */
  async send(reply: string): Promise<void> {
    if (this.sending >= sendingMax) return;
    this.sending++;
    try {
      this.forOthers ??= this.build('leaders').finally(() => (this.forOthers = undefined));
      for (const part of partsOf(await this.forOthers)) {
        this.context.systemLine?.()?.respond(reply, JSON.stringify(part));
        await workTurns(this.context.scheduler).next();
      }
    } finally {
      this.sending--;
    }
  }

  private factsOf(consumer: Consumer, depth: Depth): ConsumerFacts {
    const facts = consumerFacts(consumer);
    if (!consumer.isLeader && depth !== 'all') return facts;
    facts.lag = this.backlogs.lagOf(consumer);
    if (depth !== 'findings') facts.behindSinceMs = this.backlogs.sinceMsOf(consumer);
    return facts;
  }

  private mayHaveStalled(facts: ConsumerFacts): boolean {
    const { clock, startMs, options } = this.context;
    if (!facts.leads || facts.behindSinceMs !== undefined) return false;
    if (!facts.lag && facts.unacked === 0) return false;
    const isQuiet =
      clock.nowMs() - lastProgressMs(facts, startMs) >=
      (facts.stalledAfterMs || stalledAfterMs(options));
    return isQuiet || facts.redelivered > 0;
  }

  private async readOldest(consumers: Map<Consumer, ConsumerFacts>): Promise<void> {
    const { clock, scheduler } = this.context;
    const endMs = clock.monotonicMs() + readingMsMax;
    let count = 0;
    for (const [consumer, facts] of consumers) {
      if (clock.monotonicMs() > endMs) return;
      facts.behindSinceMs = await this.backlogs.sinceMsNow(consumer);
      if (++count % 64 === 0) await workTurns(scheduler).next();
    }
  }
}

export const reporterOf = perOwner((context: MonitorContext) => new Reporter(context));

function* streamsOf(context: MonitorContext): Generator<Stream> {
  for (const { streams } of context.jetstream?.()?.accounts.values() ?? []) yield* streams.values();
}

function* consumersOf(context: MonitorContext): Generator<Consumer> {
  for (const { consumers } of streamsOf(context)) yield* consumers.listed();
}

/** A follower has nothing to add to its leader's facts, unless something is wrong. */
const isWorthSending = (facts: StreamFacts | ConsumerFacts): boolean =>
  facts.leads ||
  facts.differs ||
  !facts.group?.leader ||
  ('isDamaged' in facts && (facts.isDamaged || facts.isUnverified || hasOffloadProblem(facts)));

/** Numbered, so that a gap is noticed. The last one has `facts`. */
function* partsOf({ server, streams, consumers }: Report): Generator<object> {
  let part = 0;
  for (const [name, all] of Object.entries<(StreamFacts | ConsumerFacts)[]>({
    streams,
    consumers,
  })) {
    const sent = all.filter(isWorthSending);
    for (let at = 0; at < sent.length; at += itemsPerTurn)
      yield { part: part++, [name]: sent.slice(at, at + itemsPerTurn) };
  }
  yield { part, facts: server };
}
