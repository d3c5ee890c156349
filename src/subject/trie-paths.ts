/**
 * Makes and removes the node of a subject in a trie, so that only nodes with subscriptions or with a fork remain.
 *
 * A node keeps its subscriptions and children for life: a split puts a new node above it, and a merge drops the one above.
 * So a walk that pauses while the trie changes (trie-walk.ts) still meets everything that stays, and meets it once.
 */
import { ownCopy } from '../base/own-copy.ts';
import { type HashOf, TrieNode } from './trie.ts';

const dot = 0x2e;

/** The node of a valid subject, made if it is missing. */
export function makePath(root: TrieNode, subject: string, hashOf: HashOf): TrieNode {
  let node = root;
  for (let at = 0; at < subject.length; at += node.label.length + 1) {
    const hash = hashOf(subject, at);
    const child = node.child(subject, hash, at);
    if (child === null) {
      const rest = subject.slice(at);
      node = node.addChild(new TrieNode(rest.endsWith('.>') ? rest.slice(0, -2) : rest, hash));
    } else if (child.label.includes('.')) {
      const shared = sharedLength(child.label, subject, at);
      node = shared < child.label.length ? split(child, shared, hashOf) : child;
    } else node = child;
  }
  return node;
}

/** `leaf` has lost a subscription. */
export function prunePath(leaf: TrieNode): void {
  for (let node = leaf; node.parent !== null; node = node.parent) {
    if (node.plain !== null || node.groups !== null || node.fwc !== null) return;
    const ways = node.childCount + (node.pwc === null ? 0 : 1);
    // A paused walk may be in the middle of the children of a wide node.
    if (ways === 1 && !node.isWide) merge(node);
    if (ways > 0) return;
    node.parent.removeChild(node);
  }
}

/** Puts a new node above `lower`, which takes the first `length` characters of its label. */
function split(lower: TrieNode, length: number, hashOf: HashOf): TrieNode {
  // The fork may outlive the long subject whose beginning it has.
  const upper = new TrieNode(ownCopy(lower.label.slice(0, length)), lower.hash);
  lower.parent!.replaceChild(lower, upper);
  lower.label = lower.label.slice(length + 1);
  lower.hash = hashOf(lower.label, 0);
  upper.addChild(lower);
  return upper;
}

/** The only child of `upper` takes its place. */
function merge(upper: TrieNode): void {
  let lower = upper.pwc;
  for (let i = 0; lower === null; i++) lower = upper.buckets![i]!;
  lower.label = `${upper.label}.${lower.label}`;
  lower.hash = upper.hash;
  upper.parent!.replaceChild(upper, lower);
  // A paused walk may still come to it. It must find the child, but not the child's new neighbours in the bucket.
  upper.buckets = null;
  upper.pwc = lower;
}

/** The length of the whole tokens with which both `label`, and `subject` from `at` on, begin. */
export function sharedLength(label: string, subject: string, at: number): number {
  const most = Math.min(label.length, subject.length - at);
  let shared = 0;
  for (let i = 0; i <= most; i++) {
    const char = i < label.length ? label.charCodeAt(i) : dot;
    if (char !== (at + i < subject.length ? subject.charCodeAt(at + i) : dot)) break;
    if (char === dot) shared = i;
  }
  return shared;
}

/** The token that begins at `at`. */
export function tokenFrom(subject: string, at: number): string {
  const end = subject.indexOf('.', at);
  return subject.slice(at, end < 0 ? undefined : end);
}
