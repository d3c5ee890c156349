/**
 * A set of sequences, such as the deleted ones of a block: bits in nodes of 2048 sequences, in order of their
 * base. On disk the nodes are an AVL tree in pre-order; in memory they are an array,
 * found by bisection, the last one found first. All bits lie in one Uint32Array, so that a set costs no object
 * per node and 256 bytes per 2048 sequences that have a member.
 *
 * Sequences are whole numbers from 0 below 2^53. Nodes without members do not stay.
 */
import { firstAtLeast } from '../../base/first-at-least.ts';
import type { ByteReader } from './byte-reader.ts';
import type { ByteWriter } from './byte-writer.ts';

const nodeSequences = 2048;
const nodeWords = nodeSequences / 32;
const magic = 22;
const version = 2;
/** Version 1 had nodes twice as wide. */
const nodesOfVersion1 = 2;

export class SequenceSet {
  /** The number of members. */
  size = 0;
  /** Ascending. */
  private readonly bases: number[] = [];
  /** Beside `bases`: where the node's bits are, and how many are set. */
  private readonly slots: number[] = [];
  private readonly counts: number[] = [];
  private readonly free: number[] = [];
  private words = new Uint32Array(0);
  /** Index of the node found last. */
  private last = 0;

  /** Memory for bits, in bytes. */
  get bytes(): number {
    return this.words.byteLength;
  }

  /** The lowest member; -1 when empty. */
  get min(): number {
    return this.size === 0 ? -1 : this.next(0);
  }

  /** The highest member; -1 when empty. */
  get max(): number {
    const node = this.bases.length - 1;
    if (node < 0) return -1;
    const start = (this.slots[node] as number) * nodeWords;
    let i = nodeWords - 1;
    while (this.words[start + i] === 0) i--;
    const bit = 31 - Math.clz32(this.words[start + i] as number);
    return (this.bases[node] as number) + i * 32 + bit;
  }

  has(sequence: number): boolean {
    const offset = sequence % nodeSequences;
    const node = this.find(sequence - offset);
    if (node < 0) return false;
    return ((this.word(node, offset) >>> (offset & 31)) & 1) === 1;
  }

  /** False when it was there. */
  add(sequence: number): boolean {
    const offset = sequence % nodeSequences;
    const base = sequence - offset;
    let node = this.find(base);
    if (node < 0) node = this.insert(~node, base);
    const at = (this.slots[node] as number) * nodeWords + (offset >>> 5);
    const bit = 1 << (offset & 31);
    if (((this.words[at] as number) & bit) !== 0) return false;
    this.words[at] = (this.words[at] as number) | bit;
    this.counts[node] = (this.counts[node] as number) + 1;
    this.size++;
    return true;
  }

  /** Adds all from `first` to `last`, both included. */
  addRange(first: number, last: number): void {
    for (let sequence = first; sequence <= last;) {
      const offset = sequence % nodeSequences;
      if (offset % 32 === 0 && last - sequence >= 31) this.addWord(sequence, offset);
      else this.add(sequence);
      sequence += offset % 32 === 0 && last - sequence >= 31 ? 32 : 1;
    }
  }

  private addWord(sequence: number, offset: number): void {
    let node = this.find(sequence - offset);
    if (node < 0) node = this.insert(~node, sequence - offset);
    const at = (this.slots[node] as number) * nodeWords + (offset >>> 5);
    const added = 32 - popCount(this.words[at] as number);
    this.words[at] = 0xffffffff;
    this.counts[node] = (this.counts[node] as number) + added;
    this.size += added;
  }

  /** False when it was not there. */
  delete(sequence: number): boolean {
    const offset = sequence % nodeSequences;
    const node = this.find(sequence - offset);
    if (node < 0) return false;
    const at = (this.slots[node] as number) * nodeWords + (offset >>> 5);
    const bit = 1 << (offset & 31);
    if (((this.words[at] as number) & bit) === 0) return false;
    this.words[at] = (this.words[at] as number) & ~bit;
    this.size--;
    if (--(this.counts[node] as number) === 0) this.removeNodes(node, 1);
    return true;
  }

