/** Whether a journal lacks batches that were durable, and which of its batches may still be replayed. */
import type { Disk } from '../../platform/disk.ts';
import { type JournalScan, scanJournal } from './journal-scan.ts';
import { readWitness } from './journal-witness.ts';

/** Like `scanJournal`, and with what the witness (journal-witness.ts) adds to `damage`. */
export async function scanWitnessedJournal(
  disk: Disk,
  storeDirectory: string,
  journalDirectory: string,
): Promise<JournalScan> {
  const scan = await scanJournal(disk, journalDirectory);
  const end = await readWitness(disk, storeDirectory);
  if (end === undefined) return scan;
  const { nextSequence, batches, segments } = scan;
  if (end.sequence >= nextSequence) {
    const first = Math.max(nextSequence, end.base);
    return {
      ...scan,
      // An older copy of the journal would overwrite newer files.
      batches: batches.filter(({ sequence }) => sequence >= end.base),
      nextSequence: end.sequence + 1,
      damage: [...scan.damage, `groups ${first} to ${end.sequence} of the journal are lost`],
    };
  }
  // After a power cut the witness may be behind. But segments get their size before they are used.
  const cut = segments.find(
    ({ lastSequence, isCut }) => isCut && lastSequence === nextSequence - 1,
  );
  if (cut === undefined) return scan;
  return { ...scan, damage: [...scan.damage, `${cut.name} of the journal is cut off`] };
}
