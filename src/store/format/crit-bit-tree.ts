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
import type { Slot } from './byte-slots.ts';
import { PagedWords } from './paged-words.ts';

/** Where the bytes of an entry are. */
export interface KeySource {
  key(entry: number): Slot;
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

  /** The child on whose side a key lies. */
  private toward(node: number, buffer: Buffer, start: number, length: number): number {
    const page = this.nodes.open(node);
    const { at } = this.nodes;
    return page[at + left + sideOf(page[at + place]!, buffer, start, length)]! | 0;
  }

  /** The entry whose subject agrees longest with the key; -1 when empty. */
  nearest(buffer: Buffer, start: number, length: number, from = this.root): number {
    if (from === noRef) return -1;
    let ref = from;
    while (ref >= 0) ref = this.toward(ref, buffer, start, length);
    return ~ref;
  }

  /** The place of the first bit in which an entry differs from the key; -1: equal. */
  difference(entry: number, buffer: Buffer, start: number, length: number): number {
    const { buffer: other, start: at, length: size } = this.keys.key(entry);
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
    const { buffer, start, length } = this.keys.key(entry);
    this.version++;
    if (this.root === noRef) {
      this.root = ~entry;
      return;
    }
    let depth = 0;
    let ref = this.root;
    for (; ref >= 0; ref = this.toward(ref, buffer, start, length)) {
      path[depth++] = ref;
    }
    const at = this.difference(~ref, buffer, start, length);
    // The new node belongs near the leaf as a rule, so its place is looked for from there.
    while (depth > 0 && this.placeOf(path[depth - 1]!) >= at) ref = path[--depth]!;
    const node = this.nodes.allocate();
    const own = sideOf(at, buffer, start, length);
    const page = this.nodes.open(node);
    page[this.nodes.at + place] = at;
    page[this.nodes.at + left + own] = ~entry;
    page[this.nodes.at + left + 1 - own] = ref;
    this.replace(depth === 0 ? -1 : path[depth - 1]!, ref, node);
  }

  /** The entry is in the tree. */
  remove(entry: number): void {
    const { buffer, start, length } = this.keys.key(entry);
    let above = -1;
    let parent = -1;
    for (let ref = this.root; ref >= 0; ref = this.toward(ref, buffer, start, length)) {
      above = parent;
      parent = ref;
    }
    this.version++;
    if (parent < 0) this.root = noRef;
    else {
      const first = this.child(parent, 0);
      this.replace(above, parent, first === ~entry ? this.child(parent, 1) : first);
      this.nodes.free(parent);
    }
  }

  /** Puts `ref` in the place of a child. The root has the parent -1. */
  private replace(parent: number, child: number, ref: number): void {
    if (parent < 0) this.root = ref;
    else this.nodes.set(parent, this.child(parent, 0) === child ? left : left + 1, ref);
  }

  /** What holds exactly the subjects that begin with the prefix; `noRef`: none does. */
  below(prefix: Buffer, length: number): number {
    let ref = this.root;
    if (ref === noRef || length === 0) return ref;
    while (ref >= 0 && this.placeOf(ref) >>> 8 < length) {
      ref = this.toward(ref, prefix, 0, length);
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
