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
  /** Bytes that `collect` would hand over, about; missing: nobody waits for them in large numbers. */
  readonly waitingBytes?: number;
  /** Why its last batch failed, while it waits to try again. */
  readonly error?: Error | undefined;
  /** Its bytes do not follow from those of anybody else, so they need not wait for one that has failed (`enlistLater`). */
  readonly isIndependent?: boolean;
  /**
   * Hands over what is staged. The buffers must not change any more: they are written to the files after the batch
   * has ended. Reads through CommitFile see them at once, so the participant may let go of them then.
   */
  collect(batch: CommitBatch): void;
  /** What was collected is durable (interval mode: written). Apply it. */
  onCommitted(): void;
  /**
   * Everybody has applied the batch: tell those who wait for it. When much was staged meanwhile the next batch is
   * under way already, so that the disk works while clients are answered.
   */
  announce?(): void;
  /** What was collected is not durable and never will be: the caller drops it. */
  onFailed(error: Error): void;
}

/** What one participant adds to a batch. Paths are relative to the store directory, with `/`. */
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
  /** A failed write or sync: never written again. The owner begins another file. */
  readonly sealed: boolean;
  /** Has bytes for it that no batch was given yet (raft/deferred-committer.ts): reads wait for them. */
  deferredBy?: { whenDurable(): Promise<void> } | undefined;
  /** It is likely to be removed or replaced soon: only a checkpoint writes what the journal has of it. Not in interval mode. */
  writeLazily?(): void;
  /** No buffer that a batch took for these bytes is still to be written: it may be used for something else. */
  isWritten(from: number, end: number): boolean;
  /** Cold reads; may be short only at the end of the file. */
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<number>;
  size(): Promise<number>;
  /** It is new, and about so much will be appended soon: what that would have to wait for is done before. */
  expectAppends?(bytes: number): void;
}

export interface Committer {
  /** The disk with all that is committed, for reading by name what batches wrote; missing: the one that the server has. */
  readonly disk?: Disk;
  readonly mode: 'always' | 'interval';
  /** The last server that used the store did not stop in order: its journal was there. */
  readonly afterCrash: boolean;
  /**
   * The disk had no room for a new journal, and that of the last server goes on: a replay would still write its bytes to
   * the files. Otherwise the journal has nothing for any file when it is opened.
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
   * Files, or directories with everything below, go; nothing of them is synced before. Notes whose keys are paths
   * below are dropped too. `leave` makes it durable while nothing is written there: it unlinks, renames, or takes the
   * definition away, so that a crash before leaves everything as it was, and a later one nothing that anybody would take for whole.
   * It waits for nothing but the disk, and rejects only when everything is still there; then all goes on as before. A full disk
   * keeps nobody from removing something.
   */
  remove(paths: readonly string[], leave: () => Promise<void>): Promise<void>;
  /** The entries of a directory changed, and it could not be synced: that is tried again with the next batches. */
  syncLater?(path: string): void;
  /**
   * Makes a directory, and those around it; durable with the next batch, and so before anything that is committed below it.
   * Where one was removed the journal has nothing of that any more. False: it is there already.
   */
  makeDirectory(path: string): Promise<boolean>;
  /** Records of `note` since the last `dropNotes` of that key, in order; only before the server is ready. */
  takeNotes(key: string): readonly Buffer[];
  /** The notes of a key so far are void (their effect is in a file that is synced). */
  dropNotes(key: string): void;
  /** Resolves after the batch that now forms has ended; rejects as it failed. */
  settled(): Promise<void>;
  /** Of a committer that lets participants apply early: resolves when all that they have applied is durable. */
  whenDurable?(): Promise<void>;
  /** Bytes collected or waiting: for back-pressure. */
  readonly pendingBytes: number;
  /** Why nothing that takes room should be staged: its batch would fail. What is small, and makes room, may be. */
  readonly refusal?: Error | undefined;
  /** The disk refuses writes (ENOSPC, EIO…): text for health and logs; undefined when all is well. */
  readonly error: string | undefined;
  /** Commits what is staged, checkpoints, empties the journal. */
  close(): Promise<void>;
}

/** Ends the key of a note that holds no data. A clean shutdown discards such a note if its owner was never opened. */
export const dispensableSuffix = '.hint';
