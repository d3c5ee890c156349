/**
 * Hot: subjects with wildcards, each with the rule that it comes from. `matchesBytes` runs for each delivery to a user with denials
 * or rights, and allocates nothing. It compares bytes, because subjects that never repeat would defeat a cache.
 */
import { VerdictCache } from '../auth/verdict-cache.ts';
import { isSubsetMatch, subjectsCollide } from '../subject/match.ts';

export interface Ruled {
  readonly subject: string;
  /** As the configuration has it. */
  readonly rule: string;
}

const dot = 0x2e;
const anyToken = -1;
const anyRest = -2;
/** A longer list gets a cache in front of it. */
const uncachedMax = 32;
const cacheSlots = 256;

export class SubjectSet {
  readonly entries: readonly Ruled[];
  private readonly patterns: readonly Int16Array[];
  /** Which bytes a matching subject can begin with. */
  private readonly firstBytes: number[] = [0, 0, 0, 0, 0, 0, 0, 0];
  private readonly cache: VerdictCache | undefined;

  constructor(entries: readonly Ruled[]) {
    this.entries = entries;
    this.patterns = entries.map(({ subject }) => compile(subject));
    this.cache = entries.length > uncachedMax ? new VerdictCache(cacheSlots) : undefined;
    for (const [first = 0] of this.patterns) {
      if (first < 0) this.firstBytes.fill(-1);
      else this.firstBytes[first >> 5]! |= 1 << (first & 31);
    }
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

  /** Whether an entry matches the subject of a message, in which wildcards are ordinary tokens. */
  matchesBytes(buffer: Uint8Array, start: number, end: number): boolean {
    const first = buffer[start]!;
    if ((this.firstBytes[first >> 5]! & (1 << (first & 31))) === 0) return false;
    const { cache, patterns } = this;
    const known = cache === undefined ? -1 : cache.get(buffer, start, end);
    if (known >= 0) return known === 1;
    let found = false;
    for (let i = 0; i < patterns.length && !found; i++)
      found = matches(patterns[i]!, buffer, start, end);
    cache?.set(buffer, start, end, found);
    return found;
  }
}

function compile(subject: string): Int16Array {
  const tokens = subject.split('.').map((token) => {
    if (token === '*') return [anyToken];
    return token === '>' ? [anyRest] : [...Buffer.from(token, 'latin1')];
  });
  return Int16Array.from(tokens.flatMap((bytes, i) => (i === 0 ? bytes : [dot, ...bytes])));
}

function matches(pattern: Int16Array, buffer: Uint8Array, start: number, end: number): boolean {
  let at = start;
  for (let i = 0; i < pattern.length; i++) {
    if (at === end) return false;
    const wanted = pattern[i]!;
    if (wanted === anyRest) return true;
    if (wanted === anyToken) while (at < end && buffer[at] !== dot) at++;
    else if (buffer[at++] !== wanted) return false;
  }
  return at === end;
}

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
