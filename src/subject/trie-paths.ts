/**
 * Makes and removes the node of a subject in a trie, so that only nodes with subscriptions or with a fork remain.
 *
 * A node keeps its subscriptions and children for life: a split puts a new node above it, and a merge drops the one above.
 * So a walk that pauses while the trie changes (trie-walk.ts) still meets everything that stays, and meets it once.
 */
import { ownCopy } from '../base/own-copy.ts';
import { endsToken, TrieNode } from './trie.ts';

type HashOf = (token: string) => number;

/** The node of a valid subject, made if it is missing. */
export function makePath(root: TrieNode, subject: string, hashOf: HashOf): TrieNode {
  let node = root;
  for (let at = 0; at < subject.length;) {
    const token = tokenFrom(subject, at);
    const hash = hashOfToken(token, hashOf);
    at += token.length + 1;
    let child = childFor(node, token, hash);
    if (child === null) {
      child = new TrieNode(node, token, hash);
      setTail(child, subject.slice(at, subject.endsWith('.>') ? -2 : undefined));
      attach(node, child);
    } else {
      const shared = sharedLength(child.tail, subject, at);
      if (shared < child.tail.length) child = split(child, shared, hashOf);
    }
    if (child.tail !== '') at += child.tail.length + 1;
    node = child;
  }
  return node;
}

/** `leaf` has lost a subscription. */
export function prunePath(leaf: TrieNode): void {
  let node = leaf;
  while (node.isEmpty && node.parent !== null) {
    const parent = node.parent;
    if (parent.pwc === node) parent.pwc = null;
    else if (parent.fwc === node) parent.fwc = null;
    else parent.removeChild(node);
    node = parent;
  }
  const isPassage = node.plain === null && node.groups === null && node.fwc === null;
  const ways = node.childCount + (node.pwc === null ? 0 : 1);
  // A paused walk may be in the middle of the children of a wide node.
  if (isPassage && ways === 1 && node.parent !== null && !node.isWide) merge(node);
}

/** Puts a new node above `lower`, which ends behind the first `length` characters of its tail. */
function split(lower: TrieNode, length: number, hashOf: HashOf): TrieNode {
  const { tail } = lower;
  // The fork may outlive the long subject whose beginning it has.
  const upper = new TrieNode(null, ownCopy(lower.token), lower.hash);
  setTail(upper, ownCopy(tail.slice(0, length)));
  lower.parent!.replaceChild(lower, upper);
  const from = length === 0 ? 0 : length + 1;
  lower.token = tokenFrom(tail, from);
  lower.hash = hashOfToken(lower.token, hashOf);
  lower.tail = tail.slice(from + lower.token.length + 1);
  lower.tailTokens -= upper.tailTokens + 1;
  lower.parent = upper;
  attach(upper, lower);
  return upper;
}

/** The only child of `upper` takes its place. */
function merge(upper: TrieNode): void {
  const lower = upper.pwc ?? upper.buckets!.find((head) => head !== null)!;
  const head = upper.tail === '' ? lower.token : `${upper.tail}.${lower.token}`;
  lower.tail = lower.tail === '' ? head : `${head}.${lower.tail}`;
  lower.tailTokens += upper.tailTokens + 1;
  lower.token = upper.token;
  lower.hash = upper.hash;
  upper.parent!.replaceChild(upper, lower);
  // A paused walk may still come to it. It must find the child, but not the child's new neighbours in the bucket.
  upper.buckets = null;
  upper.pwc = lower;
}

function attach(parent: TrieNode, child: TrieNode): void {
  if (child.token === '*') parent.pwc = child;
  else if (child.token === '>') parent.fwc = child;
  else parent.addChild(child);
}

function childFor(node: TrieNode, token: string, hash: number): TrieNode | null {
  if (token === '*') return node.pwc;
  return token === '>' ? node.fwc : node.child(token, hash);
}

function setTail(node: TrieNode, tail: string): void {
  let tokens = tail === '' ? 0 : 1;
  for (let at = tail.indexOf('.'); at >= 0; at = tail.indexOf('.', at + 1)) tokens++;
  node.tail = tail;
  node.tailTokens = tokens;
}

/** The length of the whole tokens with which both `tail`, and `subject` from `at` on, begin. */
export function sharedLength(tail: string, subject: string, at: number): number {
  if (tail === '') return 0;
  if (subject.startsWith(tail, at) && endsToken(subject, at + tail.length)) return tail.length;
  const most = Math.min(tail.length, subject.length - at);
  let same = 0;
  while (same < most && tail.charCodeAt(same) === subject.charCodeAt(at + same)) same++;
  if (same === 0 || (endsToken(tail, same) && endsToken(subject, at + same))) return same;
  return Math.max(0, tail.lastIndexOf('.', same - 1));
}

/** The token that begins at `at`. */
export function tokenFrom(subject: string, at: number): string {
  const end = subject.indexOf('.', at);
  return subject.slice(at, end < 0 ? undefined : end);
}

const hashOfToken = (token: string, hashOf: HashOf): number =>
  token === '*' || token === '>' ? 0 : hashOf(token);
