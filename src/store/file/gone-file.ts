/**
 * Which messages of a stream are gone: `tnatsd-gone.db` beside index.db. nats-server ignores this file.
 *
 * Limits and age write no tombstones. This file and the journal's notes since it was written (gone-keeper.ts) say what they
 * removed. A message that is gone stays gone, so the file is right as long as the stream exists, for everything up to its
 * last sequence. Per block it has the number, the first and the last live message, and the missing ones between.
 */

import { firstWhere } from '../../base/first-at-least.ts';
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { storeNames } from '../format/meta-files.ts';
import { SequenceSet } from '../format/sequence-set.ts';
import type { StoreConfig } from '../stream-store.ts';
import type { StoreCore } from './store-core.ts';
import type { FileStoreParts } from './store-parts.ts';

export const goneName = 'tnatsd-gone.db';
const magic = 0x31474e54;

/** `path`: that of the stream's folder, relative to the store directory. */
export const goneNotesKey = (path: string): string => `${path}/gone`;

/** In such a stream, only deletes and purges empty a block that has others before it. */
export function onlyFrontGoes({ retention, maxMsgsPerSubject }: StoreConfig): boolean {
  return retention === 'limits' && maxMsgsPerSubject <= 0;
}

function keyOf(name: string): HighwayKey {
  return HighwayKey.from(`${name}/${goneName}`);
}

interface LivePart {
  readonly number: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly deleted: SequenceSet | undefined;
}

export function encodeGone({ parts, lastSequence, blocks }: StoreCore): Buffer {
  return encode(
    parts.name,
    lastSequence,
    blocks.filter((block) => block.msgs > 0),
  );
}

function encode(name: string, through: number, parts: readonly LivePart[]): Buffer {
  const to = new ByteWriter(4096);
  to.u32(magic);
  to.uvarint(through);
  to.uvarint(parts.length);
  for (const { number, firstSequence, lastSequence, deleted } of parts) {
    to.uvarint(number);
    to.uvarint(firstSequence);
    to.uvarint(lastSequence);
    const isWhole = deleted === undefined || deleted.size === 0;
    to.u8(isWhole ? 0 : 1);
    if (!isWhole) deleted.encode(to);
  }
  return Buffer.concat(withHash(keyOf(name), to.chunks()));
}

export class GoneMessages {
  /** The file says nothing about later messages. */
  through = 0;
  /** Whether only deletes and purges can empty a block that is not the first. */
  private readonly live: LivePart[] = [];
  /** The sequences that the journal's notes add. */
  private readonly noted = new SequenceSet();

  /** Reads the file and the notes. */
  static async read(parts: FileStoreParts): Promise<GoneMessages> {
    const gone = await GoneMessages.readFile(parts);
    for (const note of parts.committer.takeNotes(goneNotesKey(parts.path))) {
      for (const from = new ByteReader(note, goneName); from.left > 0;) {
        const first = from.uvarint();
        gone.noted.addRange(first, first + from.uvarint() - 1);
      }
    }
    return gone;
  }

  /** Knows nothing when there is no such file, or a damaged one. */
  private static async readFile(parts: FileStoreParts): Promise<GoneMessages> {
    const path = `${parts.directory}/${storeNames.messages}/${goneName}`;
    const file = await readIfThere(parts.disk, path);
    const gone = new GoneMessages();
    const content = file && hashedContent(keyOf(parts.name), file);
    if (content === undefined) return gone;
    try {
      gone.decode(new ByteReader(content, goneName));
    } catch (error) {
      if (!(error instanceof StoreFormatError)) throw error;
      return new GoneMessages();
    }
    return gone;
  }

  private decode(from: ByteReader): void {
    if (from.u32() !== magic) from.fail('no magic');
    const through = from.uvarint();
    for (let left = from.uvarint(); left > 0; left--) {
      const number = from.uvarint();
      const firstSequence = from.uvarint();
      const lastSequence = from.uvarint();
      const deleted = from.u8() === 0 ? undefined : SequenceSet.decode(from);
      this.live.push({ number, firstSequence, lastSequence, deleted });
    }
    this.through = through;
  }

  get hasNotes(): boolean {
    return this.noted.size > 0;
  }

  /** How many sequences the file has as gone. */
  get gaps(): number {
    const countOf = ({ firstSequence, lastSequence, deleted }: LivePart): number =>
      lastSequence - firstSequence + 1 - (deleted?.size ?? 0);
    return this.live.reduce((gaps, part) => gaps - countOf(part), this.through);
  }

  /** Whether messages were removed after an index with these numbers was written. The blocks need not show that. */
  outdates(lastSequence: number, msgs: number): boolean {
    return this.hasNotes || (this.through === lastSequence && this.gaps > lastSequence - msgs);
  }

  encode(name: string): Buffer {
    return encode(name, this.through, this.live);
  }

  /** It goes by the sequence alone, because a replica that was filled again has its messages in other blocks. */
  has(sequence: number): boolean {
    if (this.hasNotes && this.noted.has(sequence)) return true;
    if (sequence > this.through) return false;
    const part = this.live[this.indexFrom(sequence)];
    if (part === undefined || sequence < part.firstSequence) return true;
    return part.deleted?.has(sequence) === true;
  }

  /** Returns a bound such that no message from the given sequence up to, but not including, the bound is gone. */
  liveUntil(sequence: number): number {
    const noted = this.noted.next(sequence);
    const end = noted < 0 ? Number.POSITIVE_INFINITY : noted;
    if (sequence > this.through) return end;
    const part = this.live[this.indexFrom(sequence)];
    if (part === undefined || sequence < part.firstSequence) return sequence;
    const deleted = part.deleted?.next(sequence) ?? -1;
    return Math.min(end, deleted < 0 ? part.lastSequence + 1 : deleted);
  }

  /** A message that was lost by damage is put back into this block. Call it in ascending order. */
  restore(number: number, sequence: number): void {
    if (!this.has(sequence)) return;
    const { live } = this;
    const at = this.indexFrom(sequence);
    const [before, part] = [live[at - 1], live[at]];
    if (part !== undefined && part.firstSequence <= sequence) part.deleted?.delete(sequence);
    else if (before?.lastSequence === sequence - 1)
      live[at - 1] = { ...before, lastSequence: sequence };
    else
      live.splice(at, 0, {
        number,
        firstSequence: sequence,
        lastSequence: sequence,
        deleted: undefined,
      });
  }

  /** The index of the first part that ends at or after the sequence. */
  private indexFrom(sequence: number): number {
    return firstWhere(this.live, (part) => part.lastSequence >= sequence);
  }
}
