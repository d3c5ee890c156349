/**
 * Hot: the sublist of one account: every subscription in a trie, and in front of it a cache of
 * results found by the hash of the subject's bytes. Budget: no allocation per match; one per result
 * admitted. Guarded by the bench rows 1:1, 1,000 subjects, and 1,000 subjects under SUB/UNSUB churn.
 *
 * - The hash is seeded per process, so that nobody can choose subjects that collide.
 * - A subject enters the cache when it is seen for the second time (`seen` remembers hashes), so
 *   reply inboxes, which are used once, do not push out the subjects that repeat. A first sight
 *   is matched on the trie into a reused scratch result.
 * - An interest change patches the results it matches and nothing else: a literal finds its result
 *   by hash; a wildcard walks the results that share its first token (all, when that is a wildcard).
 * - The cache is bounded, and takes no long subjects; a sweep with a second-chance bit makes room.
 * - Walks are paid for by matches: who changes wildcards faster than messages flow finds the cache
 *   emptied, and the changes cheap.
 *
 * Subjects are latin1 strings of their bytes. The obvious reference is match.ts.
 */
import { MatchResult } from './match-result.ts';
import { markQueuePrefix, roles, type Subscription } from './subscription.ts';
import { TrieNode } from './trie.ts';
import { makePath, prunePath } from './trie-paths.ts';
import { collectBelow, piecesBelow, reverseWalk } from './trie-walk.ts';
import { isInsertableSubject } from './validate.ts';

const defaultResultsMax = 8192;
/** A result holds its subject, once more for each receiver, and an MQTT topic may have 64 KiB. */
const cachedBytesMax = 1024;
const tokenBuckets = 1024;
const seenSlots = 4096;
const patchedMembersMax = 512;
/** Results that changes of wildcards may walk over, at most saved up, and earned per match. */
const walkCreditMax = 65_536;
const walkCreditPerMatch = 16;
/** Most subscriptions have two or three of their own. */
const nodesPerPiece = 4096;
const unused = new Int32Array(0);
/** Results kept for matches inside of matches. */
const sparesMax = 4;
const dot = 0x2e;
const star = 0x2a;
const gt = 0x3e;

/** Counters of /subsz. `cacheHits` counts matches answered without the trie. */
export interface SublistStats {
  count: number;
  cache: number;
  inserts: number;
  removes: number;
  matches: number;
  cacheHits: number;
}

/**
 * Told after a subscription came (`change` above 0) or went (below): by how many members of a queue
 * group, which is 1 but for interest of other servers. In the middle of SUB or UNSUB.
 */
export type SublistWatcher = (sub: Subscription, change: number) => void;

export class InvalidSubjectError extends Error {
  readonly code = 'ERR_INVALID_SUBJECT';
  constructor() {
    super('sublist: invalid subject');
  }
}

export class Sublist {
  private readonly root = new TrieNode(null, '', 0);
  private readonly seed: number;
  private readonly hashOf = (token: string): number => this.hashString(token);
  private readonly cacheEnabled: boolean;
  private readonly resultsMax: number;
  private resultTable: (MatchResult | null)[] = new Array(16).fill(null);
  /** These two are made with the first match: a server may have thousands of quiet accounts. */
  private tokenHeads: (MatchResult | null)[] = [];
  private seen = unused;
  private sweepAt = 0;
  private walkCredit = walkCreditMax;
  private creditedMatches = 0;
  private resultCount = 0;
  /** Token boundaries and hashes of the subject being matched. */
  private starts = new Int32Array(64);
  private ends = new Int32Array(64);
  private hashes = new Int32Array(64);
  /** Where the walk goes on when it is at an end, and with which token. */
  private readonly waiting: TrieNode[] = [];
  private readonly waitingAt: number[] = [];
  private scratch = newScratch();
  private readonly spares: MatchResult[] = [];
  private scratchBytes = Buffer.alloc(0);
  /** Null when nobody wants to know. */
  private watchers: SublistWatcher[] | null = null;
  count = 0;
  inserts = 0;
  removes = 0;
  matches = 0;
  cacheHits = 0;

