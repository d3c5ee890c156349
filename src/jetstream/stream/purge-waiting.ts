/**
 * A purge also covers the messages that wait for offloading. If the store has room for them, they are staged, and the store purges them
 * like any others. Otherwise those that the purge would remove are dropped from the queue, so that it costs no message of another subject.
 */
import type { PurgeRequest, StreamStore } from '../../store/stream-store.ts';
import { matchesSubject } from '../../subject/match.ts';
import type { DeferredMsg, DeferredMsgs } from './deferred-msgs.ts';
import { headerNames, headers } from './header-scan.ts';
import type { IngestBudget } from './ingest-budget.ts';

interface PurgeParts {
  readonly deferred: Pick<DeferredMsgs, 'length' | 'unanswered' | 'drop'>;
  readonly budget: Pick<IngestBudget, 'isPaced' | 'hasRoomForWaiting' | 'stageWaiting'>;
  readonly store: Pick<StreamStore, 'tailSequence'>;
  /** The subject of a message after the transform of the stream. */
  storedAs(subject: string): string;
}

export interface WaitingPurge {
  readonly dropped: number;
  /** What the store has to purge. */
  readonly rest: PurgeRequest;
}

/** A purge does not cover requests, because their publishers cannot know yet that they came before it. */
export function purgeWaiting(parts: PurgeParts, request: PurgeRequest): WaitingPurge {
  const { deferred, budget, store } = parts;
  const { filter, below, keep } = request;
  const untouched = { dropped: 0, rest: request };
  if (deferred.length === 0 || !budget.isPaced) return untouched;
  const published = deferred.unanswered().filter(({ internal }) => !internal);
  const reached = below > 0 ? Math.max(0, below - 1 - store.tailSequence) : published.length;
  const matches = published
    .slice(0, reached)
    .filter(({ subject }) => matchesSubject(filter || '>', parts.storedAs(subject)));
  if (matches.length === 0) return untouched;
  if (budget.hasRoomForWaiting) {
    budget.stageWaiting();
    return untouched;
  }
  const singles = matches.filter((msg) => !isOfBatch(msg));
  const kept = Math.min(keep, singles.length);
  const dropped = new Set(singles.slice(0, singles.length - kept));
  deferred.drop(dropped);
  return { dropped: dropped.size, rest: { ...request, keep: keep - kept } };
}

/** An atomic batch takes its place in the stream when it is committed, and would fail without one of its messages. */
function isOfBatch({ header }: DeferredMsg): boolean {
  return header?.includes(`\n${headerNames[headers.batchId]}:`) === true;
}
