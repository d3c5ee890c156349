/**
 * Hot: the sublist of one account: every subscription in a trie, and in front of it a cache of
 * results found by the hash of the subject's bytes. Budget: no allocation per match; one per result
 * admitted. Guarded by the bench rows 1:1, 1,000 subjects, and 1,000 subjects under SUB/UNSUB churn.
 *
 * - The hash is seeded per process, so that nobody can choose subjects that collide.
 * - A subject enters the cache when it is seen for the second time (`seen` remembers hashes), so
 *   reply inboxes, which are used once, do not push out the subjects that repeat. A first sight
 *   is matched on the trie (trie-match.ts) into a reused scratch result. Responses to one client, and
 *   acknowledgements of one consumer, come in a row: they find their receiver still in it.
 * - An interest change patches the results it matches and nothing else: a literal finds its result
 *   by hash; a wildcard walks the results that share its first token (all, when that is a wildcard).
 *   A subscription that has never been in a result leaves without a look at the cache.
 * - The cache is bounded, and takes no long subjects; a sweep with a second-chance bit makes room.
 * - Walks are paid for by matches: who changes wildcards faster than messages flow finds the cache
 *   emptied, and the changes cheap.
 *
 * Subjects are latin1 strings of their bytes. The obvious reference is match.ts.
 */