  /**
   * `seed` should be unpredictable; `cacheEnabled` false is `disable_sublist_cache`; `resultsMax`
   * bounds the cache, in results.
   */
  constructor(seed: number, cacheEnabled = true, resultsMax = defaultResultsMax) {
    this.seed = seed | 0;
    this.cacheEnabled = cacheEnabled;
    this.resultsMax = resultsMax;
  }

  /** Adds a subscription. Throws InvalidSubjectError for empty tokens or a `>` that is not last. */
  insert(sub: Subscription): void {
    if (!isInsertableSubject(sub.subject) || sub.queue.startsWith(markQueuePrefix))
      throw new InvalidSubjectError();
    const node = makePath(this.root, sub.subject, this.hashOf);
    node.addSubscription(sub);
    sub.node = node;
    this.count++;
    this.inserts++;
    if (this.resultCount > 0) this.patchResults(sub, true);
    if (this.watchers !== null) this.tell(sub, sub.weight);
  }

  /** Removes a subscription; false when it was not there. */
  remove(sub: Subscription): boolean {
    const node = sub.node as TrieNode | null;
    if (node === null || node.root !== this.root || !node.removeSubscription(sub)) return false;
    sub.node = null;
    this.count--;
    this.removes++;
    prunePath(node);
    if (this.resultCount > 0) this.patchResults(sub, false);
    if (this.watchers !== null) this.tell(sub, -sub.weight);
    return true;
  }

  /** The number of members behind a queue group's interest of another server has changed. */
  reweigh(sub: Subscription, weight: number): void {
    const change = weight - sub.weight;
    sub.weight = weight;
    if (change !== 0 && this.watchers !== null) this.tell(sub, change);
  }

  /** `watcher` hears of every subscription that comes or goes, until `unwatch`. */
  watch(watcher: SublistWatcher): void {
    this.watchers = [...(this.watchers ?? []), watcher];
  }

  unwatch(watcher: SublistWatcher): void {
    const rest = (this.watchers ?? []).filter((one) => one !== watcher);
    this.watchers = rest.length === 0 ? null : rest;
  }

  get watcherCount(): number {
    return this.watchers?.length ?? 0;
  }

  private tell(sub: Subscription, change: number): void {
    for (const watcher of this.watchers!) watcher(sub, change);
  }

  /**
   * The result of the subject in bytes [start, end). A cached result stays valid until `dead`; an
   * uncached answer is the scratch result, valid until the next match.
   */
  match(buffer: Uint8Array, start: number, end: number): MatchResult {
    this.matches++;
    let hash = this.seed;
    for (let i = start; i < end; i++) hash = Math.imul(hash ^ buffer[i]!, 0x01000193);
    hash = mix(hash);
    if (this.cacheEnabled) {
      let result: MatchResult | null = this.resultTable[hash & (this.resultTable.length - 1)]!;
      while (result !== null) {
        if (result.hash === hash && result.matches(buffer, start, end)) {
          this.cacheHits++;
          result.used = true;
          return result;
        }
        result = result.nextInBucket;
      }
      if (this.seen === unused) this.openCache();
      const slot = hash & (seenSlots - 1);
      if (this.seen[slot] === hash) return this.admit(buffer, start, end, hash);
      this.seen[slot] = hash;
    }
    return this.matchInto(this.scratch, buffer, start, end);
  }

  /**
   * `match` while an earlier answer of this sublist may still be in use: an uncached answer is a
   * result of its own, which `release` takes back.
   */
  matchUncached(buffer: Uint8Array, start: number, end: number): MatchResult {
    const kept = this.scratch;
    this.scratch = this.spares.pop() ?? newScratch();
    const result = this.match(buffer, start, end);
    if (result !== this.scratch) this.spares.push(this.scratch);
    this.scratch = kept;
    return result;
  }

  /** Nobody uses this answer of `matchUncached` any more. */
  release(result: MatchResult): void {
    if (!result.isScratch || this.spares.length >= sparesMax) return;
    result.clear();
    this.spares.push(result);
  }

