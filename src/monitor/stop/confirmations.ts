/**
 * Which members of a group confirm entries now, according to the /raftz of its leader. Every kind of server has that document.
 *
 * One look is not enough. A busy follower is always a little behind, and an idle one looks current for seconds after it was cut
 * off. So a member counts once it has responded since the check began, and has all that the leader had at the first look.
 */
import { parseDuration } from '../../base/duration.ts';
import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';

export class Confirmations {
  readonly account: string;
  /** The name of the Raft group. */
  readonly group: string;
  readonly members: readonly string[];
  /** The member that is believed to lead. It is empty if none is known. */
  leader: string;
  private term = 0;
  private targetIndex = 0;
  private readonly confirmed = new Set<string>();

  constructor(account: string, group: string, members: readonly string[], leader: string) {
    this.account = account;
    this.group = group;
    this.members = members;
    this.leader = leader;
  }

  /** Takes the /raftz of `peer`, which was requested `elapsedMs` after the check began. It is undefined if there was no response. */
  note(peer: string, raftz: Json | undefined, elapsedMs: number): void {
    const { state, term, pindex, peers } = objectOf(objectOf(raftz?.[this.account])[this.group]);
    if (state !== 'LEADER' || countOf(term) < this.term) {
      if (peer === this.leader) this.leader = '';
      return;
    }
    if (countOf(term) > this.term) {
      this.term = countOf(term);
      this.targetIndex = countOf(pindex);
      this.confirmed.clear();
    }
    this.leader = peer;
    for (const member of this.members) {
      const { last_replicated_index: index, last_seen } = objectOf(objectOf(peers)[member]);
      if (countOf(index) >= this.targetIndex && millisOf(last_seen) <= elapsedMs)
        this.confirmed.add(member);
    }
  }

  /** Returns undefined if the member leads, or confirms entries. */
  errorOf(member: string): string | undefined {
    if (this.leader === '' || this.term === 0) return 'it has no leader that responds';
    return member === this.leader || this.confirmed.has(member)
      ? undefined
      : 'it does not confirm the entries of its leader';
  }
}

function millisOf(duration: unknown): number {
  try {
    return Number(parseDuration(textOf(duration))) / 1e6;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
