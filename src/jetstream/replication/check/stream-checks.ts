/** The replicas of a stream compare their totals with every check, and a range of their messages. */
import type { Clock } from '../../../platform/clock.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { Check } from './check-entry.ts';
import { GroupChecks, type GroupChecksParts } from './group-checks.ts';
import { digestMessages, hasMoreMessages } from './message-digest.ts';
import { StreamPlan } from './stream-plan.ts';
import type { Verdict } from './verdict.ts';

export interface CheckedStream {
  readonly label: string;
  readonly clock: Clock;
  /** The local one; another after a repair. */
  store(): StreamStore;
  /** The store is what the log has made of it so far: it lacks nothing, and is not ahead. */
  isComparable(): boolean;
  onOutvoted(): void;
  onLacking(): void;
}

export class StreamChecks extends GroupChecks {
  readonly label: string;
  readonly remedy = 'Choose the replica with the correct data with "tnatsd repair"';
  readonly hasMore = hasMoreMessages;
  protected readonly plan: StreamPlan;
  private readonly stream: CheckedStream;

  constructor(parts: GroupChecksParts, stream: CheckedStream) {
    super(parts);
    this.label = stream.label;
    this.stream = stream;
    this.plan = new StreamPlan({
      clock: stream.clock,
      pace: parts.exchange.pace,
      store: () => stream.store(),
      applied: () => parts.group.applied,
    });
  }

  async digest({ first, last }: Check): Promise<string | undefined> {
    const { stream } = this;
    // Waiting for a long change would hold up the log.
    if (stream.store().isLagging) return undefined;
    await stream.store().settled();
    const made = stream.isComparable()
      ? await digestMessages(stream.store(), first, last)
      : undefined;
    if (made !== undefined) this.parts.exchange.pace.spend(0, made.messages, made.bytes);
    // Reading may have come upon damage.
    return stream.isComparable() ? made?.digest : undefined;
  }

  onCheck(check: Check, index: number): void {
    this.plan.onCheck(check, index, this.parts.group.leads);
  }

  onWanted(): void {
    this.plan.onWanted();
    this.wake();
  }

  override onVerdict(verdict: Verdict, check: Check, isSure: boolean): void {
    super.onVerdict(verdict, check, isSure);
    if (verdict === 'outvoted' && isSure) this.stream.onOutvoted();
    if (verdict === 'lacks' && isSure) this.stream.onLacking();
  }
}