  /** Is anybody interested in the subject? Leaves earlier answers alone. */
  hasInterest(subject: string): boolean {
    const bytes = Buffer.from(subject, 'latin1');
    const result = this.matchUncached(bytes, 0, bytes.length);
    const interest = !result.isEmpty;
    this.release(result);
    return interest;
  }

  /** `match` for a subject given as a latin1 string. */
  matchString(subject: string): MatchResult {
    if (subject.length + 8 > this.scratchBytes.length) {
      this.scratchBytes = Buffer.alloc(Math.max(256, subject.length * 2));
    }
    const length = this.scratchBytes.latin1Write(subject, 0);
    return this.match(this.scratchBytes, 0, length);
  }

  /** Every subscription whose subject is matched by the wildcard `pattern` ("reverse match"). */
  reverseMatch(pattern: string): Subscription[] {
    const found: Subscription[] = [];
    reverseWalk(this.root, pattern.split('.'), found, this.hashOf);
    return found;
  }

  /** Every subscription, in no particular order. */
  all(): Subscription[] {
    const found: Subscription[] = [];
    collectBelow(this.root, found);
    return found;
  }

  /** The same a few thousand at a time. What comes or goes between two pieces may be missing. */
  pieces(nodesMax: number = nodesPerPiece): Generator<readonly Subscription[], void> {
    return piecesBelow(this.root, nodesMax);
  }

  stats(): SublistStats {
    const { count, inserts, removes, matches, cacheHits } = this;
    return { count, cache: this.resultCount, inserts, removes, matches, cacheHits };
  }

  /** Largest and mean number of receivers over the cached results. */
  fanout(): { max: number; total: number; results: number } {
    let max = 0;
    let total = 0;
    for (const head of this.tokenHeads) {
      for (let result = head; result !== null; result = result.nextInToken) {
        const size = result.plain.subs.length + result.groups.length;
        total += size;
        if (size > max) max = size;
      }
    }
    return { max, total, results: this.resultCount };
  }

  private hashString(token: string): number {
    let hash = this.seed;
    for (let i = 0; i < token.length; i++) {
      hash = Math.imul(hash ^ token.charCodeAt(i), 0x01000193);
    }
    return mix(hash);
  }

  // ---- results ----

  private openCache(): void {
    this.seen = new Int32Array(seenSlots);
    this.tokenHeads = new Array<MatchResult | null>(tokenBuckets).fill(null);
  }

  private admit(buffer: Uint8Array, start: number, end: number, hash: number): MatchResult {
    // Nothing matches an empty token; a result for it would be patched by `>` all the same.
    if (end - start > cachedBytesMax || this.tokenize(buffer, start, end) === 0)
      return this.matchInto(this.scratch, buffer, start, end);
    if (this.resultCount >= this.resultsMax) this.sweep();
    if (this.resultCount >= this.resultTable.length) this.growResultTable();
    const subject = Buffer.from(
      buffer.buffer,
      buffer.byteOffset + start,
      end - start,
    ).latin1Slice();
    const result = new MatchResult(subject, hash, this.tokenBucketOf(subject));
    this.matchInto(result, buffer, start, end);
    const at = hash & (this.resultTable.length - 1);
    result.nextInBucket = this.resultTable[at]!;
    this.resultTable[at] = result;
    const head = this.tokenHeads[result.tokenBucket]!;
    result.nextInToken = head;
    if (head !== null) head.prevInToken = result;
    this.tokenHeads[result.tokenBucket] = result;
    this.resultCount++;
    return result;
  }

  private tokenBucketOf(subject: string): number {
    const first = subject.indexOf('.');
    return this.hashString(first < 0 ? subject : subject.slice(0, first)) & (tokenBuckets - 1);
  }

  private growResultTable(): void {
    const table: (MatchResult | null)[] = new Array(this.resultTable.length * 2).fill(null);
    for (const head of this.resultTable) {
      let result = head;
      while (result !== null) {
        const next: MatchResult | null = result.nextInBucket;
        const at = result.hash & (table.length - 1);
        result.nextInBucket = table[at]!;
        table[at] = result;
        result = next;
      }
    }
    this.resultTable = table;
  }

