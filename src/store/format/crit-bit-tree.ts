/**
 * Hot: subjects in the order of their bytes, so that those with a common beginning lie together.
 *
 * A crit-bit tree: an inner node names the first bit in which the subjects below it differ, the left child
 * has 0 there. n subjects have n - 1 nodes of 12 bytes and no copy of any byte: leaves are numbers of entries,
 * whose bytes the owner has. A subject counts as followed by zeros, which no subject contains.
 *
 * A reference to a child is a node's number, or ~entry. The place of a bit is one number that grows with the
 * order of bits: byte × 256 + (255 without the bit).
 */
import { PagedWords } from './paged-words.ts';

/** Where the bytes of an entry are. */
export interface KeySource {
  keyBuffer(entry: number): Buffer;
  keyStart(entry: number): number;
  keyLength(entry: number): number;
}

/** No child: the tree is empty. */
export const noRef = 0x7fffffff;
const place = 0;
const left = 1;
/** The nodes that an insert has passed. */
const path: number[] = [];

export class CritBitTree {
  root = noRef;
  /** Changes whenever the tree does. */
  version = 0;
  private readonly nodes = new PagedWords(3);
  private readonly keys: KeySource;

  constructor(keys: KeySource) {
    this.keys = keys;
  }

  get bytes(): number {
    return this.nodes.bytes;
  }

  clear(): void {
    this.nodes.clear();
    this.root = noRef;
    this.version++;
  }

  placeOf(node: number): number {
    return this.nodes.get(node, place);
  }

  /** How many bits all subjects below a node have in common. */
  commonBits(node: number): number {
    const at = this.placeOf(node);
    return (at >>> 8) * 8 + Math.clz32(~at & 255) - 24;
  }

  /** `side` 0 is left, 1 right. */
  child(node: number, side: number): number {
    return this.nodes.get(node, left + side) | 0;
  }

  /** The entry whose subject agrees longest with the key; -1 when empty. */
  nearest(buffer: Buffer, start: number, length: number, from = this.root): number {
    if (from === noRef) return -1;
    let ref = from;
    while (ref >= 0) ref = this.child(ref, sideOf(this.placeOf(ref), buffer, start, length));
    return ~ref;
  }

  /** The place of the first bit in which an entry differs from the key; -1: equal. */
  difference(entry: number, buffer: Buffer, start: number, length: number): number {
    const other = this.keys.keyBuffer(entry);
    const at = this.keys.keyStart(entry);
    const size = this.keys.keyLength(entry);
    const common = Math.min(length, size);
    let i = 0;
    while (i < common && buffer[start + i] === other[at + i]) i++;
    if (i === length && i === size) return -1;
    const a = i < length ? buffer[start + i]! : 0;
    const b = i < size ? other[at + i]! : 0;
    return (i << 8) | (255 ^ (1 << (31 - Math.clz32(a ^ b))));
  }

  /** The entry is not in the tree yet, and its bytes are those of no other. */
  insert(entry: number): void {
    const buffer = this.keys.keyBuffer(entry);
    const start = this.keys.keyStart(entry);
    const length = this.keys.keyLength(entry);
    this.version++;
    if (this.root === noRef) {
      this.root = ~entry;
      return;
    }
    let depth = 0;
    let ref = this.root;
    for (; ref >= 0; ref = this.child(ref, sideOf(this.placeOf(ref), buffer, start, length))) {
      path[depth++] = ref;
    }
    const at = this.difference(~ref, buffer, start, length);
    // The new node belongs near the leaf as a rule, so its place is looked for from there.
    while (depth > 0 && this.placeOf(path[depth - 1]!) >= at) ref = path[--depth]!;
    const parent = depth === 0 ? -1 : path[depth - 1]!;
    const side = parent < 0 ? 0 : sideOf(this.placeOf(parent), buffer, start, length);
    const node = this.nodes.allocate();
    const own = sideOf(at, buffer, start, length);
    this.nodes.set(node, place, at);
    this.nodes.set(node, left + own, ~entry);
    this.nodes.set(node, left + 1 - own, ref);
    this.link(parent, side, node);
  }

  /** The entry is in the tree. */
  remove(entry: number): void {
    const buffer = this.keys.keyBuffer(entry);
    const start = this.keys.keyStart(entry);
    const length = this.keys.keyLength(entry);
    let above = -1;
    let aboveSide = 0;
    let parent = -1;
    let side = 0;
    let ref = this.root;
    while (ref >= 0) {
      above = parent;
      aboveSide = side;
      parent = ref;
      side = sideOf(this.placeOf(ref), buffer, start, length);
      ref = this.child(ref, side);
    }
    this.version++;
    if (parent < 0) this.root = noRef;
    else {
      this.link(above, aboveSide, this.child(parent, 1 - side));
      this.nodes.free(parent);
    }
  }

  private link(parent: number, side: number, ref: number): void {
    if (parent < 0) this.root = ref;
    else this.nodes.set(parent, left + side, ref);
  }

  /** What holds exactly the subjects that begin with the prefix; `noRef`: none does. */
  below(prefix: Buffer, length: number): number {
    let ref = this.root;
    if (ref === noRef || length === 0) return ref;
    while (ref >= 0 && this.placeOf(ref) >>> 8 < length) {
      ref = this.child(ref, sideOf(this.placeOf(ref), prefix, 0, length));
    }
    let leaf = ref;
    while (leaf >= 0) leaf = this.child(leaf, 0);
    const different = this.difference(~leaf, prefix, 0, length);
    return different < 0 || different >>> 8 >= length ? ref : noRef;
  }
}

/** On which side of a node with this place a key lies. */
export function sideOf(at: number, buffer: Buffer, start: number, length: number): number {
  const byte = at >>> 8;
  return (1 + ((at & 255) | (byte < length ? buffer[start + byte]! : 0))) >> 8;
}
