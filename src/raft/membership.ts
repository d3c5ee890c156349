/**
 * Who is a member. What an entry says of it holds from the moment when it is stored, committed or not, and no longer
 * when it is cut off again. So this keeps what held at each index, back to the last applied one.
 *
 * Quorums before and after a change overlap, because only one peer comes or goes at a time, and the next change waits
 * until the last one is committed.
 */
import type { AppendEntry } from './append-entry.ts';
import { type Entry, entryTypes } from './entry-list.ts';
import { decodePeer } from './messages.ts';
import { decodePeerState, type PeerState } from './peer-state.ts';
import { type PeerId, RaftFormatError } from './words.ts';

interface Members extends PeerState {
  /** Of the entry that says so. */
  readonly index: number;
  /** Who came or went with it; empty for a peer state, which repeats what holds. */
  readonly changed: PeerId;
}

/** What a change of membership leaves behind. The cluster size is then the number of peers. */
export function changedPeers(
  { peers, extension }: PeerState,
  type: number,
  peer: PeerId,
): PeerState {
  const others = peers.filter((one) => one !== peer);
  const next = type === entryTypes.addPeer ? [...others, peer] : others;
  return { size: next.length, peers: next, extension };
}

export class Membership {
  /** Oldest first; the last one holds. */
  private known: Members[];
  /** An operator has lowered the quorum; see rescue.ts. */
  rescue: { readonly quorum: number; readonly untilMs: number } | undefined;

  constructor(state: PeerState, index: number) {
    this.known = [{ ...state, index, changed: '' }];
  }

  get current(): PeerState {
    return this.known.at(-1)!;
  }

  get quorum(): number {
    return Math.min(this.majority, this.rescue?.quorum ?? Number.POSITIVE_INFINITY);
  }

  get majority(): number {
    return Math.floor(this.current.size / 2) + 1;
  }

  /** A new group that was not told all of its members yet. */
  get isGathering(): boolean {
    return this.current.peers.length < this.current.size;
  }

  has(peer: PeerId): boolean {
    return this.current.peers.includes(peer);
  }

  /** An entry was stored at `index`. */
  store(index: number, { entries }: AppendEntry): void {
    if (entries.areNormal) return;
    for (const entry of entries) {
      const next = this.afterEntry(entry);
      if (next !== undefined) this.known.push({ ...next, index });
    }
  }

  private afterEntry(entry: Entry): Omit<Members, 'index'> | undefined {
    const { type, data } = entry;
    try {
      if (type === entryTypes.peerState) return { ...decodePeerState(data), changed: '' };
      if (type !== entryTypes.addPeer && type !== entryTypes.removePeer) return undefined;
      const peer = decodePeer(data);
      return { ...changedPeers(this.current, type, peer), changed: peer };
    } catch (error) {
      // It is in everybody's log and changes nothing in nats-server either.
      if (error instanceof RaftFormatError) return undefined;
      throw error;
    }
  }

  /** The change that is stored behind `commit`, by who came or went. */
  changing(commit: number): PeerId {
    return this.known.findLast((one) => one.index > commit && one.changed !== '')?.changed ?? '';
  }

  /** Where `peer` was taken out for good, as far as this still knows; else 0. */
  removedAt(peer: PeerId): number {
    const last = this.known.findLast((one) => one.changed === peer);
    return last === undefined || last.peers.includes(peer) || this.has(peer) ? 0 : last.index;
  }

  /** What held at `index`, for a snapshot. */
  at(index: number): PeerState {
    return this.known.findLast((one) => one.index <= index) ?? this.known[0]!;
  }

  /** As if they had never been members, so that no truncation brings them back. */
  evict(gone: readonly PeerId[]): void {
    this.known.forEach((one, at) => {
      const peers = one.peers.filter((peer) => !gone.includes(peer));
      const changed = gone.includes(one.changed) ? '' : one.changed;
      if (peers.length > 0) this.known[at] = { ...one, peers, size: peers.length, changed };
    });
  }

  /** Of a group that knows nothing but its own member yet. */
  expect(size: number): void {
    this.restart({ ...this.current, size }, 0);
  }

  truncate(index: number): void {
    while (this.known.length > 1 && this.known.at(-1)!.index > index) this.known.pop();
  }

  /** Nobody asks any more what held before `index`. */
  forgetBefore(index: number): void {
    let first = this.known.length - 1;
    while (first > 0 && this.known[first]!.index > index) first--;
    if (first > 0) this.known = this.known.slice(first);
  }

  restart(state: PeerState, index: number): void {
    this.known.splice(0, this.known.length, { ...state, index, changed: '' });
  }
}