  /** Evicts a quarter of the results, those not used since the last sweep first. */
  private sweep(): void {
    const target = Math.floor(this.resultsMax * 0.75);
    for (let round = 0; round < 2 * tokenBuckets && this.resultCount > target; round++) {
      let result = this.tokenHeads[this.sweepAt]!;
      this.sweepAt = (this.sweepAt + 1) & (tokenBuckets - 1);
      while (result !== null && this.resultCount > target) {
        const next = result.nextInToken!;
        if (result.used) result.used = false;
        else this.evict(result);
        result = next;
      }
    }
  }

  private evict(result: MatchResult): void {
    const at = result.hash & (this.resultTable.length - 1);
    let link = this.resultTable[at]!;
    if (link === result) this.resultTable[at] = result.nextInBucket;
    else {
      while (link.nextInBucket !== result) link = link.nextInBucket!;
      link.nextInBucket = result.nextInBucket;
    }
    if (result.prevInToken !== null) result.prevInToken.nextInToken = result.nextInToken;
    else this.tokenHeads[result.tokenBucket] = result.nextInToken;
    if (result.nextInToken !== null) result.nextInToken.prevInToken = result.prevInToken;
    retire(result);
    this.resultCount--;
  }

  private patchResults(sub: Subscription, add: boolean): void {
    // A subject is at least as long as a pattern that matches it.
    if (sub.subject.length > cachedBytesMax) return;
    const mayBeWild = sub.subject.includes('*') || sub.subject.includes('>');
    const tokens = mayBeWild ? sub.subject.split('.') : [];
    if (!tokens.includes('*') && tokens.at(-1) !== '>') {
      const hash = this.hashString(sub.subject);
      let result: MatchResult | null = this.resultTable[hash & (this.resultTable.length - 1)]!;
      while (result !== null && (result.hash !== hash || result.subject !== sub.subject)) {
        result = result.nextInBucket;
      }
      if (result !== null) this.patch(result, sub, add);
      return;
    }
    this.earnCredit();
    const first = tokens[0]!;
    if (first !== '*' && first !== '>') {
      this.patchChain(this.hashString(first) & (tokenBuckets - 1), sub, tokens, add);
    } else {
      for (let i = 0; i < tokenBuckets; i++) {
        if (this.tokenHeads[i] !== null) this.patchChain(i, sub, tokens, add);
      }
    }
    if (this.walkCredit < 0) this.evictAll();
  }

  private earnCredit(): void {
    const earned = (this.matches - this.creditedMatches) * walkCreditPerMatch;
    this.creditedMatches = this.matches;
    this.walkCredit = Math.min(walkCreditMax, this.walkCredit + earned);
  }

  private evictAll(): void {
    for (const head of this.tokenHeads) {
      let result = head;
      while (result !== null) {
        const next: MatchResult | null = result.nextInToken;
        retire(result);
        result = next;
      }
    }
    this.tokenHeads.fill(null);
    this.resultTable.fill(null);
    this.resultCount = 0;
    this.walkCredit = walkCreditMax;
  }

  /**
   * A removal searches the member; in a big result that is dearer than matching anew on the next
   * publish, which costs no more than delivering to all of them.
   */
  private patch(result: MatchResult, sub: Subscription, add: boolean): void {
    if (add) result.add(sub);
    else if (result.size > patchedMembersMax) this.evict(result);
    else result.remove(sub);
  }

  private patchChain(bucket: number, sub: Subscription, tokens: string[], add: boolean): void {
    let result = this.tokenHeads[bucket]!;
    while (result !== null) {
      const next = result.nextInToken!;
      this.walkCredit--;
      if (patternMatches(tokens, result.bytes)) this.patch(result, sub, add);
      result = next;
    }
  }

  // ---- the walk ----

