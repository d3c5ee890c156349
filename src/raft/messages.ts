/**
 * The short messages of Raft between servers, as nats-server 2.15.2 sends them; append-entry.ts has the long one.
 *
 * | Subject, for group g | Message | Answered on |
 * | --- | --- | --- |
 * | `$NRG.V.g` | vote request | the reply subject: vote |
 * | `$NRG.AE.g` | append entry, live | the reply subject: answer |
 * | `$NRG.CR.…` | append entry, for a member that catches up | `$NRG.CP.…`: answer |
 * | `$NRG.P.g` | data of a normal entry, forwarded to the leader | – |
 * | `$NRG.RP.g` | the id of a peer that is to be removed | – |
 */
import {
  checkLength,
  type PeerId,
  peerIdBytes,
  readCount,
  readPeer,
  writeCount,
  writePeer,
} from './words.ts';

export interface VoteRequest {
  readonly kind: 'voteRequest';
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly candidate: PeerId;
}

const voteRequestBytes = 32;

export function encodeVoteRequest(request: VoteRequest): Buffer {
  const to = Buffer.allocUnsafe(voteRequestBytes);
  writeCount(to, 0, request.term);
  writeCount(to, 8, request.lastTerm);
  writeCount(to, 16, request.lastIndex);
  writePeer(to, 24, request.candidate);
  return to;
}

export function decodeVoteRequest(from: Buffer): VoteRequest {
  checkLength(from, voteRequestBytes, 'a vote request');
  return {
    kind: 'voteRequest',
    term: readCount(from, 0, 'the term'),
    lastTerm: readCount(from, 8, 'the last term'),
    lastIndex: readCount(from, 16, 'the last index'),
    candidate: readPeer(from, 24),
  };
}

export interface VoteResponse {
  readonly kind: 'voteResponse';
  readonly term: number;
  readonly voter: PeerId;
  readonly granted: boolean;
  /** The voter's log is empty, or it cannot vouch for it: the vote counts only in a unanimous election. */
  readonly empty: boolean;
  /** It answers a pre-vote (pre-vote.ts). Only a member that has asked for one is sent this flag. */
  readonly isPreVote?: true;
  /** The voter refuses, but is no member and cannot be elected itself. It does not prevent a unanimous election. */
  readonly abstains?: true;
}

const voteResponseBytes = 17;
const voteFlags = { granted: 1, empty: 2, preVote: 4, abstains: 8 } as const;

export function encodeVoteResponse(vote: VoteResponse): Buffer {
  const to = Buffer.allocUnsafe(voteResponseBytes);
  writeCount(to, 0, vote.term);
  writePeer(to, 8, vote.voter);
  to[16] =
    (vote.granted ? voteFlags.granted : 0) |
    (vote.empty ? voteFlags.empty : 0) |
    (vote.isPreVote ? voteFlags.preVote : 0) |
    (vote.abstains ? voteFlags.abstains : 0);
  return to;
}

export function decodeVoteResponse(from: Buffer): VoteResponse {
  checkLength(from, voteResponseBytes, 'a vote');
  const flags = from[16]!;
  return {
    kind: 'voteResponse',
    term: readCount(from, 0, 'the term'),
    voter: readPeer(from, 8),
    granted: (flags & voteFlags.granted) !== 0,
    empty: (flags & voteFlags.empty) !== 0,
    ...((flags & voteFlags.preVote) !== 0 && { isPreVote: true }),
    ...((flags & voteFlags.abstains) !== 0 && { abstains: true }),
  };
}

/**
 * The response to an append entry. On success it names the last entry of the member's log. On failure it has the
 * member's term if that is newer, or else its last entry, with a reply subject on which it wants to be caught up.
 */
export interface AppendEntryResponse {
  readonly kind: 'appendEntryResponse';
  readonly term: number;
  readonly index: number;
  readonly peer: PeerId;
  readonly success: boolean;
  /** The log is written, but not synced (early-commit.ts). Only a leader that has asked for that is sent this flag. */
  readonly isEarly?: true;
  /** It is only a receipt (receipts.ts). This flag too is sent only to a leader that has asked for it. */
  readonly isReceipt?: true;
}

const appendEntryResponseBytes = 25;
const outcomes = { failure: 0, success: 1, early: 2, receipt: 3 } as const;

export function encodeAppendEntryResponse(response: AppendEntryResponse): Buffer {
  const to = Buffer.allocUnsafe(appendEntryResponseBytes);
  writeCount(to, 0, response.term);
  writeCount(to, 8, response.index);
  writePeer(to, 16, response.peer);
  to[24] = outcomeOf(response);
  return to;
}

function outcomeOf({ success, isEarly, isReceipt }: AppendEntryResponse): number {
  if (!success) return outcomes.failure;
  if (isReceipt) return outcomes.receipt;
  return isEarly ? outcomes.early : outcomes.success;
}

export function decodeAppendEntryResponse(from: Buffer): AppendEntryResponse {
  checkLength(from, appendEntryResponseBytes, 'the answer to an append entry');
  const response = {
    kind: 'appendEntryResponse',
    term: readCount(from, 0, 'the term'),
    index: readCount(from, 8, 'the index'),
    peer: readPeer(from, 16),
    success: from[24] === outcomes.success,
  } as const;
  if (from[24] === outcomes.receipt) return { ...response, success: true, isReceipt: true };
  return from[24] === outcomes.early ? { ...response, success: true, isEarly: true } : response;
}

/** A nats-server that has paused applying asks its leader for a snapshot beyond `index`, so that it can shorten its log. */
export interface SnapshotRequest {
  readonly kind: 'snapshotRequest';
  readonly term: number;
  readonly index: number;
}

/** It is a response to an append entry without the last byte. */
export const snapshotRequestBytes = appendEntryResponseBytes - 1;

export function decodeSnapshotRequest(from: Buffer): SnapshotRequest {
  checkLength(from, snapshotRequestBytes, 'a request for a snapshot');
  return {
    kind: 'snapshotRequest',
    term: readCount(from, 0, 'the term'),
    index: readCount(from, 8, 'the index'),
  };
}

/** For entries about a peer, and to ask the leader to remove one. */
export function encodePeer(peer: PeerId): Buffer {
  const to = Buffer.allocUnsafe(peerIdBytes);
  writePeer(to, 0, peer);
  return to;
}

export function decodePeer(from: Buffer): PeerId {
  checkLength(from, peerIdBytes, "a peer's id");
  return readPeer(from, 0);
}
