/**
 * The journal's note of the changes that take several batches (store/changes/stream-changes.ts), from which a start after a
 * crash completes them. It names subjects, so it is encrypted where the stream is.
 *
 * Each batch adds a note with the purges that are new, and the number of those that wait. Writing all of them each time
 * would make a long line of purges cost the square of its length. Now and then one note replaces all earlier ones.
 */
import type { Purge, PurgeScope } from '../changes/purge.ts';
import type { Unfinished, UnfinishedNow } from '../changes/stream-changes.ts';
import type { CommitBatch } from '../committer.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import type { StoreKeys } from './store-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** The notes are replaced when they have this much more than twice what is needed, counted in notes and purges. */
const slack = 16;

export const unfinishedKey = (streamPath: string): string => `${streamPath}/unfinished`;

export class UnfinishedNote {
  private readonly parts: FileStoreParts;
  private readonly keys: StoreKeys;
  private readonly key: string;
  /** Whether the journal has a note, and whether it had one before the batch under way. */
  isThere: boolean;
  private wasThere = false;
  /** The number of notes and of purges in them. It is infinite while the notes may lack a purge that waits. */
  private written = Number.POSITIVE_INFINITY;
  /** Batches leave the note of the last run alone until its changes have been taken up. */
  private isTaken = false;

  constructor(parts: FileStoreParts, keys: StoreKeys) {
    this.parts = parts;
    this.keys = keys;
    this.key = unfinishedKey(parts.path);
    this.isThere = parts.committer.takeNotes(this.key).length > 0;
  }

  /** Undefined if there is none, or if another program has changed the stream's key. */
  read(): Unfinished | undefined {
    try {
      const notes = this.parts.committer
        .takeNotes(this.key)
        .map((note) => decode(new ByteReader(this.keys.meta?.open(note) ?? note, this.key)));
      const last = notes.at(-1);
      const named = notes.flatMap(({ purges }) => purges);
      return (
        last && {
          limitedThrough: last.limitedThrough,
          purges: named.slice(named.length - last.waiting),
        }
      );
    } catch (error) {
      if (error instanceof StoreFormatError) return undefined;
      throw error;
    }
  }

  onResumed(): void {
    this.isTaken = true;
  }

  collect(batch: CommitBatch, unfinished: UnfinishedNow | undefined): void {
    this.wasThere = this.isThere;
    if (!this.isTaken) return;
    const adds =
      this.isThere &&
      unfinished !== undefined &&
      this.written <= 2 * unfinished.purges.size + slack;
    if (this.isThere && !adds) batch.voidNotes(this.key);
    this.isThere = unfinished !== undefined;
    if (unfinished === undefined) return;
    const named = adds ? unfinished.added : [...unfinished.purges];
    this.written = (adds ? this.written : 0) + named.length + 1;
    const plain = encode(unfinished, named);
    batch.note(this.key, this.keys.meta?.seal(plain, this.parts.random) ?? plain);
  }

  onFailed(): void {
    this.isThere = this.wasThere;
    this.written = Number.POSITIVE_INFINITY;
  }
}

const magic = 0x31554e54;

function encode({ limitedThrough, purges }: UnfinishedNow, named: readonly Purge[]): Buffer {
  const to = new ByteWriter(64 + 32 * named.length);
  to.u32(magic);
  to.uvarint(limitedThrough);
  to.uvarint(purges.size);
  to.uvarint(named.length);
  for (const { scope } of named) {
    const { filter, through, end, keep } = scope;
    to.uvarint(filter.length);
    to.latin1(filter);
    to.uvarint(through);
    to.uvarint(end);
    to.uvarint(Math.min(keep, through));
  }
  return to.finish();
}

function decode(from: ByteReader): Unfinished & { readonly waiting: number } {
  if (from.u32() !== magic) from.fail('it is not a note of unfinished changes');
  const limitedThrough = from.uvarint();
  const waiting = from.uvarint();
  const purges: PurgeScope[] = [];
  for (let left = from.uvarint(); left > 0; left--) {
    const filter = from.bytes(from.uvarint()).toString('latin1');
    purges.push({ filter, through: from.uvarint(), end: from.uvarint(), keep: from.uvarint() });
  }
  return { limitedThrough, waiting, purges };
}
