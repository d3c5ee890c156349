/**
 * Holds the entries for which members have given receipts (raft/receipts.ts), until the journal has them. It is a second early log
 * (early-log.ts), but it needs no marks: nothing is committed on its word, so its loss puts nobody in doubt.
 *
 *     record: u16 length of the group's name · name · append entry
 *
 * The era of a record only says whether its entry is encrypted.
 */
import { decodeEarlyFiles } from './early-format.ts';
import { EarlyLog, type EarlyLogParts } from './early-log.ts';

export const receiptFileNames = ['receipts.0.tnatsd', 'receipts.1.tnatsd'] as const;

/** Records of an earlier run do no harm, so all runs have the same key. */
const run = 'receipts';
const eras = { plain: { number: 1 }, sealed: { number: 2 } } as const;
const nameAt = 2;
/** A start after a crash opens every group that these files name, so they are kept short. */
const bytesMin = 32 << 10;

type ReceiptLogParts = Omit<EarlyLogParts, 'boot' | 'use'>;

export class ReceiptLog {
  readonly files: EarlyLog;
  private readonly parts: ReceiptLogParts;

  constructor(parts: ReceiptLogParts) {
    this.parts = parts;
    const use = { names: receiptFileNames, run, bytesMin };
    this.files = new EarlyLog({ ...parts, boot: '', use });
  }

  /** Hot. `entry` is encrypted if the store is. */
  add(group: string, entry: Buffer): void {
    const entryAt = nameAt + Buffer.byteLength(group);
    const record = Buffer.allocUnsafe(entryAt + entry.length);
    record.writeUInt16LE(entryAt - nameAt);
    record.write(group, nameAt);
    record.set(entry, entryAt);
    this.files.add(this.parts.isSealed ? eras.sealed : eras.plain, record);
  }
}

export interface ReceivedEntries {
  readonly isSealed: boolean;
  readonly entries: Buffer[];
}

/** Returns the entries by the name of their group. A file that is missing is undefined, and damaged parts are left out. */
export function decodeReceiptFiles(
  files: readonly (Buffer | undefined)[],
): Map<string, ReceivedEntries> {
  const byGroup = new Map<string, ReceivedEntries>();
  for (const [era, records] of decodeEarlyFiles(run, files, true).entries) {
    for (const record of records) {
      const entryAt = nameAt + record.readUInt16LE();
      const group = record.utf8Slice(nameAt, entryAt);
      const own = byGroup.get(group) ?? { isSealed: era === eras.sealed.number, entries: [] };
      own.entries.push(record.subarray(entryAt));
      byGroup.set(group, own);
    }
  }
  return byGroup;
}