  /** Removes every member below `sequence`. */
  deleteBelow(sequence: number): void {
    const offset = sequence % nodeSequences;
    const node = this.find(sequence - offset);
    if (node !== 0) this.removeNodes(0, node < 0 ? ~node : node);
    if (node < 0) return;
    const { words, counts } = this;
    for (let at = this.slots[0]! * nodeWords, left = offset; left > 0; at++, left -= 32) {
      const bits = words[at]! & (left < 32 ? (1 << left) - 1 : -1);
      if (bits === 0) continue;
      const removed = popCount(bits);
      words[at]! ^= bits;
      counts[0]! -= removed;
      this.size -= removed;
    }
    if (counts[0] === 0) this.removeNodes(0, 1);
  }

  /** Removes every member from `sequence` on. */
  deleteFrom(sequence: number): void {
    const base = sequence - (sequence % nodeSequences);
    const found = this.find(base);
    const behind = found < 0 ? ~found : found + 1;
    this.removeNodes(behind, this.bases.length - behind);
    for (let member = this.max; member >= sequence; member = this.max) this.delete(member);
  }

  clear(): void {
    this.removeNodes(0, this.bases.length);
    this.words = new Uint32Array(0);
    this.free.length = 0;
  }

  /** The lowest member from `sequence` on; -1 when there is none. */
  next(sequence: number): number {
    const offset = sequence % nodeSequences;
    let node = this.find(sequence - offset);
    let from = offset;
    if (node < 0) {
      node = ~node;
      from = 0;
    }
    for (; node < this.bases.length; node++, from = 0) {
      const found = this.scan(node, from, 0);
      if (found < nodeSequences) return (this.bases[node] as number) + found;
    }
    return -1;
  }

  /** The lowest sequence from `sequence` on that is not a member. */
  nextMissing(sequence: number): number {
    let at = sequence;
    for (;;) {
      const offset = at % nodeSequences;
      const node = this.find(at - offset);
      if (node < 0) return at;
      const found = this.scan(node, offset, 0xffffffff);
      at += found - offset;
      if (found < nodeSequences) return at;
    }
  }

  /** The highest sequence up to `sequence` that is not a member; -1 when there is none. */
  previousMissing(sequence: number): number {
    let at = sequence;
    while (at >= 0) {
      const offset = at % nodeSequences;
      const node = this.find(at - offset);
      if (node < 0) return at;
      const found = this.scanDown(node, offset);
      if (found >= 0) return at - offset + found;
      at -= offset + 1;
    }
    return -1;
  }

  /** How many members are below `sequence`. */
  countBelow(sequence: number): number {
    const offset = sequence % nodeSequences;
    const base = sequence - offset;
    const found = this.find(base);
    const whole = found < 0 ? ~found : found;
    let sum = 0;
    for (let node = 0; node < whole; node++) sum += this.counts[node] as number;
    if (found < 0) return sum;
    const start = (this.slots[found] as number) * nodeWords;
    for (let i = 0; i < offset >>> 5; i++) sum += popCount(this.words[start + i] as number);
    const rest = offset & 31;
    if (rest > 0) sum += popCount((this.word(found, offset) << (32 - rest)) >>> 0);
    return sum;
  }

  /** Members in order; `visit` returns false to stop, and must not change the set. */
  forEach(visit: (sequence: number) => boolean | undefined): void {
    for (let at = this.next(0); at >= 0; at = this.next(at + 1)) if (visit(at) === false) return;
  }

  /** Runs of members in order, both ends included; `visit` returns false to stop, and must not change the set. */
  ranges(visit: (first: number, last: number) => boolean | undefined, from = 0): void {
    for (let at = this.next(from); at >= 0;) {
      const end = this.nextMissing(at);
      if (visit(at, end - 1) === false) return;
      at = this.next(end);
    }
  }

  /** The first offset from `from` on whose bit differs from those of `same` (0 or all ones); 2048: none. */
  private scan(node: number, from: number, same: number): number {
    const start = (this.slots[node] as number) * nodeWords;
    let i = from >>> 5;
    let word = ((this.words[start + i] as number) ^ same) & (0xffffffff << (from & 31));
    while (word === 0) {
      if (++i === nodeWords) return nodeSequences;
      word = (this.words[start + i] as number) ^ same;
    }
    return i * 32 + 31 - Math.clz32(word & -word);
  }

