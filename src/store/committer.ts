/**
 * Batch commit, the interface. Everything that streams and consumers have staged in one turn of the event loop is made
 * durable together and then applied. What arrives meanwhile forms the next batch.
 *
 * A participant that has something calls `enlist`; calling it again before it was collected changes nothing. At the
 * end of the turn, when no batch is under way, the committer forms a batch: it calls `collect` of every participant,
 * in the order of `enlist`, appends the result to the journal and syncs. Then it calls `onCommitted` of each
 * participant, in the same order and in one turn, and `announce` of each. After an error it calls `onFailed` instead,
 * and nothing of the batch counts. A batch without bytes (memory stores) commits at once. Since there is one batch at
 * a time, participants only need to know what was collected and what was staged since.
 *
 * The order of participants in a batch is the order in the journal. If something must not be durable before something
 * else, it is staged after it, or in a later batch.
 */
import type { Disk } from '../platform/disk.ts';

export interface CommitParticipant {
  /** Roughly how many bytes `collect` would add. Absent if they never pile up. */
  readonly waitingBytes?: number;
  /** Why its last batch failed, while it waits to try again. */
  readonly error?: Error | undefined;
  /** Its bytes do not depend on another participant's, so they need not wait for one that has failed (`enlistLater`). */
  readonly isIndependent?: boolean;
  /**
   * Hands over what is staged. The buffers must not change any more: they are written to the files after the batch
   * has ended. Reads through CommitFile see them at once, so the participant may let go of them then.
   */
  collect(batch: CommitBatch): void;
  /** The collected changes are durable (in interval mode: written). The participant must apply them now. */
  onCommitted(): void;
  /**
   * Called when all participants have applied the batch, to notify its waiters. If much was staged meanwhile, the next batch is
   * already under way, so that the disk works while clients get their responses.
   */
  announce?(): void;
  /** The collected changes are not durable and never will be. The participant must drop them. */
  onFailed(error: Error): void;
}

/** Takes the writes that one participant adds to a batch. Paths are relative to the store directory, with `/`. */
export interface CommitBatch {
  /** Bytes of a file at a position. The file is made when it is missing, its directory must exist. */
  write(file: CommitFile, position: number, bytes: Buffer): void;
  /** The file ends there. Nothing is written to it afterwards. */
  cut(file: CommitFile, end: number): void;
  /** The whole content of a small file, replaced by temporary file and rename. */
  replace(path: string, bytes: Buffer): void;
  /** A record for the owner of `key` alone: `Committer.takeNotes` gives it back after a crash. */
  note(key: string, bytes: Buffer): void;
  /** The notes of a key so far are void, if this batch is committed: it has their effect. */
  voidNotes(key: string): void;
}

/** A file that takes part in commits. Obtained from the committer, which owns the descriptor (few are open at a time). */
export interface CommitFile {
  readonly path: string;
  /** Set after a failed write or sync. The file is never written again, and its owner begins another one. */
  readonly sealed: boolean;
  /** The committer that holds bytes for this file which are in no batch yet (raft/deferred-committer.ts). Reads of these bytes wait. */
  deferredBy?:
    | { whenDurable(): Promise<void>; defersBefore(file: CommitFile, end: number): boolean }
    | undefined;
  /** It is likely to be removed or replaced soon: only a checkpoint writes what the journal has of it. Not in interval mode. */
  writeLazily?(): void;
  /** Whether all buffers that batches took for this range have been written, so that their memory can be reused. */
  isWritten(from: number, end: number): boolean;
  /** Writes what batches have committed to the file now, without a sync. Rejects with the error of the disk. */
  drain?(): Promise<void>;
  /** Reads bytes that are not cached. The read may be short only at the end of the file. */
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<number>;
  size(): Promise<number>;
  /** Announces that about this many bytes will soon be appended to a new file, so that slow preparations are done in advance. */
  expectAppends?(bytes: number): void;
}

export type Leave = (keep: (path: string) => void) => Promise<void>;

export interface Committer {
  /** A view of the disk that includes all committed writes, for reading files by name. If absent, the server's disk is used. */
  readonly disk?: Disk;
  readonly mode: 'always' | 'interval';
  /** The last server that used the store did not shut down cleanly: it left its journal behind. */
  readonly afterCrash: boolean;
  /**
   * The disk had no room for a new journal, so the last server's journal is continued, and a replay would still write its bytes to
   * the files. Otherwise the journal has no records for any file when it is opened.
   */
  readonly isResumed?: boolean;
  enlist(participant: CommitParticipant): void;
  /** Starts no batch. The participant is collected with the next one that writes something, or that somebody waits for. */
  enlistLater?(participant: CommitParticipant): void;
  file(path: string): CommitFile;
  /**
   * Ends a file's life in the journal: syncs it, then makes "earlier records of this path are void"
   * durable. To be awaited before the file is replaced, truncated or unlinked by its owner, who writes nothing to it
   * meanwhile. CommitFile and path may be used again afterwards, for the new file.
   */
  retire(path: string): Promise<void>;
  /**
   * Removes files, or directories with everything below them, without syncing them first. Notes whose keys are paths below them are
   * dropped too. `leave` makes the removal durable while nothing is written there. It unlinks, renames, or removes the definition,
   * so that a crash before it leaves everything as it was, and a crash after it leaves nothing that looks complete. It must wait
   * only for the disk, and may reject only if everything is still there; all then continues as before. If only some are still there, it
   * calls `keep` with their paths, and the same holds for these. A full disk never prevents a removal.
   */
  remove(paths: readonly string[], leave: Leave): Promise<void>;
  /** The entries of a directory changed, and it could not be synced: that is tried again with the next batches. */
  syncLater?(path: string): void;
  /**
   * Creates a directory and its ancestors. They are durable with the next batch, and so before anything that is committed below
   * them. If a directory of that name was removed, the journal has no records of it any more. Resolves with false if it already
   * exists.
   */
  makeDirectory(path: string): Promise<boolean>;
  /** Records of `note` since the last `dropNotes` of that key, in order; only before the server is ready. */
  takeNotes(key: string): readonly Buffer[];
  /** The notes of a key so far are void (their effect is in a file that is synced). */
  dropNotes(key: string): void;
  /** Resolves after the batch that now forms has ended; rejects as it failed. */
  settled(): Promise<void>;
  /** Only on a committer that lets participants apply early. Resolves when all that they have applied is durable. */
  whenDurable?(): Promise<void>;
  /** It lets them apply early now, because their changes are in a Raft log. */
  readonly isDeferring?: boolean;
  /** Bytes collected or waiting: for back-pressure. */
  readonly pendingBytes: number;
  /** If set, changes that need space should not be staged, because their batch would fail. Small changes that free space may be. */
  readonly refusal?: Error | undefined;
  /** The disk refuses writes (ENOSPC, EIO…): text for health and logs; undefined when all is well. */
  readonly error: string | undefined;
  /** The cause of `error` is that the disk or the quota has no room. */
  readonly isOutOfSpace?: boolean;
  /** Resolves when all that is staged would survive a power cut, even in interval mode. Rejects with the error of the disk. */
  syncAll?(): Promise<void>;
  /** What is committed so far includes an erased message. It begins to leave the journal's files within `wipeDelayMs`. */
  wipeSoon?(): void;
  /** Commits what is staged, checkpoints, empties the journal. */
  close(): Promise<void>;
}

/** Erasures are gathered for this long before their copies are removed, so that many cost no more than one. */
export const wipeDelayMs = 10_000;

/** Ends the key of a note that holds no data. A clean shutdown discards such a note if its owner was never opened. */
export const dispensableSuffix = '.hint';
