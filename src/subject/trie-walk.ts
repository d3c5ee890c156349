/** Walks over whole parts of a sublist's trie: for reverse matches and lists, not for messages. */
import type { Subscription } from './subscription.ts';
import { bucketsPerPart, type HashOf, type TrieNode } from './trie.ts';

function collectNode(node: TrieNode, found: Subscription[]): void {
  for (let sub = node.plain; sub !== null; sub = sub.next) found.push(sub);
  if (node.groups === null) return;
  for (const group of node.groups) for (const sub of group.subs) found.push(sub);
}

/** Adds every subscription at or below `node`; without recursion, for a trie may be deep. */
export function collectBelow(node: TrieNode, found: Subscription[]): void {
  const waiting = [node];
  while (waiting.length > 0) collectNext(waiting, found);
}

/** The same in pieces of so many nodes, between which the trie may change: what comes or goes then may be missing. */
export function* piecesBelow(node: TrieNode, nodesMax: number): Generator<Subscription[], void> {
  const waiting = [node];
  const wide: WideNode[] = [];
  while (waiting.length + wide.length > 0) {
    const found: Subscription[] = [];
    for (let n = 0; n < nodesMax && waiting.length + wide.length > 0; n++) {
      if (waiting.length > 0) collectNext(waiting, found, wide);
      else takePart(wide, waiting);
    }
    yield found;
  }
}

/** A node with so many children that they are taken in parts. */
interface WideNode {
  readonly node: TrieNode;
  readonly parts: number;
  taken: number;
}

function takePart(wide: WideNode[], waiting: TrieNode[]): void {
  const last = wide.at(-1)!;
  last.node.collectChildren(waiting, last.taken, last.parts);
  if (++last.taken === last.parts) wide.pop();
}

function collectNext(waiting: TrieNode[], found: Subscription[], wide?: WideNode[]): void {
  const node = waiting.pop()!;
  collectNode(node, found);
  // The first child comes next.
  if (node.fwc !== null) waiting.push(node.fwc);
  if (node.pwc !== null) waiting.push(node.pwc);
  if (wide !== undefined && node.isWide) {
    wide.push({ node, parts: node.buckets!.length / bucketsPerPart, taken: 0 });
    return;
  }
  const from = waiting.length;
  node.collectChildren(waiting);
  reverseFrom(waiting, from);
}

function reverseFrom(list: TrieNode[], from: number): void {
  for (let i = from, j = list.length - 1; i < j; i++, j--) {
    const one = list[i]!;
    list[i] = list[j]!;
    list[j] = one;
  }
}

/** Adds the subscriptions that the wildcard `pattern` matches; without recursion, for a trie may be deep. */
export function reverseWalk(
  root: TrieNode,
  pattern: string[],
  found: Subscription[],
  hashOf: HashOf,
): void {
  /** Nodes whose own token has matched, each with the token of the pattern that comes next. */
  const waiting: [TrieNode, number][] = [[root, 0]];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const [node, from] = next;
    const at = passLabel(node, pattern, from);
    if (at === everything) collectBelow(node, found);
    else if (at === pattern.length) collectNode(node, found);
    else if (at !== nothing) {
      const children = childrenFor(node, pattern[at]!, hashOf);
      // A `>` of the pattern stays for the children, and one of a subscription ends the pattern.
      const behind = pattern[at] === '>' ? everything : at + 1;
      for (const child of children.reverse()) {
        waiting.push([child, child === node.fwc ? pattern.length : behind]);
      }
    }
  }
}

/** In the place of a position in a pattern: all that is below matches, or nothing does. */
const everything = -1;
const nothing = -2;

/** Where the pattern goes on behind the label of `node`, whose first token has matched. */
function passLabel({ label }: TrieNode, pattern: string[], from: number): number {
  if (from === everything) return from;
  let at = from;
  for (const token of label.split('.').slice(1)) {
    const wanted = pattern[at++];
    if (wanted === '>') return everything;
    if (wanted === undefined || (wanted !== '*' && token !== '*' && wanted !== token))
      return nothing;
  }
  return at;
}

function childrenFor(node: TrieNode, token: string, hashOf: HashOf): TrieNode[] {
  if (token !== '*' && token !== '>') {
    return [node.fwc, node.pwc, node.child(token, hashOf(token, 0))].filter((one) => one !== null);
  }
  const children: TrieNode[] = [];
  node.collectChildren(children);
  if (node.pwc !== null) children.push(node.pwc);
  if (node.fwc !== null) children.push(node.fwc);
  return children;
}
