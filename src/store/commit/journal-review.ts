/**
 * Decides which parts of a journal may be replayed after nats-server has opened the store without it. That server has given out
 * the same sequences again, so a replay would overwrite its messages, and the journal's notes would remove the wrong ones.
 *
 * The decision is made for each stream, consumer and Raft group as a whole (folder-changes.ts). Where the other server has
 * changed one, its files stay, and the journal's entries go to quarantine. All others get their entries. A review can be repeated
 * after a crash, because it changes none of the files that it compares.
 */

import type { Disk } from '../../platform/disk.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import type { Logger } from '../../platform/logger.ts';
import { dispensableSuffix } from '../committer.ts';
import { goneName } from '../file/gone-file.ts';
import { openNoteKey } from '../file/open-note.ts';
import { keepDamaged } from '../file/quarantine.ts';
import { unfinishedKey } from '../file/unfinished-note.ts';
import { storeNames } from '../format/meta-files.ts';
import {
  hasForeignBlocks,
  hasForeignFile,
  type LeftJournal,
  lacksBytes,
  numbersOf,
} from './folder-changes.ts';
import {
  encodeBatch,
  entryKinds,
  type JournalBatch,
  type JournalEntry,
  journalIdBytes,
} from './journal-format.ts';
import type { JournalScan } from './journal-scan.ts';
import { hasLaterRecord } from './later-records.ts';
import { gather, listOf, noteEntries } from './replay.ts';
import type { Tripwire } from './tripwire.ts';

export interface ReviewParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly directory: string;
  readonly journalDirectory: string;
  readonly tripwire: Tripwire;
}

export interface Reviewed {
  /** What may be replayed. */
  readonly batches: readonly JournalBatch[];
  /** Changes that were durable are left out. */
  readonly hasConflicts: boolean;
}

/** Rejects with the error of the disk, and if entries cannot be kept. The journal must then stay. */
export async function reviewJournal(parts: ReviewParts, scan: JournalScan): Promise<Reviewed> {
  const whole = { batches: scan.batches, hasConflicts: false };
  const { files, notes } = gather(scan.batches);
  const isTripped = await parts.tripwire.isTripped(notes);
  if (isTripped === false || scan.batches.length === 0) return whole;
  const { disk, directory, logger } = parts;
  const journal = {
    disk,
    directory,
    files,
    versions: versionsOf(scan),
    writtenMs: await writtenMsOf(parts, scan),
  };
  if (!(isTripped ?? (await hasLaterRecord(journal)))) return whole;
  logger.warn(
    'JetStream store: another server has opened the store since tnatsd crashed. The journal is replayed only where that server has changed nothing',
  );
  const review = new Review(journal, logger);
  await review.run([...[...files.values()].flat(), ...noteEntries(notes)]);
  const batches = scan.batches.map((batch) => ({
    ...batch,
    entries: batch.entries.filter(({ path }) => !review.leftOut.has(path)),
  }));
  return { batches, hasConflicts: review.hasConflicts };
}

const definitionNames = [storeNames.meta, storeNames.sum];

class Review {
  /** The paths of files and the keys of notes that are not replayed. */
  readonly leftOut = new Set<string>();
  hasConflicts = false;
  private readonly journal: LeftJournal;
  private readonly logger: Logger;

  constructor(journal: LeftJournal, logger: Logger) {
    this.journal = journal;
    this.logger = logger;
  }

  /** nats-server does not look at other folders, such as those of offloaded streams. */
  async run(entries: readonly JournalEntry[]): Promise<void> {
    for (const [folder, own] of byFolder(entries, 1, storeNames.streams))
      await this.reviewStream(folder, own);
    for (const [folder, own] of byFolder(entries, 1, storeNames.groups)) {
      const isChanged =
        (await this.hasChanged(folder, ['tav.idx', 'peers.idx', 'commit.idx'])) ||
        (await hasForeignBlocks(this.journal, folder, pathsOf(own)));
      if (isChanged) await this.setAside(folder, own);
    }
  }

