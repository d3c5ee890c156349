/**
 * Hot: the subject trie behind a sublist. Literal children hang in a small hash table keyed by the
 * token's hash, so that a match walks the subject's bytes without making a string. Budget: no
 * allocation per match. Guarded by the bench row request/reply.
 *
 * There is a node only where a subscription ends or the way forks. The tokens in between are the
 * `tail` of the node below them, so a subscription costs at most three nodes however deep it is.
 * trie-paths.ts keeps that true. A `>` is never part of a tail.
 *
 * A table doubles without moving a child: its second half is a copy of the first, so two buckets share each
 * chain, and a search finds what it looks for. A pair is separated before it is changed, and one more with each
 * new child. So all are separated when the table is full again.
 */
import type { Subscription } from './subscription.ts';

const dot = 0x2e;
const star = 0x2a;
export const bucketsPerPart = 1024;

/** The members of one queue group on one subject. Never empty. */
export class QueueGroup {
  readonly name: string;
  readonly subs: Subscription[] = [];

  constructor(name: string) {
    this.name = name;
  }

  add(sub: Subscription): void {
    sub.groupAt = this.subs.length;
    this.subs.push(sub);
  }

  /** The last one takes its place; false when it was not here. */
  remove(sub: Subscription): boolean {
    const at = sub.groupAt;
    if (this.subs[at] !== sub) return false;
    const last = this.subs.pop()!;
    if (last === sub) return true;
    this.subs[at] = last;
    last.groupAt = at;
    return true;
  }
}

export class TrieNode {
  /** By which its parent finds it. */
  token: string;
  hash: number;
  parent: TrieNode | null;
  /** The tokens between `token` and this node's subscriptions, with dots between them. */
  tail = '';
  tailTokens = 0;
  /** Chain inside the parent's bucket. */
  nextInBucket: TrieNode | null = null;
  buckets: (TrieNode | null)[] | null = null;
  childCount = 0;
  /** The `*` and `>` children. */
  pwc: TrieNode | null = null;
  fwc: TrieNode | null = null;
  /** Head of the list of plain subscriptions. */
  plain: Subscription | null = null;
  groups: QueueGroup[] | null = null;

  constructor(parent: TrieNode | null, token: string, hash: number) {
    this.parent = parent;
    this.token = token;
    this.hash = hash;
  }

  get root(): TrieNode {
    let top = this.parent ?? this;
    while (top.parent !== null) top = top.parent;
    return top;
  }

  child(token: string, hash: number): TrieNode | null {
    if (this.buckets === null) return null;
    let node = this.buckets[hash & (this.buckets.length - 1)]!;
    while (node !== null && (node.hash !== hash || node.token !== token)) node = node.nextInBucket!;
    return node;
  }

  /** The literal child whose token is the bytes [start, end). */
  childOf(buffer: Uint8Array, start: number, end: number, hash: number): TrieNode | null {
    const buckets = this.buckets;
    if (buckets === null) return null;
    let node: TrieNode | null = buckets[hash & (buckets.length - 1)]!;
    while (node !== null) {
      if (node.hash === hash && sameBytes(node.token, buffer, start, end)) return node;
      node = node.nextInBucket;
    }
    return null;
  }

  addChild(node: TrieNode): void {
    this.buckets ??= [null, null];
    if (this.childCount >= this.buckets.length) this.buckets = this.buckets.concat(this.buckets);
    this.ownBucket(this.childCount);
    const at = this.ownBucket(node.hash);
    node.nextInBucket = this.buckets[at]!;
    this.buckets[at] = node;
    this.childCount++;
  }

  removeChild(node: TrieNode): void {
    const buckets = this.buckets!;
    const at = this.ownBucket(node.hash);
    let link = buckets[at]!;
    if (link === node) buckets[at] = node.nextInBucket;
    else {
      while (link.nextInBucket !== node) link = link.nextInBucket!;
      link.nextInBucket = node.nextInBucket;
    }
    this.childCount--;
    if (this.childCount === 0) this.buckets = null;
  }

  /** `next` has the token of `child`, and takes its place. */
  replaceChild(child: TrieNode, next: TrieNode): void {
    next.parent = this;
    if (this.pwc === child) {
      this.pwc = next;
      next.nextInBucket = null;
      return;
    }
    const buckets = this.buckets!;
    const at = this.ownBucket(child.hash);
    next.nextInBucket = child.nextInBucket;
    let link = buckets[at]!;
    if (link === child) buckets[at] = next;
    else {
      while (link.nextInBucket !== child) link = link.nextInBucket!;
      link.nextInBucket = next;
    }
  }

