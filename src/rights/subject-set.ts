/**
 * Hot: subjects with wildcards, each with the rule that it comes from. `matchesBytes` runs for each delivery to a user with denials
 * or rights, and allocates nothing.
 */
import { BytePatterns } from '../subject/byte-patterns.ts';
import { isSubsetMatch, subjectsCollide } from '../subject/match.ts';

export interface Ruled {
  readonly subject: string;
  /** As the configuration has it. */
  readonly rule: string;
}

export class SubjectSet {
  readonly entries: readonly Ruled[];
  private readonly patterns: BytePatterns;

  constructor(entries: readonly Ruled[]) {
    this.entries = entries;
    this.patterns = new BytePatterns(entries.map(({ subject }) => subject));
  }

  get isEmpty(): boolean {
    return this.entries.length === 0;
  }

  /** An entry that matches all that `filter` matches. */
  covering(filter: string): Ruled | undefined {
    return this.entries.find(({ subject }) => isSubsetMatch(filter, subject));
  }

  /** An entry that matches something that `filter` matches. */
  touching(filter: string): Ruled | undefined {
    return this.entries.find(({ subject }) => subjectsCollide(filter, subject));
  }

  /** The entry that matches the subject of a message. */
  matching(subject: string): Ruled | undefined {
    const bytes = Buffer.from(subject, 'latin1');
    return this.matchesBytes(bytes, 0, bytes.length) ? this.touching(subject) : undefined;
  }

  /** Whether an entry matches the subject of a message, in which wildcards are ordinary tokens. */
  matchesBytes(buffer: Uint8Array, start: number, end: number): boolean {
    return this.patterns.matches(buffer, start, end);
  }
}

export const setWithoutRules = (subjects: readonly string[]): SubjectSet =>
  new SubjectSet(subjects.map((subject) => ({ subject, rule: '' })));

/** The filter for all subjects that both match. Undefined if there are none. */
export function intersection(a: string, b: string): string | undefined {
  if (!subjectsCollide(a, b)) return undefined;
  const [left, right] = [a.split('.'), b.split('.')];
  const tokens: string[] = [];
  for (const [i, token] of left.entries()) {
    if (token === '>') return [...tokens, ...right.slice(i)].join('.');
    if (right[i] === '>') return [...tokens, ...left.slice(i)].join('.');
    tokens.push(token === '*' ? right[i]! : token);
  }
  return tokens.join('.');
}

export function hasPrefix(buffer: Uint8Array, start: number, end: number, prefix: Buffer): boolean {
  if (end - start < prefix.length) return false;
  // Prefixes differ most at their ends.
  for (let i = prefix.length - 1; i >= 0; i--) if (buffer[start + i] !== prefix[i]) return false;
  return true;
}