  private async reviewStream(folder: string, entries: readonly JournalEntry[]): Promise<void> {
    const paths = pathsOf(entries);
    const lacksRecords = await this.lacksAny(paths.filter((path) => numbersOf([path]).length > 0));
    // Without this note, a start does not rely on the indexes of blocks.
    this.leftOut.add(openNoteKey(folder));
    if ((await this.isGone(folder)) || (await hasForeignBlocks(this.journal, folder, paths))) {
      await this.setAside(folder, entries);
      // This file may have overtaken the blocks, and then calls sequences gone that were given out again.
      if (lacksRecords && paths.some((path) => path.endsWith(`/${goneName}`)))
        await this.discard(folder, goneName);
      return;
    }
    // An index of the other server would hide the records that are added now.
    if (lacksRecords) await this.discard(folder, storeNames.index);
    if (await this.hasChanged(folder, [storeNames.meta])) {
      const outdated = [
        ...definitionNames.map((name) => `${folder}/${name}`),
        unfinishedKey(folder),
      ];
      await this.setAside(
        folder,
        entries.filter(({ path }) => outdated.includes(path)),
      );
    }
    for (const [consumer, own] of byFolder(entries, 3, storeNames.consumers)) {
      if (await this.hasChanged(consumer, [storeNames.meta, storeNames.consumerState]))
        await this.setAside(consumer, own);
    }
  }

  private async isGone(path: string): Promise<boolean> {
    const { disk, directory } = this.journal;
    return (await disk.stat(`${directory}/${path}`)) === undefined;
  }

  private async hasChanged(folder: string, names: readonly string[]): Promise<boolean> {
    return (await this.isGone(folder)) || hasForeignFile(this.journal, folder, names);
  }

  private async lacksAny(paths: readonly string[]): Promise<boolean> {
    for (const path of paths) if (await lacksBytes(this.journal, path)) return true;
    return false;
  }

  /** Removes a file beside the blocks that a start can rebuild. */
  private async discard(folder: string, name: string): Promise<void> {
    const { disk, directory } = this.journal;
    const messages = `${folder}/${storeNames.messages}`;
    if (await this.isGone(messages)) return;
    await removeIfThere(disk, `${directory}/${messages}/${name}`);
    await disk.syncDirectory(`${directory}/${messages}`);
  }

  /** Nothing is reported if the files had all of these entries before the other server came. */
  private async setAside(folder: string, entries: readonly JournalEntry[]): Promise<void> {
    const { disk, directory } = this.journal;
    for (const { path } of entries) this.leftOut.add(path);
    const hasNotes = entries.some(
      ({ kind, path }) => kind === entryKinds.note && !path.endsWith(dispensableSuffix),
    );
    if (!hasNotes && !(await this.lacksAny(pathsOf(entries)))) return;
    this.hasConflicts = true;
    const what = `another server has changed ${folder}, so the journal's changes to it are not applied`;
    const place = { disk, quarantine: `${directory}.quarantine/${folder}` };
    const kept = await keepDamaged(place, 'unapplied.journal', encodeAsJournal(entries));
    if (kept === undefined)
      throw new Error(`${what}, and they cannot be written to ${place.quarantine}`);
    this.logger.error(
      `JetStream store: ${what}. They may include acknowledged messages, and are kept in ${kept}`,
    );
  }
}

/** Groups the entries by the folders inside the folder `name`, which stands at `depth` in their paths. */
function byFolder(
  entries: readonly JournalEntry[],
  depth: number,
  name: string,
): Map<string, JournalEntry[]> {
  const folders = new Map<string, JournalEntry[]>();
  for (const entry of entries) {
    const steps = entry.path.split('/', depth + 2);
    if (steps[depth] === name) listOf(folders, steps.join('/')).push(entry);
  }
  return folders;
}

function pathsOf(entries: readonly JournalEntry[]): string[] {
  return [
    ...new Set(entries.filter(({ kind }) => kind !== entryKinds.note).map(({ path }) => path)),
  ];
}

function versionsOf({ batches }: JournalScan): Map<string, Buffer[]> {
  const versions = new Map<string, Buffer[]>();
  for (const { kind, path, bytes } of batches.flatMap(({ entries }) => entries)) {
    if (kind === entryKinds.replace) listOf(versions, path).push(bytes);
  }
  return versions;
}

async function writtenMsOf(
  { disk, journalDirectory }: ReviewParts,
  { segments }: JournalScan,
): Promise<number> {
  const newest = segments.reduce((a, b) => (b.lastSequence > a.lastSequence ? b : a));
  return (await disk.stat(`${journalDirectory}/${newest.name}`))?.mtimeMs ?? 0;
}

function encodeAsJournal(entries: readonly JournalEntry[]): Buffer {
  const head = {
    sequence: 1,
    base: 1,
    segment: 1,
    unsynced: false,
    id: Buffer.alloc(journalIdBytes),
  };
  return Buffer.concat(encodeBatch(head, entries));
}