  /** The last offset up to `from` whose bit is not set; -1: none. */
  private scanDown(node: number, from: number): number {
    const start = (this.slots[node] as number) * nodeWords;
    let i = from >>> 5;
    let word = ~(this.words[start + i] as number) & (0xffffffff >>> (31 - (from & 31)));
    while (word === 0) {
      if (--i < 0) return -1;
      word = ~(this.words[start + i] as number);
    }
    return i * 32 + 31 - Math.clz32(word);
  }

  private word(node: number, offset: number): number {
    return this.words[(this.slots[node] as number) * nodeWords + (offset >>> 5)] as number;
  }

  /** The node with this base; otherwise ~(where it belongs). */
  private find(base: number): number {
    const { bases } = this;
    if (bases[this.last] === base) return this.last;
    const low = firstAtLeast(bases, base);
    if (bases[low] !== base) return ~low;
    this.last = low;
    return low;
  }

  private insert(node: number, base: number): number {
    const slot = this.free.pop() ?? this.bases.length;
    if ((slot + 1) * nodeWords > this.words.length) {
      const grown = new Uint32Array(Math.max(nodeWords, this.words.length * 2));
      grown.set(this.words);
      this.words = grown;
    }
    if (node === this.bases.length) {
      this.bases.push(base);
      this.slots.push(slot);
      this.counts.push(0);
    } else {
      this.bases.splice(node, 0, base);
      this.slots.splice(node, 0, slot);
      this.counts.splice(node, 0, 0);
    }
    return node;
  }

  private removeNodes(node: number, number: number): void {
    if (number === 0) return;
    this.bases.splice(node, number);
    for (const slot of this.slots.splice(node, number)) {
      this.words.fill(0, slot * nodeWords, (slot + 1) * nodeWords);
      this.free.push(slot);
    }
    for (const count of this.counts.splice(node, number)) this.size -= count;
    if (this.bases.length === 0) this.free.length = 0;
  }

  // ---- on disk ----

  /** Writes version 2. */
  encode(to: ByteWriter): void {
    to.u8(magic);
    to.u8(version);
    to.u32(this.bases.length);
    to.u32(this.size);
    this.encodeTree(to, 0, this.bases.length);
  }

  private encodeTree(to: ByteWriter, from: number, end: number): void {
    if (from === end) return;
    const node = (from + end) >>> 1;
    const start = (this.slots[node] as number) * nodeWords;
    to.u64(this.bases[node] as number);
    for (let i = 0; i < nodeWords; i++) to.u32(this.words[start + i] as number);
    // The taller half is the left one, whose height is that of a full tree.
    to.u16(32 - Math.clz32(end - from));
    this.encodeTree(to, from, node);
    this.encodeTree(to, node + 1, end);
  }

  /** Reads versions 1 and 2, and moves the reader behind it. Throws StoreFormatError. */
  static decode(from: ByteReader): SequenceSet {
    const set = new SequenceSet();
    if (from.u8() !== magic) from.fail('no sequence set');
    const wide = from.u8();
    if (wide !== 1 && wide !== version) from.fail(`sequence set of version ${wide}`);
    const parts = wide === 1 ? nodesOfVersion1 : 1;
    const nodes = from.u32();
    const size = from.u32();
    if (nodes * (10 + parts * nodeWords * 4) > from.left) from.fail('sequence set cut off');
    for (let n = 0; n < nodes; n++) {
      const base = from.u64();
      if (base % (parts * nodeSequences) !== 0) from.fail('sequence set with an odd base');
      for (let part = 0; part < parts; part++) set.decodeNode(from, base + part * nodeSequences);
      from.u16();
    }
    if (set.size !== size) from.fail('sequence set with a wrong count');
    return set;
  }

  private decodeNode(from: ByteReader, base: number): void {
    if (this.find(base) >= 0) from.fail('sequence set with a node twice');
    const node = this.insert(~this.find(base), base);
    const start = (this.slots[node] as number) * nodeWords;
    let count = 0;
    for (let i = 0; i < nodeWords; i++) {
      const word = from.u32();
      this.words[start + i] = word;
      count += popCount(word);
    }
    this.counts[node] = count;
    this.size += count;
    if (count === 0) this.removeNodes(node, 1);
  }
}

function popCount(word: number): number {
  let bits = word - ((word >>> 1) & 0x55555555);
  bits = (bits & 0x33333333) + ((bits >>> 2) & 0x33333333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
