/**
 * The patterns of one permission list, each perhaps bound to queue groups. A small trie of tokens:
 * lists are built once and only read.
 *
 * A subject being looked up may have wildcards itself (a subscription's). As a filter, `foo.>` is
 * covered by `foo.>` and `>`; as the subject of a message, where `>` is an ordinary token, also by `foo.*`.
 */
import { BytePatterns } from '../subject/byte-patterns.ts';
import { isSubsetMatch } from '../subject/match.ts';
import { hasWildcard, splitTokens } from '../subject/tokens.ts';

export interface Pattern {
  readonly subject: string;
  /** Empty: for every subscription. */
  readonly queue: string;
}

export interface PatternMatch {
  /** Some pattern without a queue matched. */
  plain: boolean;
  /** The queues of the patterns that matched and have one. */
  queues: string[];
}

const dot = 0x2e;

class PatternNode {
  readonly next = new Map<string, PatternNode>();
  readonly queues: string[] = [];
  plain = false;

  child(token: string): PatternNode {
    let child = this.next.get(token);
    if (!child) this.next.set(token, (child = new PatternNode()));
    return child;
  }

  report(match: PatternMatch): void {
    if (this.plain) match.plain = true;
    match.queues.push(...this.queues);
  }
}

export class PatternSet {
  readonly patterns: readonly Pattern[];
  private readonly root = new PatternNode();
  private bytes: BytePatterns | undefined = undefined;

  /** Patterns must be valid subjects. */
  constructor(patterns: readonly Pattern[]) {
    this.patterns = patterns;
    for (const { subject, queue } of patterns) {
      let node = this.root;
      for (const token of splitTokens(subject)) node = node.child(token);
      if (queue === '') node.plain = true;
      else if (!node.queues.includes(queue)) node.queues.push(queue);
    }
  }

  match(subject: string, isFilter = false): PatternMatch {
    const match: PatternMatch = { plain: false, queues: [] };
    const tokens = splitTokens(subject);
    if (!tokens.includes('')) walk(this.root, { tokens, isFilter }, 0, match);
    return match;
  }

  /** Hot: `match(subject).plain` for the subject in `buffer[start, end)`. Only the first call allocates. */
  matchesBytes(buffer: Uint8Array, start: number, end: number): boolean {
    this.bytes ??= new BytePatterns(
      this.patterns.flatMap(({ subject, queue }) => (queue === '' ? subject : [])),
    );
    return this.bytes.matches(buffer, start, end) && !hasEmptyToken(buffer, start, end);
  }

  /** Does a pattern cover the subject, be it for everyone or for this queue? */
  covers(subject: string, queue: string, isFilter = false): boolean {
    const { plain, queues } = this.match(subject, isFilter);
    return plain || (queue !== '' && queueMatches(queue, queues));
  }
}

function hasEmptyToken(buffer: Uint8Array, start: number, end: number): boolean {
  let previous = dot;
  for (let at = start; at < end; at++) {
    const byte = buffer[at]!;
    if (byte === dot && previous === dot) return true;
    previous = byte;
  }
  return previous === dot;
}

function walk(
  node: PatternNode,
  asked: { readonly tokens: readonly string[]; readonly isFilter: boolean },
  at: number,
  match: PatternMatch,
): void {
  const token = asked.tokens[at];
  if (token === undefined) {
    node.report(match);
    return;
  }
  node.next.get('>')?.report(match);
  const star = node.next.get('*');
  if (star && !(asked.isFilter && token === '>')) walk(star, asked, at + 1, match);
  if (token === '*' || token === '>') return;
  const next = node.next.get(token);
  if (next) walk(next, asked, at + 1, match);
}

/** Is the queue named by one of these, which may have wildcards of their own? */
export function queueMatches(queue: string, names: readonly string[]): boolean {
  return names.some((name) => name === queue || (hasWildcard(name) && isSubsetMatch(queue, name)));
}
