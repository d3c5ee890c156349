/**
 * Opens the committer of a store directory. First, the journal that a crash has left is written to the files
 * (replay.ts), and the files are synced. Then a batch in a new segment says that earlier batches do not count any more,
 * and the old segments are deleted. Files that another server has changed since the crash are left alone (journal-review.ts).
 *
 * A full disk has no room for that. Then the journal continues where it ended, and the files are written when there is
 * room.
 *
 * The journal is in `.tnatsd` below the store directory. nats-server takes that for an account without streams and
 * leaves it alone.
 */

import type { Clock, Random, Scheduler, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { namesIn, removeIfThere } from '../../platform/files/read-if-there.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { type Logger, silentLogger } from '../../platform/logger.ts';
import type { Committer } from '../committer.ts';
import { BatchCommitter } from './batch-committer.ts';
import type { CheckpointRules } from './checkpoint.ts';
import { FileAccess } from './file-access.ts';
import { Journal, type JournalParts } from './journal.ts';
import { journalIdBytes, noBytes } from './journal-format.ts';
import { scanWitnessedJournal } from './journal-loss.ts';
import { reviewJournal } from './journal-review.ts';
import type { FoundSegment, JournalScan } from './journal-scan.ts';
import { JournalWitness, readWitness, removeWitness } from './journal-witness.ts';
import { largeAppendBytes } from './large-appends.ts';
import { OpenFiles } from './open-files.ts';
import { noteEntries, type Replayed, replay } from './replay.ts';
import { segmentBytesFor } from './segments.ts';
import { Tripwire } from './tripwire.ts';
import { isOutOfSpace } from './write-all.ts';

export const journalDirectoryName = '.tnatsd';
const directoryPermissions = 0o700;
const checkpointDelayMs = 5000;
/** A checkpoint comes when so many segments are full. */
const segmentsMax = 4;

export interface CommitterParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random?: Random | undefined;
  /** The store directory, absolute. */
  readonly directory: string;
  readonly mode: 'always' | 'interval';
  readonly syncIntervalMs: number;
  readonly logger?: Logger | undefined;
  /** What the disk has free, if known: a small one gets a small journal. */
  readonly availableBytes?: number | undefined;
  /** The loss of the journal's end is to be noticed (journal-witness.ts). Only where every batch is synced. */
  readonly hasWitness?: boolean | undefined;
  /** Batches that were durable are lost. Called after the replay, and again at the next start until it has resolved. */
  readonly onLoss?: (() => Promise<void>) | undefined;
  /** For tests. */
  readonly segmentBytes?: number | undefined;
  readonly checkpoint?: CheckpointRules | undefined;
  readonly openFilesMax?: number | undefined;
  readonly largeAppendBytes?: number | undefined;
}

/** Rejects when the journal cannot be read, its files not be written, or a new segment not be made. */
export async function openCommitter(parts: CommitterParts): Promise<Committer> {
  const { disk, directory, logger = silentLogger } = parts;
  const { segmentBytes = segmentBytesFor(parts.availableBytes) } = parts;
  const journalDirectory = `${directory}/${journalDirectoryName}`;
  await makeDirectory(disk, journalDirectory, directoryPermissions);
  const access = new FileAccess(disk, directory, new OpenFiles(disk, parts.openFilesMax));
  const scan = await scanWitnessedJournal(disk, directory, journalDirectory);
  await removeVoid(disk, journalDirectory, scan);
  const tripwire = new Tripwire(disk, directory);
  const reviewed = await reviewJournal(
    { disk, logger, directory, journalDirectory, tripwire },
    scan,
  );
  const replayed = await replay(access, reviewed.batches);
  // Owners may put other files in their places before they have told us of any.
  await access.open.closeAll();
  report(logger, scan, replayed);
  if (hasLostBatches(scan, replayed) || reviewed.hasConflicts) await parts.onLoss?.();
  const newNotes = await tripwire.set(scan.nextSequence, replayed.notes);
  const { journal, isResumed } = await openJournal(
    parts,
    scan,
    { ...replayed, notes: newNotes },
    {
      access,
      timers: parts.timers,
      logger,
      directory: journalDirectory,
      segmentBytes,
      nextSequence: scan.nextSequence,
      base: scan.batches[0]?.sequence ?? scan.nextSequence,
      nextSegment: scan.nextSegment,
    },
  );
  if (isResumed && reviewed.batches !== scan.batches) {
    // New batches would stand behind entries that must never be replayed.
    await journal.end(false);
    throw new Error(
      'another server has opened the store since tnatsd crashed, and the disk has no room for a new journal',
    );
  }
  const notes = isResumed ? replayed.notes : newNotes;
  if (!isResumed) await tripwire.clear(notes);
  if (parts.hasWitness) await journal.testifyTo(await JournalWitness.open(disk, directory));
  else if ((await readWitness(disk, directory)) !== undefined) await removeWitness(disk, directory);
  if (access.losesEntries) {
    logger.warn(
      'JetStream store: this file system cannot sync directories; after a power failure, new files may be lost, including acknowledged messages',
    );
  }
  const { mode, syncIntervalMs, clock, timers, scheduler } = parts;
  return new BatchCommitter({
    mode,
    access,
    journal,
    clock,
    timers,
    scheduler,
    logger,
    notes,
    async onJournalRemoved() {
      // A segment that could not be deleted still names the tripwire.
      const left = await namesIn(disk, journalDirectory).catch(() => undefined);
      if (left?.every((name) => !name.endsWith('.journal'))) await tripwire.clear();
    },
    refused: replayed.refused,
    largeAppendBytes: parts.largeAppendBytes ?? largeAppendBytes[mode],
    afterCrash: scan.batches.length > 0,
    isResumed,
    checkpoint: parts.checkpoint ?? {
      journalBytesMax: segmentsMax * segmentBytes,
      delayMs: mode === 'always' ? checkpointDelayMs : syncIntervalMs,
    },
  });
}

