/**
 * Which members have the messages of a stream. Raft does not know: who got a snapshot confirms it at once, and then
 * fetches. So the leader asks them where their stores end.
 */

import type { PeerId } from '../../../raft/words.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import type { Stream } from '../../local/stream.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { Peers } from '../place/peer-sets.ts';
import { decodeStoreEnd, storeEndQuestion } from '../store-end.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'questions'>;

const responseMs = 1000;
/** Who has got no further for so long is not waited for. */
const stalledMs = 6000;

export class StreamCopies {
  private readonly cluster: ClusterView;
  private readonly stream: Stream;
  /** Where the own store ended when each was first asked, where its store ends, and since when. */
  private readonly reported = new Map<PeerId, { wanted: number; last: number; movedMs: number }>();
  /** Only a leader begins a backup, so a member that has none need not be asked again. */
  private readonly withBackup = new Set<PeerId>();
  private isAsking = false;

  constructor(cluster: ClusterView, stream: Stream) {
    this.cluster = cluster;
    this.stream = stream;
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  isComplete(peer: PeerId): boolean {
    const reported = this.reported.get(peer);
    if (reported === undefined) return peer === this.cluster.self;
    return reported.last >= reported.wanted && !this.stream.replica?.lagOf(peer);
  }

  isFetching(peer: PeerId): boolean {
    const reported = this.reported.get(peer);
    return (
      reported !== undefined && !this.isComplete(peer) && this.nowMs - reported.movedMs < stalledMs
    );
  }

  hasBackup(peer: PeerId): boolean {
    return this.withBackup.has(peer);
  }

  /** Asks those of the live members that have a backup or are not known to be complete, and forgets all others. */
  ask(members: Peers, onComplete: () => void): void {
    const { reported, stream } = this;
    for (const peer of reported.keys()) if (!members.includes(peer)) reported.delete(peer);
    const open = new Set(members.filter((peer) => !this.isComplete(peer) || this.hasBackup(peer)));
    for (const peer of open) {
      if (!reported.has(peer))
        reported.set(peer, {
          wanted: stream.store.state().lastSequence,
          last: -1,
          movedMs: this.nowMs,
        });
    }
    if (this.isAsking || open.size === 0) return;
    this.isAsking = true;
    const subject = wireSubject(`$JSC.SI.${stream.account.name}.${stream.name}`);
    const asked = this.cluster.questions.ask(subject, storeEndQuestion, responseMs, (payload) => {
      const peer = this.processResponse(payload);
      if (open.delete(peer) && this.isComplete(peer) && !this.hasBackup(peer)) onComplete();
      return open.size === 0;
    });
    void asked.then(() => {
      this.isAsking = false;
    });
  }

  /** Returns whose it is; empty: it cannot be read. */
  private processResponse(payload: Buffer): PeerId {
    const { peer, lastSequence: last, hasBackup } = decodeStoreEnd(payload);
    const reported = this.reported.get(peer);
    if (hasBackup && reported !== undefined) this.withBackup.add(peer);
    else this.withBackup.delete(peer);
    if (reported !== undefined && last > reported.last) {
      this.reported.set(peer, { ...reported, last, movedMs: this.nowMs });
    }
    return peer;
  }
}
