/**
 * Reads a journal after a crash. It looks for a batch at every position where one may begin. A batch is written only
 * after the one before it was synced. So a valid batch behind unreadable bytes proves that those are damage, and not
 * the end of an unfinished write.
 *
 * If two batches have the same sequence, the one in the later segment counts: the other one failed. Batches below the
 * highest `base` do not count, nor do batches that a reused segment still has from its earlier use.
 *
 * A journal that cannot be understood is an error, or is kept and reported. It is never treated as empty.
 */
import type { Disk } from '../../platform/disk.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import {
  alignBatch,
  batchAlignment,
  decodeBatch,
  isBatchStart,
  isOtherVersion,
  type JournalBatch,
  noBytes,
} from './journal-format.ts';

/** A file of the journal. */
export interface FoundSegment {
  readonly name: string;
  readonly bytes: number;
  /** The sequence of its last batch, or 0 if it has none. */
  readonly lastSequence: number;
  /** The segment's number as its batches record it, and the end of its last batch. */
  readonly number: number;
  readonly end: number;
  /** The file contains neither batches nor zeros. */
  readonly isForeign: boolean;
  /** Its size is not one with which segments are created, and it does not end with a whole batch. */
  readonly isCut: boolean;
}

export interface JournalScan {
  /** In order; entries are views into the segments. */
  readonly batches: readonly JournalBatch[];
  readonly segments: readonly FoundSegment[];
  /** The next free sequence and number of a segment. */
  readonly nextSequence: number;
  readonly nextSegment: number;
  readonly damage: readonly string[];
}

const segmentName = /^(\d+)\.journal$/;

export function segmentFileName(number: number): string {
  return `${number}.journal`;
}

/** Rejects when another version wrote the journal. */
export async function scanJournal(disk: Disk, directory: string): Promise<JournalScan> {
  const files: string[] = [];
  const segments: FoundSegment[] = [];
  const bySequence = new Map<number, JournalBatch>();
  let nextSegment = 1;
  if ((await disk.stat(directory))?.isDirectory === true) {
    files.push(...(await disk.readdir(directory)).filter((name) => segmentName.test(name)).sort());
  }
  const ids = await idsOf(disk, directory, files);
  for (const name of files) {
    nextSegment = Math.max(nextSegment, Number(segmentName.exec(name)?.[1]) + 1);
    // While the journal is in use, a segment whose batches are void may be deleted at any time.
    const bytes = (await readIfThere(disk, `${directory}/${name}`)) ?? noBytes;
    const batches = batchesOf(bytes, ids);
    if (batches.length === 0 && isOtherVersion(bytes)) throw new JournalVersionError(directory);
    const isForeign = batches.length === 0 && isNoBatch(bytes);
    segments.push({
      name,
      bytes: bytes.length,
      ...lastOf(batches),
      isForeign,
      isCut: isCut(bytes, batches),
    });
    for (const batch of batches) {
      nextSegment = Math.max(nextSegment, batch.segment + 1);
      const known = bySequence.get(batch.sequence);
      if (known === undefined || known.segment < batch.segment)
        bySequence.set(batch.sequence, batch);
    }
  }
  return { segments, nextSegment, ...inOrder(bySequence) };
}

export class JournalVersionError extends Error {
  constructor(directory: string) {
    super(
      `another version of tnatsd was not shut down cleanly, and left a journal that this version cannot read (${directory}): start that version once and shut it down cleanly`,
    );
  }
}

function isCut({ length }: Buffer, batches: readonly JournalBatch[]): boolean {
  const last = batches.at(-1);
  return last !== undefined && length % batchAlignment !== 0 && length !== last.at + last.length;
}

function isNoBatch(bytes: Buffer): boolean {
  return bytes.length >= 4 && !isBatchStart(bytes);
}

/**
 * Collects the ids at the start of the segments. A client's bytes may lie where a batch could begin, but never at the start of a segment,
 * and the client does not know the id.
 */
async function idsOf(
  disk: Disk,
  directory: string,
  files: readonly string[],
): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  for (const name of files) {
    const first = decodeBatch((await readIfThere(disk, `${directory}/${name}`)) ?? noBytes, 0);
    if (first !== undefined) ids.add(first.id.toString('hex'));
  }
  return ids;
}

/** A reused segment still has older batches after its own. */
function lastOf(batches: readonly JournalBatch[]) {
  const number = batches[0]?.segment ?? 0;
  let end = 0;
  let lastSequence = 0;
  for (const batch of batches) {
    if (batch.segment !== number) break;
    end = batch.at + alignBatch(batch.length);
    lastSequence = batch.sequence;
  }
  return { number, end, lastSequence };
}

function batchesOf(bytes: Buffer, ids: ReadonlySet<string>): JournalBatch[] {
  const batches: JournalBatch[] = [];
  for (let at = 0; at < bytes.length;) {
    const batch = decodeBatch(bytes, at);
    if (batch === undefined || (ids.size > 0 && !ids.has(batch.id.toString('hex')))) {
      at += batchAlignment;
      continue;
    }
    batches.push(batch);
    at += alignBatch(batch.length);
  }
  return batches;
}

function inOrder(
  bySequence: ReadonlyMap<number, JournalBatch>,
): Pick<JournalScan, 'batches' | 'nextSequence' | 'damage'> {
  // Failed batches do not affect the base: what they carry over from void batches is void as well.
  let base = 1;
  for (const batch of bySequence.values()) base = Math.max(base, batch.base);
  const batches = [...bySequence.values()].filter(({ sequence }) => sequence >= base);
  batches.sort((a, b) => a.sequence - b.sequence);
  const damage: string[] = [];
  let next = base;
  let end = batches.length;
  batches.forEach((batch, i) => {
    if (batch.sequence === next || end < batches.length) {
      next = batch.sequence + 1;
      return;
    }
    // Without syncs, writes may reach the disk in any order. Batches after a gap were never promised to be durable.
    if (batches.slice(i).every(({ unsynced }) => unsynced)) {
      end = i;
      return;
    }
    damage.push(`groups ${next} to ${batch.sequence - 1} of the journal are damaged`);
    next = batch.sequence + 1;
  });
  let highest = base - 1;
  for (const { sequence } of batches) highest = Math.max(highest, sequence);
  return { batches: batches.slice(0, end), nextSequence: highest + 1, damage };
}