  /** Whether the tokens from `at` on begin with the tail. `starts` and `ends` hold enough of them. */
  tailMatches(buffer: Uint8Array, starts: Int32Array, ends: Int32Array, at: number): boolean {
    const { tail } = this;
    let from = 0;
    for (let i = at, last = at + this.tailTokens; i < last; i++) {
      if (tail.charCodeAt(from) === star && endsToken(tail, from + 1)) {
        from += 2;
        continue;
      }
      const end = ends[i]!;
      if (from + end - starts[i]! > tail.length) return false;
      for (let byte = starts[i]!; byte < end; byte++) {
        if (tail.charCodeAt(from++) !== buffer[byte]) return false;
      }
      if (!endsToken(tail, from++)) return false;
    }
    return true;
  }

  /** The index of the bucket for `hash`, which shares its chain with no other afterwards. */
  private ownBucket(hash: number): number {
    const buckets = this.buckets!;
    const mask = buckets.length - 1;
    const at = hash & mask;
    const twin = at ^ (buckets.length >> 1);
    let node = buckets[at]!;
    if (node !== buckets[twin]) return at;
    buckets[at] = buckets[twin] = null;
    while (node !== null) {
      const next: TrieNode | null = node.nextInBucket;
      node.nextInBucket = buckets[node.hash & mask]!;
      buckets[node.hash & mask] = node;
      node = next!;
    }
    return at;
  }

  /**
   * Adds the literal children whose hash leaves `rest` when divided by `parts`, a power of two. A child stays in its
   * part however the table changes.
   */
  collectChildren(found: TrieNode[], rest = 0, parts = 1): void {
    const { buckets } = this;
    if (buckets === null) return;
    const mask = buckets.length - 1;
    for (let at = rest & mask; at <= mask; at += parts) {
      for (let child = buckets[at]!; child !== null; child = child.nextInBucket!) {
        if ((child.hash & mask) === at && (child.hash & (parts - 1)) === rest) found.push(child);
      }
    }
  }

  /** A walk in pieces takes its children a part at a time. */
  get isWide(): boolean {
    return this.buckets !== null && this.buckets.length > bucketsPerPart;
  }

  addSubscription(sub: Subscription): void {
    if (sub.queue !== '') {
      this.groups ??= [];
      let group = this.groups.find((g) => g.name === sub.queue);
      if (group === undefined) {
        group = new QueueGroup(sub.queue);
        this.groups.push(group);
      }
      group.add(sub);
      return;
    }
    sub.next = this.plain;
    sub.prev = null;
    if (this.plain !== null) this.plain.prev = sub;
    this.plain = sub;
  }

  /** Returns false when the subscription was not here. */
  removeSubscription(sub: Subscription): boolean {
    if (sub.queue !== '') return this.removeQueueSubscription(sub);
    if (sub.prev === null && this.plain !== sub) return false;
    if (sub.prev !== null) sub.prev.next = sub.next;
    else this.plain = sub.next;
    if (sub.next !== null) sub.next.prev = sub.prev;
    sub.next = sub.prev = null;
    return true;
  }

  private removeQueueSubscription(sub: Subscription): boolean {
    const group = this.groups?.find((g) => g.name === sub.queue);
    if (!group?.remove(sub)) return false;
    if (group.subs.length === 0) {
      this.groups!.splice(this.groups!.indexOf(group), 1);
      if (this.groups!.length === 0) this.groups = null;
    }
    return true;
  }

  get isEmpty(): boolean {
    return (
      this.plain === null &&
      this.groups === null &&
      this.childCount === 0 &&
      this.pwc === null &&
      this.fwc === null
    );
  }
}

/** A token of `subject` ends before `at`. */
export function endsToken(subject: string, at: number): boolean {
  return at === subject.length || subject.charCodeAt(at) === dot;
}

function sameBytes(token: string, buffer: Uint8Array, start: number, end: number): boolean {
  const length = end - start;
  if (token.length !== length) return false;
  for (let i = 0; i < length; i++) {
    if (token.charCodeAt(i) !== buffer[start + i]) return false;
  }
  return true;
}
