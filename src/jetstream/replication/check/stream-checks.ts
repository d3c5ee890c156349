/** The replicas of a stream compare their totals with every check, and a range of their messages. */
import type { StreamStore } from '../../../store/stream-store.ts';
import type { Fault } from '../../context/replica-state.ts';
import type { Stream } from '../../local/stream.ts';
import type { ReplicaParts } from '../replica.ts';
import type { Check } from './check-entry.ts';
import { GroupChecks, type GroupChecksParts } from './group-checks.ts';
import { digestMessages, hasMoreMessages } from './message-digest.ts';
import { StreamPlan } from './stream-plan.ts';
import type { Verdict } from './verdict.ts';

export interface CheckedStream {
  readonly stream: Pick<Stream, 'label' | 'host'>;
  readonly group: GroupChecksParts['group'];
  readonly parts: Pick<ReplicaParts, 'checks' | 'hasFeature'>;
  /** After a repair, `local` is another store. */
  readonly store: { readonly local: StreamStore };
  readonly isComparable: boolean;
  readonly fault: { raise(fault: Fault): void };
}

export class StreamChecks extends GroupChecks {
  readonly label: string;
  readonly remedy = 'Choose the replica with the correct data with "tnatsd repair"';
  readonly hasMore = hasMoreMessages;
  protected readonly plan: StreamPlan;
  private readonly replica: CheckedStream;

  constructor(replica: CheckedStream) {
    const { stream, group, store, parts } = replica;
    const { clock, timers, logger } = stream.host;
    super({ group, timers, logger, exchange: parts.checks, hasFeature: parts.hasFeature });
    this.label = `stream ${stream.label}`;
    this.replica = replica;
    this.plan = new StreamPlan({
      clock,
      pace: parts.checks.pace,
      store: () => store.local,
      applied: () => group.applied,
    });
  }

  async digest({ first, last }: Check): Promise<string | undefined> {
    const { replica } = this;
    const { store } = replica;
    // Waiting for a long change would hold up the log.
    if (store.local.isLagging) return undefined;
    await store.local.settled();
    const made = replica.isComparable ? await digestMessages(store.local, first, last) : undefined;
    if (made !== undefined) this.parts.exchange.pace.spend(0, made.messages, made.bytes);
    // Reading may have come upon damage.
    return replica.isComparable ? made?.digest : undefined;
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
    if (verdict === 'outvoted' && isSure) this.replica.fault.raise('outvoted');
    if (verdict === 'lacks' && isSure) this.replica.fault.raise('lacking');
  }
}
