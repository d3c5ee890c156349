import { type CritBitTree, type KeySource, noRef, sideOf } from './crit-bit-tree.ts';
import type { SubjectFilter } from './subject-filter.ts';

/**
 * Walks through the subjects that match a filter, in the order of their bytes. The walk can be interrupted at any
 * time: it remembers its last subject and finds its place again, whatever was added or removed meanwhile.
 *
 * A subject that does not match shows which others cannot, and they are passed over. So a filter like `*.name` costs a few steps
 * for each first token, however many subjects begin with that token.
 */
export class SubjectCursor {
  private readonly keys: KeySource;
  private readonly tree: CritBitTree;
  private readonly filter: SubjectFilter;
  /** What is to be walked first. */
  private ahead = noRef;
  /** Nodes whose right side is to be walked then; the top comes first. */
  private readonly stack: number[] = [];
  private version = -1;
  private started = false;
  /** Whether what `next` has found matches. */
  isMatch = false;
  private key = Buffer.alloc(64);
  private keyLength = 0;

  constructor(keys: KeySource, tree: CritBitTree, filter: SubjectFilter) {
    this.keys = keys;
    this.tree = tree;
    this.filter = filter;
  }

  /** The next entry that had to be looked at, whether or not it matches (`isMatch`); -1 at the end. */
  next(): number {
    if (!this.started) this.begin();
    else if (this.version !== this.tree.version) this.seek();
    const entry = this.pop();
    if (entry < 0) return -1;
    const { buffer, start, length } = this.keys.key(entry);
    this.remember(buffer, start, length);
    this.isMatch = this.filter.matches(buffer, start, start + length);
    if (!this.isMatch) this.passOver(this.filter.bitsToRefuse(buffer, start, start + length));
    return entry;
  }

  /** Leaves out the subjects that have so many bits in common with the last one. */
  private passOver(bits: number): void {
    const { stack, tree } = this;
    while (stack.length > 0 && tree.commonBits(stack[stack.length - 1]!) >= bits) stack.pop();
  }

  /** The subject is the one that was found last, or comes before it. */
  hasPassed(entry: number): boolean {
    const at = this.tree.difference(entry, this.key, 0, this.keyLength);
    const { buffer, start, length } = this.keys.key(entry);
    return at < 0 || sideOf(at, buffer, start, length) === 0;
  }

  /** The subject that was found last. */
  place(): Buffer {
    return Buffer.from(this.key.subarray(0, this.keyLength));
  }

  /** Goes on behind a subject, which need not be there. */
  moveBehind(subject: Buffer): void {
    this.remember(subject, 0, subject.length);
    this.started = true;
    this.version = -1;
  }

  private begin(): void {
    this.started = true;
    this.version = this.tree.version;
    const { bytes, prefixLength, isLiteral } = this.filter;
    if (isLiteral) {
      const near = this.tree.nearest(bytes, 0, prefixLength);
      if (near >= 0 && this.tree.difference(near, bytes, 0, prefixLength) < 0) this.ahead = ~near;
      return;
    }
    this.ahead = this.tree.below(bytes, prefixLength);
  }

  private pop(): number {
    let at = this.ahead;
    this.ahead = noRef;
    if (at === noRef) {
      const node = this.stack.pop();
      if (node === undefined) return -1;
      at = this.tree.child(node, 1);
    }
    for (; at >= 0; at = this.tree.child(at, 0)) this.stack.push(at);
    return ~at;
  }

  private remember(buffer: Buffer, start: number, length: number): void {
    if (length > this.key.length) this.key = Buffer.alloc(length * 2);
    for (let i = 0; i < length; i++) this.key[i] = buffer[start + i]!;
    this.keyLength = length;
  }

  /** The stack as it is right behind the remembered subject, which may be gone. */
  private seek(): void {
    const { tree, key, keyLength } = this;
    this.version = tree.version;
    this.stack.length = 0;
    if (this.filter.isLiteral) return;
    let ref = tree.below(this.filter.bytes, this.filter.prefixLength);
    if (ref === noRef) return;
    const near = tree.nearest(key, 0, keyLength, ref);
    const different = tree.difference(near, key, 0, keyLength);
    while (ref >= 0 && (different < 0 || tree.placeOf(ref) < different)) {
      const side = sideOf(tree.placeOf(ref), key, 0, keyLength);
      if (side === 0) this.stack.push(ref);
      ref = tree.child(ref, side);
    }
    if (different >= 0 && sideOf(different, key, 0, keyLength) === 0) this.ahead = ref;
  }
}
