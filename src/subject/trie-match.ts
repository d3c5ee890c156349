/**
 * Hot: finds the subscriptions of a subject in a trie. Budget: no allocation. Guarded by the bench row request/reply.
 *
 * The subject is read where it lies, and only as far as the trie leads. A token is hashed only where a node has literal children.
 */
import type { MatchResult } from './match-result.ts';
import { roles } from './subscription.ts';
import type { TrieNode } from './trie.ts';

const dot = 0x2e;
const star = 0x2a;
const gt = 0x3e;

/** The nodes that are still to be tried, and where each label would begin. A subject may be too deep for recursion. */
const waiting: TrieNode[] = [];
const waitingAt: number[] = [];

/**
 * Adds to `result` what matches the subject in [start, end). `seed` is that of `Sublist.hashOf`. Returns true if no wildcard stood
 * beside another way. Then all subjects that match a subscription of the result have the same result.
 */
export function matchTrie(
  root: TrieNode,
  seed: number,
  buffer: Uint8Array,
  start: number,
  end: number,
  result: MatchResult,
): boolean {
  let isOnlyWay = true;
  /** No token is empty. Only a `>` has to ask, because it passes tokens that nobody else reads. */
  let isWellFormed: boolean | undefined;
  let node = root;
  let at = start;
  for (;;) {
    if (at > end) collect(node, result);
    else if (at >= 0) {
      const { fwc, buckets, pwc } = node;
      const ways = (fwc === null ? 0 : 1) + (pwc === null ? 0 : 1) + (buckets === null ? 0 : 1);
      if (ways > 1) isOnlyWay = false;
      if (fwc !== null && (isWellFormed ??= passPattern('>', buffer, at, end) > end))
        collect(fwc, result);
      if (buckets !== null) {
        let hash = seed;
        for (let i = at; i < end && buffer[i] !== dot; i++)
          hash = Math.imul(hash ^ buffer[i]!, 0x01000193);
        hash ^= hash >>> 15;
        let child = buckets[hash & (buckets.length - 1)]!;
        for (; child !== null; child = child.nextInBucket!) {
          if (child.hash !== hash) continue;
          waiting.push(child);
          waitingAt.push(at);
        }
      }
      // What is under the wildcard comes first.
      if (pwc !== null) {
        waiting.push(pwc);
        waitingAt.push(at);
      }
    }
    if (waiting.length === 0) return isOnlyWay;
    node = waiting.pop()!;
    at = passPattern(node.label, buffer, waitingAt.pop()!, end);
  }
}

/**
 * If the tokens in [start, end) begin with those of the valid `pattern`, returns where the next one begins, which is behind `end`
 * when there is none. Otherwise -1. No wildcard stands for an empty token.
 */
export function passPattern(
  pattern: string,
  buffer: Uint8Array,
  start: number,
  end: number,
): number {
  const last = pattern.length - 1;
  let at = start;
  for (let i = 0; i <= last; i++) {
    const char = pattern.charCodeAt(i);
    const isWildcard =
      (char === star || char === gt) &&
      (i === 0 || pattern.charCodeAt(i - 1) === dot) &&
      (i === last || pattern.charCodeAt(i + 1) === dot);
    if (!isWildcard) {
      if (at === end || buffer[at++] !== char) return -1;
      continue;
    }
    for (; ; at++) {
      if (at === end || buffer[at] === dot) return -1;
      while (at < end && buffer[at] !== dot) at++;
      if (char === star || at === end) break;
    }
  }
  return at === end || buffer[at] === dot ? at + 1 : -1;
}

function collect(node: TrieNode, result: MatchResult): void {
  if (!result.isScratch) node.isCached = true;
  const plain = result.plain.subs;
  for (let sub = node.plain; sub !== null; sub = sub.next) {
    if (sub.role === roles.remote) result.add(sub);
    else plain.push(sub);
  }
  if (node.groups === null) return;
  // The names of one node differ, so only the groups of other nodes need a search.
  const isFirst = result.groups.length === 0;
  for (const { name, subs } of node.groups) {
    const { members } = isFirst ? result.newGroup(name) : result.group(name);
    for (const sub of subs) {
      if (sub.role === roles.remote) result.add(sub);
      else members.add(sub);
    }
  }
}
