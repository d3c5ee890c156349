/**
 * The journal's note of the changes that take several batches (store/changes/stream-changes.ts), from which a start after a
 * crash completes them. It names subjects, so it is encrypted where the stream is.
 */
import type { PurgeScope } from '../changes/purge.ts';
import type { Unfinished } from '../changes/stream-changes.ts';
import type { CommitBatch } from '../committer.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import type { StoreKeys } from './store-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

export class UnfinishedNote {
  private readonly parts: FileStoreParts;
  private readonly keys: StoreKeys;
  private readonly key: string;
  /** The journal has a note; and it had one before the batch that is under way. */
  isThere: boolean;
  private wasThere = false;
  /** Batches leave the note of the last run alone until its changes have been taken up. */
  private isTaken = false;

  constructor(parts: FileStoreParts, keys: StoreKeys) {
    this.parts = parts;
    this.keys = keys;
    this.key = `${parts.path}/unfinished`;
    this.isThere = parts.committer.takeNotes(this.key).length > 0;
  }

  /** Undefined if there is none, or if the stream has another key by now. None of its changes was confirmed. */
  read(): Unfinished | undefined {
    const note = this.parts.committer.takeNotes(this.key).at(-1);
    try {
      return note && decode(new ByteReader(this.keys.meta?.open(note) ?? note, this.key));
    } catch (error) {
      if (error instanceof StoreFormatError) return undefined;
      throw error;
    }
  }

  onResumed(): void {
    this.isTaken = true;
  }

  collect(batch: CommitBatch, unfinished: Unfinished | undefined): void {
    this.wasThere = this.isThere;
    if (!this.isTaken) return;
    if (this.isThere) batch.voidNotes(this.key);
    this.isThere = unfinished !== undefined;
    if (unfinished === undefined) return;
    const plain = encode(unfinished);
    batch.note(this.key, this.keys.meta?.seal(plain, this.parts.random) ?? plain);
  }

  onFailed(): void {
    this.isThere = this.wasThere;
  }
}

const magic = 0x31554e54;

function encode({ limitedThrough, purges }: Unfinished): Buffer {
  const to = new ByteWriter(64);
  to.u32(magic);
  to.uvarint(limitedThrough);
  to.uvarint(purges.length);
  for (const { filter, through, end, keep } of purges) {
    to.uvarint(filter.length);
    to.bytes(Buffer.from(filter, 'latin1'));
    to.uvarint(through);
    to.uvarint(end);
    to.uvarint(Math.min(keep, through));
  }
  return to.finish();
}

function decode(from: ByteReader): Unfinished {
  if (from.u32() !== magic) from.fail('it is not a note of unfinished changes');
  const limitedThrough = from.uvarint();
  const purges: PurgeScope[] = [];
  for (let left = from.uvarint(); left > 0; left--) {
    const filter = from.bytes(from.uvarint()).toString('latin1');
    purges.push({ filter, through: from.uvarint(), end: from.uvarint(), keep: from.uvarint() });
  }
  return { limitedThrough, purges };
}
