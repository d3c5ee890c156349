/**
 * How many messages of each subject a full block has. A consumer with a filter that starts in the middle of a stream needs
 * to know how many messages match, and with these counts the blocks are read for the first such consumer only. A block
 * that is compressed is counted on that occasion.
 */
import type { FilterSet } from '../filter-set.ts';
import type { Block } from './block.ts';
import { subjectOffset } from './record.ts';
import type { Segment } from './segment.ts';

/** The counts may take this share of the bytes of their block. A block with more subjects is read each time. */
const shareMax = 1 / 200;
/** Beside the text of a subject. */
const bytesPerSubject = 8;

/** Changes whenever the messages of the block do. It stays when the file is rewritten or decompressed. */
const versionOf = ({ msgs, bytes, lastSequence, lastHi, lastLo }: Block): string =>
  [msgs, bytes, lastSequence, lastHi, lastLo].join();

interface Packed {
  readonly version: string;
  /** One after the other; `ends` says where each ends. Undefined: there are too many. */
  readonly subjects: Buffer | undefined;
  readonly ends: Uint32Array;
  readonly counts: Uint32Array;
}

const packedOf = new WeakMap<Block, Packed>();

/** The messages of the block that match; undefined: it has to be read. */
export function countOfBlock(block: Block, set: FilterSet): number | undefined {
  const packed = packedOf.get(block);
  if (packed?.subjects === undefined || packed.version !== versionOf(block)) return undefined;
  const { subjects, ends, counts } = packed;
  let total = 0;
  for (let i = 0; i < ends.length; i++)
    if (set.matches(subjects, ends[i - 1] ?? 0, ends[i]!)) total += counts[i]!;
  return total;
}

/** Counts the subjects of a block while all of it is read. */
export class SubjectCounter {
  private readonly block: Block;
  private readonly version: string;
  private readonly counts = new Map<string, number>();
  private bytesLeft: number;
  private msgs = 0;

  /** Undefined: the block is known to have too many subjects. */
  static of(block: Block): SubjectCounter | undefined {
    const known = packedOf.get(block);
    const hasTooMany = known !== undefined && known.subjects === undefined;
    return hasTooMany ? undefined : new SubjectCounter(block);
  }

  private constructor(block: Block) {
    this.block = block;
    this.version = versionOf(block);
    this.bytesLeft = block.bytes * shareMax;
  }

  add(segment: Segment, from: number): void {
    const { block, counts } = this;
    for (let i = segment.indexFrom(from); i < segment.count && this.bytesLeft >= 0; i++) {
      if (!block.holds(segment.sequenceOf(i))) continue;
      const at = segment.offsets[i]! + subjectOffset;
      const subject = segment.buffer.latin1Slice(at, at + segment.view.getUint16(at - 2, true));
      const count = counts.get(subject) ?? 0;
      if (count === 0) this.bytesLeft -= subject.length + bytesPerSubject;
      counts.set(subject, count + 1);
      this.msgs++;
    }
  }

  /** Keeps the counts with the block, unless it has changed meanwhile. */
  finish(): void {
    const { block, version } = this;
    const fits = this.bytesLeft >= 0;
    if (version !== versionOf(block) || (fits && this.msgs !== block.msgs)) return;
    const counts = fits ? this.counts : new Map<string, number>();
    const text = [...counts.keys()].join('');
    let end = 0;
    packedOf.set(block, {
      version,
      subjects: fits ? Buffer.alloc(text.length, text, 'latin1') : undefined,
      ends: Uint32Array.from(counts.keys(), (subject) => (end += subject.length)),
      counts: Uint32Array.from(counts.values()),
    });
  }
}
