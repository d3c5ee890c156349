/**
 * Pure functions that derive the verdict on one member from the reports of one check.
 *
 * A replica with more messages than another has either kept what the other has lost, or has got back what was deleted. The
 * numbers cannot tell which, so witnesses decide. A witness is a member that has made its data from its own log. Two
 * witnesses that agree have not lost the same messages by chance, so more messages elsewhere do not overrule them. Members
 * that may have copied a loss from each other count for nothing against a replica with more messages.
 */
import type { PeerId } from '../../../raft/words.ts';

export type Verdict =
  /** All members that have responded have the same digest, and they are a majority. */
  | 'equal'
  /** It has what a majority has, or it overrules all that differ from it. */
  | 'outvotes'
  /** A majority has a different digest. */
  | 'outvoted'
  /** Another member has more messages, and overrules this one. */
  | 'lacks'
  /** All members have responded, and no digest has a majority. */
  | 'disputed'
  /** There is a difference, which a member that is silent could settle. */
  | 'undecided'
  /** Too few have answered, or this member has not. */
  | 'unknown';

export interface Testimony {
  readonly digest: string;
  /** See `CopySources.peers`. It is also undefined if the member's version does not report it. */
  readonly copiedFrom: readonly PeerId[] | undefined;
}

export interface Comparison {
  readonly members: readonly PeerId[];
  /** Members that were silent, or could not make a digest, are not in it. */
  readonly testimonies: ReadonlyMap<PeerId, Testimony>;
  /** False for a server that takes part in no check, such as a nats-server. */
  mayTestify(peer: PeerId): boolean;
  /** Whether one digest shows more messages than another. */
  hasMore(digest: string, than: string): boolean;
}

const witnessesNeeded = 2;

export function verdictOf(self: PeerId, comparison: Comparison): Verdict {
  const { members, testimonies } = comparison;
  const own = members.includes(self) ? testimonies.get(self)?.digest : undefined;
  if (own === undefined) return 'unknown';
  const all = testimoniesOf(comparison).map(({ digest }) => digest);
  const others = all.filter((digest) => digest !== own);
  if (others.length === 0) return isMajority(own, comparison) ? 'equal' : 'unknown';
  if (others.some((other) => overrules(other, own, comparison))) return 'lacks';
  const rivals = others.filter((other) => !overrules(own, other, comparison));
  if (rivals.length === 0 || prevails(own, comparison)) return 'outvotes';
  if (rivals.some((other) => prevails(other, comparison))) return 'outvoted';
  return all.length === members.length ? 'disputed' : 'undecided';
}

const testimoniesOf = ({ members, testimonies }: Comparison): Testimony[] =>
  members.flatMap((peer) => testimonies.get(peer) ?? []);

const holdersOf = (digest: string, comparison: Comparison): Testimony[] =>
  testimoniesOf(comparison).filter((one) => one.digest === digest);

const isMajority = (digest: string, comparison: Comparison): boolean =>
  holdersOf(digest, comparison).length > comparison.members.length / 2;

/** A copy is a witness too if all its sources have more messages, because a loss cannot have come from them. */
function countWitnesses(digest: string, comparison: Comparison): number {
  const hasMore = (source: PeerId): boolean => {
    const theirs = comparison.testimonies.get(source);
    return theirs !== undefined && comparison.hasMore(theirs.digest, digest);
  };
  return holdersOf(digest, comparison).filter(({ copiedFrom }) => copiedFrom?.every(hasMore))
    .length;
}

/** More messages win if a majority has them, or if the fewer cannot get their witnesses even from silent members. */
function overrules(more: string, fewer: string, comparison: Comparison): boolean {
  if (!comparison.hasMore(more, fewer)) return false;
  if (isMajority(more, comparison)) return true;
  const { members, testimonies } = comparison;
  const awaited = members.filter((peer) => !testimonies.has(peer) && comparison.mayTestify(peer));
  return countWitnesses(fewer, comparison) + awaited.length < witnessesNeeded;
}

/** A majority needs witnesses only if somebody has more messages. */
function prevails(digest: string, comparison: Comparison): boolean {
  if (!isMajority(digest, comparison)) return false;
  return !isExceeded(digest, comparison) || countWitnesses(digest, comparison) >= witnessesNeeded;
}

/** Whether any member has more messages than this digest shows. */
const isExceeded = (digest: string, comparison: Comparison): boolean =>
  testimoniesOf(comparison).some((one) => comparison.hasMore(one.digest, digest));

export const showsDifference = (verdict: Verdict): boolean =>
  verdict !== 'equal' && verdict !== 'unknown';

export const hasMajority = (verdict: Verdict): boolean =>
  verdict === 'equal' || verdict === 'outvotes' || verdict === 'outvoted';