export function hasLostBatches(scan: JournalScan, replayed: Replayed): boolean {
  return scan.damage.length + replayed.errors.length > 0;
}

/** Begins anew, or goes on where there is no room for that. */
async function openJournal(
  parts: CommitterParts,
  scan: JournalScan,
  replayed: Replayed,
  common: Omit<JournalParts, 'id'>,
): Promise<{ journal: Journal; isResumed: boolean }> {
  const { disk } = parts;
  const last = scan.batches.at(-1);
  if (replayed.refused.size === 0) {
    const journal = new Journal({ ...common, id: journalId(parts) });
    const failure = await journal.begin(noteEntries(replayed.notes)).catch((error: Error) => error);
    if (failure === undefined) {
      await putAway(disk, common.directory, scan);
      return { journal, isResumed: false };
    }
    await journal.end(true);
    if (!isOutOfSpace(failure)) throw failure;
  }
  const journal = new Journal({ ...common, id: Buffer.from(last?.id ?? noBytes) });
  const unsynced = scan.batches.some((batch) => batch.unsynced);
  await journal.resume(liveSegments(scan), unsynced);
  return { journal, isResumed: true };
}

function liveSegments({ batches, segments }: JournalScan): FoundSegment[] {
  const base = batches[0]?.sequence ?? Number.POSITIVE_INFINITY;
  return segments.filter(({ lastSequence }) => lastSequence >= base);
}

/** Makes room first: what waited for its turn, and what was done with. */
async function removeVoid(disk: Disk, directory: string, scan: JournalScan): Promise<void> {
  if (scan.damage.length > 0) return;
  const live = liveSegments(scan);
  for (const segment of scan.segments) {
    if (live.includes(segment) || segment.isForeign) continue;
    await disk.unlink(`${directory}/${segment.name}`);
  }
}

function journalId({ random, clock }: CommitterParts): Buffer {
  if (random !== undefined) return random.bytes(journalIdBytes);
  const bytes = Buffer.alloc(journalIdBytes);
  bytes.writeBigUInt64LE(BigInt.asUintN(64, clock.nowNs()));
  return bytes;
}

function report(logger: Logger, scan: JournalScan, replayed: Replayed): void {
  for (const { name, isForeign } of scan.segments) {
    if (isForeign) logger.error(`JetStream store: ${name} is not a journal, and was moved aside`);
  }
  for (const text of [...scan.damage, ...replayed.errors]) logger.error(`JetStream store: ${text}`);
  if (scan.batches.length === 0 || replayed.files === 0) return;
  logger.notice(`JetStream store: replayed ${scan.batches.length} groups of the journal`);
}

/** Segments of before are void now; damaged ones are kept for whoever wants to look. */
async function putAway(disk: Disk, directory: string, scan: JournalScan): Promise<void> {
  for (const { name, isForeign, lastSequence } of scan.segments) {
    const path = `${directory}/${name}`;
    const isDamaged = isForeign || (scan.damage.length > 0 && lastSequence > 0);
    if (isDamaged) await disk.rename(path, `${path}.damaged`);
    else await removeIfThere(disk, path);
  }
}
