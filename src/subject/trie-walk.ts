/** Walks over whole parts of a sublist's trie: for reverse matches and lists, not for messages. */
import type { Subscription } from './subscription.ts';
import type { TrieNode } from './trie.ts';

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
  while (waiting.length > 0) {
    const found: Subscription[] = [];
    for (let n = 0; n < nodesMax && waiting.length > 0; n++) collectNext(waiting, found);
    yield found;
  }
}

function collectNext(waiting: TrieNode[], found: Subscription[]): void {
  const node = waiting.pop()!;
  collectNode(node, found);
  // The first child comes next.
  if (node.fwc !== null) waiting.push(node.fwc);
  if (node.pwc !== null) waiting.push(node.pwc);
  if (node.buckets === null) return;
  const from = waiting.length;
  for (const head of node.buckets) {
    for (let child = head; child !== null; child = child.nextInBucket) waiting.push(child);
  }
  reverseFrom(waiting, from);
}

function reverseFrom(list: TrieNode[], from: number): void {
  for (let i = from, j = list.length - 1; i < j; i++, j--) {
    const one = list[i]!;
    list[i] = list[j]!;
    list[j] = one;
  }
}

function forEachChild(node: TrieNode, visit: (child: TrieNode) => void): void {
  for (const head of node.buckets ?? []) {
    for (let child = head; child !== null; child = child.nextInBucket) visit(child);
  }
  if (node.pwc !== null) visit(node.pwc);
  if (node.fwc !== null) visit(node.fwc);
}

/** Adds the subscriptions that the wildcard `pattern` matches; without recursion, for a trie may be deep. */
export function reverseWalk(
  root: TrieNode,
  pattern: string[],
  found: Subscription[],
  hashOf: (token: string) => number,
): void {
  /** Nodes whose own token has matched, each with the token of the pattern that comes next. */
  const waiting: [TrieNode, number][] = [[root, 0]];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const [node, from] = next;
    const at = passTail(node, pattern, from);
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

/** Where the pattern goes on behind the tail of `node`. */
function passTail({ tail }: TrieNode, pattern: string[], from: number): number {
  if (from === everything || tail === '') return from;
  let at = from;
  for (const token of tail.split('.')) {
    const wanted = pattern[at++];
    if (wanted === '>') return everything;
    if (wanted === undefined || (wanted !== '*' && token !== '*' && wanted !== token))
      return nothing;
  }
  return at;
}

function childrenFor(node: TrieNode, token: string, hashOf: (token: string) => number): TrieNode[] {
  if (token !== '*' && token !== '>') {
    return [node.fwc, node.pwc, node.child(token, hashOf(token))].filter((one) => one !== null);
  }
  const children: TrieNode[] = [];
  forEachChild(node, (child) => children.push(child));
  return children;
}
