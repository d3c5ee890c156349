/**
 * Hot: the subject trie behind a sublist. Literal children hang in a small hash table keyed by the
 * token's hash, so that a match walks the subject's bytes without making a string. Budget: no
 * allocation per match. Guarded by the bench row request/reply.
 *
 * There is a node only where a subscription ends or the way forks. The tokens in between are the
 * `label` of the node below them, so a subscription costs at most three nodes however deep it is.
 * trie-paths.ts keeps that true. A `>` always has a node of its own.
 *
 * A table doubles without moving a child: its second half is a copy of the first, so two buckets share each
 * chain, and a search finds what it looks for. A pair is separated before it is changed, and one more with each
 * new child. So all are separated when the table is full again.
 */
import type { Subscription } from './subscription.ts';

const dot = 0x2e;
export const bucketsPerPart = 1024;

/** The hash of the token of `text` that begins at `start`. */
export type HashOf = (text: string, start: number) => number;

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
  /** The tokens between its parent and its subscriptions, with dots between them. */
  label: string;
  /** Of the first token, by which its parent finds it. */
  hash: number;
  parent: TrieNode | null = null;
  /** Its subscriptions may be in results of the cache. */
  isCached = false;
  /** Chain inside the parent's bucket. */
  nextInBucket: TrieNode | null = null;
  buckets: (TrieNode | null)[] | null = null;
  childCount = 0;
  /** The pairs of buckets below this index may still share their chains. */
  private sharedPairs = 0;
  /** The `*` and `>` children. */
  pwc: TrieNode | null = null;
  fwc: TrieNode | null = null;
  /** Head of the list of plain subscriptions. */
  plain: Subscription | null = null;
  groups: QueueGroup[] | null = null;

  constructor(label: string, hash: number) {
    this.label = label;
    this.hash = hash;
  }

  get root(): TrieNode {
    let top = this.parent ?? this;
    while (top.parent !== null) top = top.parent;
    return top;
  }

  /** The child whose label begins with the token of `subject` at `at`, which has this hash. */
  child(subject: string, hash: number, at = 0): TrieNode | null {
    const first = subject[at];
    if ((first === '*' || first === '>') && (subject[at + 1] ?? '.') === '.')
      return first === '*' ? this.pwc : this.fwc;
    if (this.buckets === null) return null;
    let node = this.buckets[hash & (this.buckets.length - 1)]!;
    for (; node !== null; node = node.nextInBucket!) {
      if (node.hash !== hash) continue;
      const { label } = node;
      for (let i = 0; ; i++) {
        const char = i < label.length ? label.charCodeAt(i) : dot;
        if (char !== (at + i < subject.length ? subject.charCodeAt(at + i) : dot)) break;
        if (char === dot) return node;
      }
    }
    return null;
  }

  addChild(node: TrieNode): TrieNode {
    node.parent = this;
    node.nextInBucket = null;
    if (node.label === '>') return (this.fwc = node);
    if (node.label === '*' || node.label.startsWith('*.')) return (this.pwc = node);
    this.buckets ??= [null, null];
    if (this.childCount >= this.buckets.length) {
      this.sharedPairs = this.buckets.length;
      this.buckets = this.buckets.concat(this.buckets);
    }
    const at = node.hash & (this.buckets.length - 1);
    if (this.sharedPairs > 0) {
      this.separate(--this.sharedPairs);
      this.separate(at);
    }
    node.nextInBucket = this.buckets[at]!;
    this.buckets[at] = node;
    this.childCount++;
    return node;
  }

  removeChild(node: TrieNode): void {
    if (this.fwc === node) this.fwc = null;
    else if (this.pwc === node) this.pwc = null;
    else if (--this.childCount > 0) this.relink(node, null);
    else {
      this.buckets = null;
      this.sharedPairs = 0;
    }
  }

  /** `next` has the first token of `child`, and takes its place. */
  replaceChild(child: TrieNode, next: TrieNode): void {
    next.parent = this;
    next.nextInBucket = null;
    if (this.pwc === child) this.pwc = next;
    else this.relink(child, next);
  }

  /** Takes `child` out of its chain, and puts `next` there. */
  private relink(child: TrieNode, next: TrieNode | null): void {
    const buckets = this.buckets!;
    const at = child.hash & (buckets.length - 1);
    if (this.sharedPairs > 0) this.separate(at);
    if (next !== null) next.nextInBucket = child.nextInBucket;
    let link = buckets[at]!;
    if (link === child) buckets[at] = next ?? child.nextInBucket;
    else {
      while (link.nextInBucket !== child) link = link.nextInBucket!;
      link.nextInBucket = next ?? child.nextInBucket;
    }
  }

  /** Afterwards this bucket shares its chain with no other. */
  private separate(at: number): void {
    const buckets = this.buckets!;
    const mask = buckets.length - 1;
    const twin = at ^ (buckets.length >> 1);
    let node = buckets[at]!;
    if (node !== buckets[twin]) return;
    buckets[at] = buckets[twin] = null;
    while (node !== null) {
      const next: TrieNode | null = node.nextInBucket;
      node.nextInBucket = buckets[node.hash & mask]!;
      buckets[node.hash & mask] = node;
      node = next!;
    }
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
}