import { MatchResult, newScratch } from './match-result.ts';
import { markQueuePrefix, type Subscription } from './subscription.ts';
import { hasWildcard } from './tokens.ts';
import { TrieNode } from './trie.ts';
import { matchTrie, passPattern } from './trie-match.ts';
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
/** No two sublists have the same version, because a scratch result may serve several. */
let lastVersion = 0;
/** The subject of `matchString`. */
let subjectBytes = Buffer.alloc(256);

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
  private readonly root = new TrieNode('', 0);
  private readonly seed: number;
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
  private readonly scratch = newScratch();
  private readonly spares: MatchResult[] = [];
  /** The scratch result of `hasInterest`. */
  private probe: MatchResult | undefined = undefined;
  private watchers: readonly SublistWatcher[] = [];
  watcherCount = 0;
  /** Changes whenever a subscription comes or goes. */
  version = ++lastVersion;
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
    this.version = ++lastVersion;
    if (this.resultCount > 0) this.patchResults(sub, true);
    if (this.watcherCount > 0) this.tell(sub, sub.weight);
  }

  /** Removes a subscription; false when it was not there. */
  remove(sub: Subscription): boolean {
    const node = sub.node as TrieNode | null;
    if (node === null || node.root !== this.root || !node.removeSubscription(sub)) return false;
    sub.node = null;
    this.count--;
    this.removes++;
    this.version = ++lastVersion;
    prunePath(node);
    if (node.isCached && this.resultCount > 0) this.patchResults(sub, false);
    if (this.watcherCount > 0) this.tell(sub, -sub.weight);
    return true;
  }

  /** The number of members behind a queue group's interest of another server has changed. */
  reweigh(sub: Subscription, weight: number): void {
    const change = weight - sub.weight;
    sub.weight = weight;
    if (change !== 0 && this.watcherCount > 0) this.tell(sub, change);
  }

  /** `watcher` hears of every subscription that comes or goes, until `unwatch`. */
  watch(watcher: SublistWatcher): void {
    this.watchers = [...this.watchers, watcher];
    this.watcherCount = this.watchers.length;
  }

  unwatch(watcher: SublistWatcher): void {
    this.watchers = this.watchers.filter((one) => one !== watcher);
    this.watcherCount = this.watchers.length;
  }

  private tell(sub: Subscription, change: number): void {
    for (const watcher of this.watchers) watcher(sub, change);
  }

  /**
   * The result of the subject in bytes [start, end). A cached result stays valid until `dead`. Any other answer is `scratch`, filled
   * anew: pass one of your own if an earlier answer may still be in use, or if this one must outlive the next match.
   */
  match(buffer: Uint8Array, start: number, end: number, scratch = this.scratch): MatchResult {
    this.matches++;
    let hash = this.seed;
    for (let i = start; i < end; i++) hash = Math.imul(hash ^ buffer[i]!, 0x01000193);
    hash ^= hash >>> 15;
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
      if (this.seen[slot] === hash && end - start <= cachedBytesMax)
        return this.admit(buffer, start, end, hash);
      this.seen[slot] = hash;
    }
    const { subs } = scratch.plain;
    scratch.plain.stale = true;
    if (scratch.version === this.version && passPattern(subs[0]!.subject, buffer, start, end) > end)
      return scratch;
    scratch.clear();
    if (matchTrie(this.root, this.seed, buffer, start, end, scratch) && subs.length > 0)
      scratch.version = this.version;
    return scratch;
  }

  /** `match` with a scratch result that is lent to the caller until `release`. */
  matchUncached(buffer: Uint8Array, start: number, end: number): MatchResult {
    const spare = this.spares.pop() ?? newScratch();
    const result = this.match(buffer, start, end, spare);
    if (result !== spare) this.spares.push(spare);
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
    return !this.matchString(subject, (this.probe ??= newScratch())).isEmpty;
  }

  /** `match` for a subject given as a latin1 string. */
  matchString(subject: string, scratch = this.scratch): MatchResult {
    if (subject.length > subjectBytes.length) subjectBytes = Buffer.alloc(2 * subject.length);
    return this.match(subjectBytes, 0, subjectBytes.latin1Write(subject), scratch);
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

  /** What `match` and `matchTrie` compute of bytes, for text from `start` up to the character `stop`. */
  private readonly hashOf = (text: string, start: number, stop = dot): number => {
    let hash = this.seed;
    for (let i = start; i < text.length && text.charCodeAt(i) !== stop; i++)
      hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    return hash ^ (hash >>> 15);
  };

  // ---- results ----

  private openCache(): void {
    this.seen = new Int32Array(seenSlots);
    this.tokenHeads = new Array<MatchResult | null>(tokenBuckets).fill(null);
  }

  private admit(buffer: Uint8Array, start: number, end: number, hash: number): MatchResult {
    if (this.resultCount >= this.resultsMax) this.sweep();
    if (this.resultCount >= this.resultTable.length) this.growResultTable();
    const subject = Buffer.from(
      buffer.buffer,
      buffer.byteOffset + start,
      end - start,
    ).latin1Slice();
    const result = new MatchResult(subject, hash, this.hashOf(subject, 0) & (tokenBuckets - 1));
    matchTrie(this.root, this.seed, buffer, start, end, result);
    result.plain.stale = true;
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
    const { subject } = sub;
    // A subject is at least as long as a pattern that matches it.
    if (subject.length > cachedBytesMax) return;
    const bucket =
      subject[0] === '*' || subject[0] === '>' ? -1 : this.hashOf(subject, 0) & (tokenBuckets - 1);
    if (bucket >= 0 && this.tokenHeads[bucket] === null) return;
    if (!hasWildcard(subject)) {
      const hash = this.hashOf(subject, 0, -1);
      let result: MatchResult | null = this.resultTable[hash & (this.resultTable.length - 1)]!;
      while (result !== null && (result.hash !== hash || result.subject !== subject)) {
        result = result.nextInBucket;
      }
      if (result !== null) this.patch(result, sub, add);
      return;
    }
    const earned = (this.matches - this.creditedMatches) * walkCreditPerMatch;
    this.creditedMatches = this.matches;
    this.walkCredit = Math.min(walkCreditMax, this.walkCredit + earned);
    if (bucket >= 0) this.patchChain(bucket, sub, add);
    else {
      for (let i = 0; i < tokenBuckets; i++) {
        if (this.tokenHeads[i] !== null) this.patchChain(i, sub, add);
      }
    }
    if (this.walkCredit < 0) this.evictAll();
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
    if (add) {
      (sub.node as TrieNode).isCached = true;
      result.add(sub);
    } else if (result.size > patchedMembersMax) this.evict(result);
    else result.remove(sub);
  }

  private patchChain(bucket: number, sub: Subscription, add: boolean): void {
    let result = this.tokenHeads[bucket]!;
    while (result !== null) {
      const next = result.nextInToken!;
      this.walkCredit--;
      const { bytes } = result;
      if (passPattern(sub.subject, bytes, 0, bytes.length) > bytes.length)
        this.patch(result, sub, add);
      result = next;
    }
  }
}

/** A publisher may hold a dead result for ever: it must not hold others through its links. */
function retire(result: MatchResult): void {
  result.dead = true;
  result.nextInBucket = result.nextInToken = result.prevInToken = null;
}
