/** One request to `$JSC.SYNC`, and its answers until they end or nothing comes any more. */
import type { InternalClient } from '../../../deliver/internal-client.ts';
import { Waits } from '../../../platform/waits.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { Stream } from '../../local/stream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { RaftGroups } from '../driver/raft-groups.ts';
import { isPack, unpack } from './op-pack.ts';
import { leaderlessSubject, type SyncRequest, syncSilenceMs } from './sync-request.ts';

export interface SyncHost {
  readonly stream: Stream;
  readonly committer: DeferredCommitter;
  readonly group: RaftGroup;
  readonly parts: {
    readonly groups: RaftGroups;
    readonly system: InternalClient;
    readonly syncSubject: string;
  };
}

export interface SyncRange {
  readonly first: number;
  readonly last: number;
  /** The sender must have applied it. */
  readonly index: number;
}

export class SyncRounds {
  isCancelled = false;
  private readonly host: SyncHost;
  private readonly wakeup: Waits;

  constructor(host: SyncHost) {
    this.host = host;
    this.wakeup = new Waits(host.stream.host.timers);
  }

  /** On the way back it wants whole messages. */
  get takesStubs(): boolean {
    return this.host.stream.offload?.direction === 'bucket';
  }

  cancel(): void {
    this.isCancelled = true;
    this.wakeup.wake();
  }

  /** One at a time. `take` gets each op, the correction and the empty end, and returns false to end the round. */
  async ask(request: SyncRange, take: (bytes: Buffer) => boolean): Promise<void> {
    const { system, syncSubject } = this.host.parts;
    if (this.isCancelled) return;
    const reply = `$JSC.R.${this.host.stream.account.ids.next()}`;
    let heard = -1;
    let count = 0;
    const sub = system.subscribe(reply, (_subject, confirm, _header, bytes) => {
      if (sub.closed || this.isCancelled) return;
      count++;
      if (isPack(bytes) ? unpack(bytes, take) : take(bytes)) this.confirm(confirm);
      else {
        system.unsubscribe(sub);
        this.wakeup.wake();
      }
    });
    const body = Buffer.from(JSON.stringify(this.requestOf(request)));
    const subjects = [syncSubject, leaderlessSubject(syncSubject)];
    const hasInterest = subjects.filter((to) => system.publish(to, body, { reply }) > 0).length > 0;
    while (hasInterest && heard < count && !sub.closed && !this.isCancelled) {
      heard = count;
      await this.wakeup.untilWoken(syncSilenceMs);
    }
    system.unsubscribe(sub);
  }

  private requestOf({ first, last, index }: SyncRange): SyncRequest {
    const { group, parts, stream } = this.host;
    return {
      peer: parts.groups.self,
      first_seq: first,
      last_seq: last,
      delete_ranges: true,
      min_applied: index,
      min_term: group.core.describe(index).term,
      packs: true,
      stubs_of: this.takesStubs ? stream.offload?.id : undefined,
    };
  }

  /** The leader sends no faster than the disk takes it. */
  private confirm(subject: string): void {
    if (subject === '') return;
    const { committer, parts } = this.host;
    const send = (): void => void parts.system.publish(subject, emptyPayload);
    if (committer.hasBackPressure) committer.whenDurable().then(send, () => {});
    else send();
  }
}
