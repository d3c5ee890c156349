/** Subjects with a sequence each, to be found by filters in a time that depends on what matches. */

import { matchesSubject } from '../../subject/match.ts';
import { isWildcardToken, splitTokens } from '../../subject/tokens.ts';

interface TreeNode {
  /** 0: no subject ends here. */
  sequence: number;
  /** Of its message. */
  bytes: number;
  children: Map<string, TreeNode> | undefined;
}

/** Deeper tokens share one node, so that a subject of thousands of tokens costs little more than its bytes. */
const depthMax = 16;

function keysOf(subject: string): string[] {
  const tokens = splitTokens(subject);
  return tokens.length <= depthMax
    ? tokens
    : [...tokens.slice(0, depthMax), tokens.slice(depthMax).join('.')];
}

export class SubjectTree {
  size = 0;
  private readonly root: TreeNode = { sequence: 0, bytes: 0, children: undefined };

  /** 0: it is not there. */
  sequenceOf(subject: string): number {
    return this.find(subject)?.sequence ?? 0;
  }

  bytesOf(subject: string): number {
    return this.find(subject)?.bytes ?? 0;
  }

  private find(subject: string): TreeNode | undefined {
    let node: TreeNode | undefined = this.root;
    for (const key of keysOf(subject)) node = node?.children?.get(key);
    return node;
  }

  /** The higher sequence stays. */
  add(subject: string, sequence: number, bytes = 0): void {
    let node = this.root;
    for (const key of keysOf(subject)) {
      const children = (node.children ??= new Map<string, TreeNode>());
      node = children.get(key) ?? { sequence: 0, bytes: 0, children: undefined };
      children.set(key, node);
    }
    if (node.sequence === 0) this.size++;
    if (sequence < node.sequence) return;
    node.sequence = sequence;
    node.bytes = bytes;
  }

  /** Unless its sequence is above `through`. Returns the sequence that it had, 0 if nothing was removed. */
  remove(subject: string, through: number): number {
    const sequence = removeBelow(this.root, keysOf(subject), through);
    if (sequence > 0) this.size--;
    return sequence;
  }

  /** The tree may change between two results. */
  *matching(filter: string): Generator<[subject: string, sequence: number], void> {
    for (const found of walk(this.root, splitTokens(filter), 0, '')) {
      if (matchesSubject(filter, found[0])) yield found;
    }
  }
}

function removeBelow(node: TreeNode, [key, ...rest]: string[], through: number): number {
  if (key === undefined) {
    const removed = node.sequence > through ? 0 : node.sequence;
    node.sequence -= removed;
    return removed;
  }
  const child = node.children?.get(key);
  if (child === undefined) return 0;
  const sequence = removeBelow(child, rest, through);
  if (child.sequence === 0 && !child.children?.size) node.children?.delete(key);
  return sequence;
}

/** Everything on the way of the filter. */
function* walk(
  node: TreeNode,
  tokens: string[],
  depth: number,
  prefix: string,
): Generator<[string, number], void> {
  const token = tokens[depth] ?? (tokens.at(-1) === '>' ? '>' : undefined);
  const { children } = node;
  if (token === undefined || children === undefined) return;
  for (const key of isWildcardToken(token) || depth === depthMax ? children.keys() : [token]) {
    const child = children.get(key);
    if (child === undefined) continue;
    if (child.sequence > 0) yield [prefix + key, child.sequence];
    yield* walk(child, tokens, depth + 1, `${prefix}${key}.`);
  }
}
