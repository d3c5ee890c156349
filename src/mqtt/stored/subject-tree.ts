/**
 * Subjects with a sequence each, to be found by filters in a time that depends on what matches. There is a node only where a
 * subject ends or the way forks, so a subject costs little more than its bytes, however many tokens it has.
 */

import { ownCopy } from '../../base/own-copy.ts';
import { matchesSubject } from '../../subject/match.ts';
import { isWildcardToken, splitTokens } from '../../subject/tokens.ts';
import { sharedLength, tokenFrom } from '../../subject/trie-paths.ts';

interface TreeNode {
  /** All tokens from the root to here. */
  readonly subject: string;
  /** 0: no subject ends here. */
  sequence: number;
  /** Of its message. */
  bytes: number;
  /** By their first token behind `subject`. */
  children: Map<string, TreeNode> | undefined;
}

const missesPerStep = 64;

const nodeOf = (subject: string): TreeNode => ({
  subject,
  sequence: 0,
  bytes: 0,
  children: undefined,
});

/** Where the tokens of the children begin. */
const endOf = ({ subject }: TreeNode): number => (subject === '' ? 0 : subject.length + 1);

const keyBelow = (parent: TreeNode, subject: string): string => tokenFrom(subject, endOf(parent));

function setChild(parent: TreeNode, child: TreeNode): void {
  (parent.children ??= new Map()).set(ownCopy(keyBelow(parent, child.subject)), child);
}

export class SubjectTree {
  size = 0;
  private readonly root = nodeOf('');

  /** 0: it is not there. */
  sequenceOf(subject: string): number {
    return this.pathTo(subject)?.at(-1)?.sequence ?? 0;
  }

  bytesOf(subject: string): number {
    return this.pathTo(subject)?.at(-1)?.bytes ?? 0;
  }

  /** The nodes from the root to that of the subject; undefined when it has none. */
  private pathTo(subject: string): TreeNode[] | undefined {
    const path = [this.root];
    let node: TreeNode | undefined = this.root;
    while (node.subject.length < subject.length) {
      node = node.children?.get(keyBelow(node, subject));
      if (node === undefined) return undefined;
      path.push(node);
    }
    return node.subject === subject ? path : undefined;
  }

  /** The higher sequence stays. */
  add(subject: string, sequence: number, bytes = 0): void {
    let node = this.root;
    while (node.subject.length < subject.length) node = stepTowards(node, subject);
    if (node.sequence === 0) this.size++;
    if (sequence < node.sequence) return;
    node.sequence = sequence;
    node.bytes = bytes;
  }

  /** Unless its sequence is above `through`. Returns the sequence that it had, 0 if nothing was removed. */
  remove(subject: string, through: number): number {
    const path = this.pathTo(subject) ?? [];
    const node = path.at(-1);
    if (node === undefined || node.sequence === 0 || node.sequence > through) return 0;
    const { sequence } = node;
    node.sequence = 0;
    node.bytes = 0;
    this.size--;
    for (let i = path.length - 1; i > 0 && i >= path.length - 2; i--) tidy(path[i - 1]!, path[i]!);
    return sequence;
  }

  /** Undefined stands for many nodes that did not match, so that the caller can pause. The tree may change between two results. */
  *matching(filter: string): Generator<[subject: string, sequence: number] | undefined, void> {
    let misses = 0;
    const tokens = splitTokens(filter);
    const open = [{ from: 0, depth: 0, children: childrenFor(this.root, tokens, 0) }];
    for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
      const child: TreeNode | undefined = top.children.next().value;
      if (child === undefined) {
        open.pop();
        continue;
      }
      const own = splitTokens(child.subject.slice(top.from));
      const isOnTheWay = fits(own, tokens, top.depth);
      const { subject, sequence } = child;
      if (isOnTheWay && sequence > 0 && matchesSubject(filter, subject)) yield [subject, sequence];
      else if (++misses % missesPerStep === 0) yield undefined;
      const depth = top.depth + own.length;
      if (!isOnTheWay || child.children === undefined) continue;
      open.push({ from: endOf(child), depth, children: childrenFor(child, tokens, depth) });
    }
  }
}

/** The child of `parent` on the way to the subject, made or forked if need be. */
function stepTowards(parent: TreeNode, subject: string): TreeNode {
  const child = parent.children?.get(keyBelow(parent, subject));
  const from = endOf(parent);
  const length = child
    ? from + sharedLength(child.subject.slice(from), subject, from)
    : subject.length;
  if (length === child?.subject.length) return child;
  const made = nodeOf(ownCopy(subject.slice(0, length)));
  if (child !== undefined) setChild(made, child);
  setChild(parent, made);
  return made;
}

/** Drops a node that is neither an end nor a fork. It keeps its child, for a walk that has paused in it. */
function tidy(parent: TreeNode, node: TreeNode): void {
  if (node.children?.size === 0) node.children = undefined;
  if (node.sequence > 0 || (node.children?.size ?? 0) > 1) return;
  const [only] = node.children?.values() ?? [];
  if (only === undefined) parent.children!.delete(keyBelow(parent, node.subject));
  else setChild(parent, only);
}

/** What a filter wants at this depth; undefined: it has ended before. */
const wantedAt = (tokens: readonly string[], depth: number): string | undefined =>
  tokens[depth] ?? (tokens.at(-1) === '>' ? '>' : undefined);

function fits(own: readonly string[], tokens: readonly string[], depth: number): boolean {
  return own.every((token, i) => {
    const wanted = wantedAt(tokens, depth + i);
    return wanted !== undefined && (wanted === token || isWildcardToken(wanted));
  });
}

function childrenFor(
  { children }: TreeNode,
  tokens: readonly string[],
  depth: number,
): Iterator<TreeNode, undefined> {
  const wanted = wantedAt(tokens, depth);
  if (children === undefined || wanted === undefined) return [].values();
  if (isWildcardToken(wanted)) return children.values();
  const child = children.get(wanted);
  return (child === undefined ? [] : [child]).values();
}
