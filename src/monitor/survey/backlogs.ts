/**
 * How far consumers are behind, and since when. The time of the oldest waiting message, and on a follower the number of
 * them, may have to be read from disk. So an answer tells what was found last, and asks for a new look if the consumer
 * has moved. Looks are made one at a time, with rests in between.
 */
import { millisOf } from '../../base/nanos.ts';
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { Timer } from '../../platform/clock.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { headsOf } from '../../store/stream-store.ts';
import type { MonitorContext } from '../context.ts';

/** After a look it rests so many times as long. */
const restFactor = 9;
const restMsMax = 2000;
/** What was found before, about a consumer that has moved since, is not told. */
const staleMs = 20_000;
/** So long after the last question, the looks that are still wanted are dropped. */
const unwantedMs = 30_000;

interface Look {
  /** Where consumer and stream stood. */
  readonly position: string;
  readonly lag: number | undefined;
  readonly sinceMs: number | undefined;
  validAtMs: number;
}

export class Backlogs {
  private readonly context: MonitorContext;
  private readonly looks = new WeakMap<Consumer, Look>();
  /** Each at most once, in their order. */
  private readonly wanted = new Set<Consumer>();
  private timer: Timer | undefined;
  private askedMs = 0;

  constructor(context: MonitorContext) {
    this.context = context;
  }

  lagOf(consumer: Consumer): number | undefined {
    const { msgs, lastSequence } = consumer.stream.store.state();
    const most = Math.min(msgs, lastSequence - nextOf(consumer) + 1);
    const { unsent } = consumer.state.pending;
    if (most <= 0) return unsent;
    const lag = consumer.isLeader
      ? Math.min(most, consumer.count.reported)
      : this.lookOf(consumer)?.lag;
    return lag === undefined ? undefined : lag + unsent;
  }

  sinceMsOf(consumer: Consumer): number | undefined {
    const waits = consumer.state.pending.count > 0 || this.lagOf(consumer) !== 0;
    return waits ? this.lookOf(consumer)?.sinceMs : undefined;
  }

  /** The same without waiting for its turn. */
  async sinceMsNow(consumer: Consumer): Promise<number | undefined> {
    if (this.looks.get(consumer)?.position !== positionOf(consumer)) await this.look(consumer);
    return this.looks.get(consumer)?.sinceMs;
  }

  private lookOf(consumer: Consumer): Look | undefined {
    const found = this.looks.get(consumer);
    const nowMs = this.context.clock.monotonicMs();
    this.askedMs = nowMs;
    if (found?.position === positionOf(consumer)) found.validAtMs = nowMs;
    else this.wanted.add(consumer);
    this.lookAfter(0);
    return found && nowMs - found.validAtMs < staleMs ? found : undefined;
  }

  private lookAfter(delayMs: number): void {
    if (this.wanted.size === 0) return;
    this.timer ??= this.context.timers.after(delayMs, () => void this.lookAtNext());
  }

  private async lookAtNext(): Promise<void> {
    const { clock } = this.context;
    const consumer = this.wanted.values().next().value!;
    const startMs = clock.monotonicMs();
    await this.look(consumer);
    this.wanted.delete(consumer);
    if (startMs - this.askedMs > unwantedMs) this.wanted.clear();
    this.timer = undefined;
    this.lookAfter(Math.min(restMsMax, (clock.monotonicMs() - startMs) * restFactor));
  }

  private async look(consumer: Consumer): Promise<void> {
    const { clock, logger } = this.context;
    const validAtMs = clock.monotonicMs();
    try {
      if (!consumer.closed) this.looks.set(consumer, { ...(await lookAt(consumer)), validAtMs });
    } catch (error) {
      // The stream was deleted meanwhile, or is damaged, which the store reports itself.
      logger.debug(
        `Monitoring: cannot read the backlog of '${consumer.name}': ${(error as Error).message}`,
      );
    }
  }
}

const nextOf = ({ state }: Consumer): number =>
  Math.max(state.nextSequence, state.deliveredStream + 1);

/** No message before this one waits for the consumer. */
function oldestOf(consumer: Consumer): number {
  const { pending } = consumer.state;
  for (let slot = 0; slot < pending.slots; slot++) {
    if (pending.isLive(slot)) return pending.sequence(slot);
  }
  return nextOf(consumer);
}

function positionOf(consumer: Consumer): string {
  const { firstSequence, lastSequence, numDeleted } = consumer.stream.store.state();
  const counted = consumer.isLeader
    ? [consumer.count.reported + consumer.state.pending.count > 0]
    : [nextOf(consumer), lastSequence];
  return [
    oldestOf(consumer),
    firstSequence,
    numDeleted,
    ...counted,
    ...consumer.settings.filters,
  ].join(' ');
}

async function lookAt(consumer: Consumer): Promise<Omit<Look, 'validAtMs'>> {
  const { stream, settings, config, isLeader } = consumer;
  const position = positionOf(consumer);
  const lastOnly = config.deliver_policy === 'last_per_subject';
  let lag: number | undefined;
  if (!isLeader) {
    await stream.store.numPending(nextOf(consumer), settings.filters, lastOnly, ({ total }) => {
      lag = total;
    });
  }
  return { position, lag, sinceMs: await oldestTimeOf(consumer) };
}

async function oldestTimeOf(consumer: Consumer): Promise<number | undefined> {
  const { store } = consumer.stream;
  const { filters } = consumer.settings;
  const [from, msg] = [oldestOf(consumer), new StoredMsg()];
  const read = () => (consumer.closed ? 'none' : headsOf(store).readNext(from, filters, msg));
  if (read() === 'cold') await headsOf(store).warmNext(from, filters);
  return read() === 'ok' ? millisOf(msg.timeHi, msg.timeLo) : undefined;
}