  private matchInto(
    result: MatchResult,
    buffer: Uint8Array,
    start: number,
    end: number,
  ): MatchResult {
    result.clear();
    const count = this.tokenize(buffer, start, end);
    if (count > 0) this.walk(count, buffer, result);
    return result;
  }

  /** Fills the token arrays; 0 when a token is empty, which nothing matches. */
  private tokenize(buffer: Uint8Array, start: number, end: number): number {
    let count = 0;
    let tokenStart = start;
    let hash = this.seed;
    for (let i = start; i <= end; i++) {
      const byte = i === end ? dot : buffer[i]!;
      if (byte !== dot) {
        hash = Math.imul(hash ^ byte, 0x01000193);
        continue;
      }
      if (i === tokenStart) return 0;
      if (count === this.starts.length) this.growTokens();
      this.starts[count] = tokenStart;
      this.ends[count] = i;
      this.hashes[count] = mix(hash);
      count++;
      tokenStart = i + 1;
      hash = this.seed;
    }
    return count;
  }

  private growTokens(): void {
    const grow = (old: Int32Array): Int32Array<ArrayBuffer> => {
      const bigger = new Int32Array(old.length * 2);
      bigger.set(old);
      return bigger;
    };
    this.starts = grow(this.starts);
    this.ends = grow(this.ends);
    this.hashes = grow(this.hashes);
  }

  /** Without recursion: a subject may have more tokens than the stack has room for calls. */
  private walk(count: number, buffer: Uint8Array, result: MatchResult): void {
    const { waiting, waitingAt } = this;
    let node: TrieNode | undefined = this.root;
    let i = 0;
    while (node !== undefined) {
      if (node.tailTokens > 0) {
        const behind: number = i + node.tailTokens;
        if (behind > count || !node.tailMatches(buffer, this.starts, this.ends, i)) {
          node = waiting.pop();
          i = waitingAt.pop() ?? 0;
          continue;
        }
        i = behind;
      }
      if (i === count) collect(node, result);
      else if (node.fwc !== null) collect(node.fwc, result);
      const next: TrieNode | null =
        i < count ? node.childOf(buffer, this.starts[i]!, this.ends[i]!, this.hashes[i]!) : null;
      i++;
      if (i <= count && node.pwc !== null) {
        // What is under the wildcard comes first.
        if (next !== null) {
          waiting.push(next);
          waitingAt.push(i);
        }
        node = node.pwc;
      } else if (next !== null) node = next;
      else {
        node = waiting.pop();
        i = waitingAt.pop() ?? 0;
      }
    }
  }
}

/** For answers that are not cached: nobody may remember it. */
function newScratch(): MatchResult {
  const result = new MatchResult('', 0, 0);
  result.dead = true;
  result.isScratch = true;
  return result;
}

/** A publisher may hold a dead result for ever: it must not hold others through its links. */
function retire(result: MatchResult): void {
  result.dead = true;
  result.nextInBucket = result.nextInToken = result.prevInToken = null;
}

function mix(hash: number): number {
  let h = hash;
  h ^= h >>> 15;
  h = Math.imul(h, 0x2c1b3c6d);
  h ^= h >>> 13;
  return h | 0;
}

function collect(node: TrieNode, result: MatchResult): void {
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

/** Matches a split pattern against subject bytes without splitting the subject. */
function patternMatches(tokens: string[], bytes: Uint8Array): boolean {
  const length = bytes.length;
  let at = 0;
  for (let t = 0; t < tokens.length; t++) {
    const token = tokens[t]!;
    if (at > length) return false;
    if (token.length === 1 && token.charCodeAt(0) === gt) return at < length;
    let end = at;
    if (token.length === 1 && token.charCodeAt(0) === star) {
      while (end < length && bytes[end] !== dot) end++;
      if (end === at) return false;
    } else {
      end = at + token.length;
      if (end > length || (end < length && bytes[end] !== dot)) return false;
      for (let i = 0; i < token.length; i++) {
        if (token.charCodeAt(i) !== bytes[at + i]) return false;
      }
    }
    at = end + 1;
  }
  return at === length + 1;
}
