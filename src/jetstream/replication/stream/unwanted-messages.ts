/**
 * A leader of tnatsd proposes a skip for a message of an interest stream that no consumer wants. nats-server proposes the
 * message, and each member drops it by the consumers that it knows at that moment: one that has not heard of a new
 * consumer yet loses its messages. So under such a leader a follower stores them all, and removes the unwanted ones when
 * it has heard the meta leader since, and with that of every consumer that there was.
 *
 * When a tnatsd takes over, each member finishes that for what it has by then; the leader does it through the log.
 */

import type { Timer } from '../../../platform/clock.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { Stream } from '../../local/stream.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { ReplicaParts } from '../replica.ts';
import type { ReplicatedStore } from './replicated-store.ts';

const everyMs = 1000;
/** Of a round. */
const messagesMax = 20_000;
const everything = ['>'];

export interface UnwantedHost {
  readonly stream: Stream;
  readonly store: Pick<ReplicatedStore, 'local'>;
  readonly committer: DeferredCommitter;
  readonly group: RaftGroup;
  readonly parts: Pick<ReplicaParts, 'isMixed' | 'hasFeature'> & {
    /** The assignments here are at least as new as they were at that time of the monotonic clock. */
    readonly hasAssignmentsOf: (ms: number) => boolean;
    readonly isForeign: (peer: string) => boolean;
  };
}

export const hasOnlyTnatsd = ({ group, parts }: UnwantedHost): boolean =>
  group.core.members.peers.every((peer) => parts.hasFeature(peer, 'ordered_config'));

export class UnwantedMessages {
  private readonly host: UnwantedHost;
  private readonly timer: Timer;
  private readonly looked = new StoredMsg();
  private next = 1;
  /** The end of the stream at that time. */
  private mark = { sequence: 0, ms: 0 };
  /** The last sequence that may be from a nats-server. Undefined: not known yet. */
  private end: number | undefined;
  private wasMixed = false;

  /** `onNeedless` is called when all members are known to be tnatsd, and nothing is left to remove. */
  constructor(host: UnwantedHost, onNeedless: () => void) {
    this.host = host;
    this.timer = host.stream.host.timers.every(everyMs, () => this.round(onNeedless));
  }

  close(): void {
    this.timer.clear();
  }

  /** The store may have messages that another replica has removed. */
  get hasWork(): boolean {
    return this.wasMixed && (this.end === undefined || this.next <= this.end);
  }

  private round(onNeedless: () => void): void {
    const { stream, store, group, committer, parts } = this.host;
    this.wasMixed ||= parts.isMixed();
    if (parts.isForeign(group.core.leader)) this.end = undefined;
    if (!this.hasWork) {
      if (hasOnlyTnatsd(this.host)) onNeedless();
      return;
    }
    if (group.queue.isWaiting || !group.isCurrent) return;
    const { lastSequence } = store.local.state();
    if (!parts.isForeign(group.core.leader)) this.end ??= lastSequence;
    if (this.next <= this.mark.sequence) {
      if (!parts.hasAssignmentsOf(this.mark.ms)) return;
      this.removeMarked();
      committer.commitNow();
    }
    if (this.next > this.mark.sequence)
      this.mark = { sequence: this.end ?? lastSequence, ms: stream.host.clock.monotonicMs() };
  }

  private removeMarked(): void {
    const { looked, mark } = this;
    const { local } = this.host.store;
    const { consumers, leads } = this.host.stream;
    if (consumers.retention.sweeps.keepsUnwanted()) return;
    for (let left = messagesMax; left > 0 && this.next <= mark.sequence; left--) {
      const found = local.readNext(this.next, everything, looked);
      if (found === 'cold') return void local.warmNext(this.next, everything).catch(() => {});
      if (found !== 'ok' || looked.sequence > mark.sequence) {
        this.next = mark.sequence + 1;
        return;
      }
      if (!consumers.anyNeeds(looked)) {
        if (leads) {
          consumers.retention.sweeps.ask('unwanted');
          return;
        }
        local.stageRemove(looked.sequence, 'ack');
      }
      this.next = looked.sequence + 1;
    }
  }
}
