/**
 * Hot: tells whether any of some fixed patterns matches a subject, which is given as bytes. Budget: no allocation. The patterns form a
 * trie of bytes, so the time depends neither on their number nor on whether subjects repeat, as those of acknowledgements and keys do not.
 */

const dot = 0x2e;

class ByteNode {
  /** The bytes that lead here. */
  label: readonly number[];
  /** Their labels begin with different bytes. */
  children: ByteNode[] = [];
  /** Where the patterns go on that have a `*` here. */
  anyToken: ByteNode | undefined = undefined;
  /** A pattern has a `>` here. */
  takesRest = false;
  isEnd = false;

  constructor(label: readonly number[]) {
    this.label = label;
  }
}

export class BytePatterns {
  private readonly root = new ByteNode([]);

  /** The patterns must be valid subjects. */
  constructor(patterns: readonly string[]) {
    for (const pattern of patterns) this.add(pattern);
  }

  /** Wildcards in the subject are ordinary tokens. The wildcard of a pattern can also stand for an empty token. */
  matches(buffer: Uint8Array, start: number, end: number): boolean {
    return walk(this.root, buffer, start, end);
  }

  private add(pattern: string): void {
    let node = this.root;
    let literal: number[] = [];
    for (const [i, token] of pattern.split('.').entries()) {
      if (i > 0) literal.push(dot);
      if (token !== '*' && token !== '>') {
        for (let at = 0; at < token.length; at++) literal.push(token.charCodeAt(at));
        continue;
      }
      node = descend(node, literal);
      literal = [];
      if (token === '>') {
        node.takesRest = true;
        return;
      }
      node = node.anyToken ??= new ByteNode([]);
    }
    descend(node, literal).isEnd = true;
  }
}

/** The node that these bytes lead to. It is added if there is none. */
function descend(from: ByteNode, bytes: readonly number[]): ByteNode {
  let node = from;
  for (let at = 0; at < bytes.length; at += node.label.length) {
    const { children } = node;
    const index = children.findIndex(({ label }) => label[0] === bytes[at]);
    const child = children[index];
    if (child === undefined) {
      node = new ByteNode(bytes.slice(at));
      children.push(node);
      continue;
    }
    const shared = child.label.findIndex((byte, i) => byte !== bytes[at + i]);
    node = shared < 0 ? child : split(child, shared);
    children[index] = node;
  }
  return node;
}

/** Returns a new parent, which takes the first `length` bytes of the label. */
function split(node: ByteNode, length: number): ByteNode {
  const parent = new ByteNode(node.label.slice(0, length));
  node.label = node.label.slice(length);
  parent.children.push(node);
  return parent;
}

function walk(from: ByteNode, buffer: Uint8Array, start: number, end: number): boolean {
  let at = start;
  for (
    let node: ByteNode | undefined = from;
    node !== undefined;
    node = childOf(node, buffer[at]!)
  ) {
    const { label, anyToken } = node;
    if (end - at < label.length) return false;
    for (let i = 1; i < label.length; i++) if (buffer[at + i] !== label[i]) return false;
    at += label.length;
    if (at === end) return node.isEnd;
    if (node.takesRest) return true;
    if (anyToken === undefined) continue;
    let tokenEnd = at;
    while (tokenEnd < end && buffer[tokenEnd] !== dot) tokenEnd++;
    if (walk(anyToken, buffer, tokenEnd, end)) return true;
  }
  return false;
}

function childOf({ children }: ByteNode, byte: number): ByteNode | undefined {
  for (let i = 0; i < children.length; i++) if (children[i]!.label[0] === byte) return children[i];
  return undefined;
}
