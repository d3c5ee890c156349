/**
 * Hot: a cached result, the answer to "who gets a message on this subject". Budget: no allocation
 * per lookup. Guarded by the bench rows 1:1, 1:4, queue group and 1,000 subjects.
 *
 * A result holds the subject's bytes, the matching plain subscriptions and queue groups, and for
 * the plain ones the encoded `subject sid ` runs in one buffer, so that a delivery copies one short run
 * and the tail of the inbound message. Interest changes patch the lists and mark their runs stale;
 * runs are rebuilt on the next publish.
 */
import { keptBytes } from '../base/kept-bytes.ts';
import { type ImportedSubject, roles, type Subscription } from './subscription.ts';

/** Spare bytes behind every buffer that is copied 4 bytes at a time. */
export const copySlack = 8;

const noBuffer = Buffer.alloc(copySlack);
const noView = new DataView(noBuffer.buffer, noBuffer.byteOffset, noBuffer.length);

/** Setting a length is a call into the runtime, 4 % of the time when every subject is a new one. */
const poppedMax = 8;

/** Subscriptions of a result with their encoded runs; the order means nothing. */
export class Members {
  readonly subs: Subscription[] = [];
  /** Runs `subject sid `, one per subscription, in order. */
  runs: Buffer = noBuffer;
  runsView: DataView = noView;
  /** subs.length + 1 offsets into runs. */
  offsets: number[] = [0];
  stale = false;

  add(sub: Subscription): void {
    this.subs.push(sub);
    this.stale = true;
  }

  remove(sub: Subscription): void {
    const at = this.subs.indexOf(sub);
    if (at < 0) return;
    const last = this.subs.pop()!;
    if (at < this.subs.length) this.subs[at] = last;
    this.stale = true;
  }

  /** Encodes the runs again after the subscriptions changed. */
  rebuild(subject: Uint8Array): void {
    this.stale = false;
    let size = 0;
    for (const sub of this.subs) {
      const shown = sub.imported === null ? subject : importedBytes(sub.imported, subject);
      size += shown.length + sub.sid.length + 2;
    }
    const runs = Buffer.allocUnsafeSlow(size + copySlack);
    const offsets: number[] = [];
    let at = 0;
    for (const sub of this.subs) {
      offsets.push(at);
      const shown = sub.imported === null ? subject : importedBytes(sub.imported, subject);
      runs.set(shown, at);
      at += shown.length;
      runs[at++] = 0x20;
      at += runs.latin1Write(sub.sid, at);
      runs[at++] = 0x20;
    }
    offsets.push(at);
    this.runs = runs;
    this.runsView = new DataView(runs.buffer, runs.byteOffset, runs.length);
    this.offsets = offsets;
  }
}

/** The subject that a subscription to an imported stream gets to see. */
function importedBytes(imported: ImportedSubject, subject: Uint8Array): Buffer {
  return Buffer.from(imported.localSubject(Buffer.from(subject).latin1Slice()), 'latin1');
}

/** The members of one queue group that match a subject. Never empty inside a result. */
export class QueueMatch {
  readonly name: string;
  /** Those of this server. */
  readonly members = new Members();
  /** Interest of other servers in the name of their members. */
  readonly remotes: Subscription[] = [];

  constructor(name: string) {
    this.name = name;
  }
}

export class MatchResult {
  readonly subject: string;
  readonly bytes: Buffer;
  readonly hash: number;
  readonly plain = new Members();
  readonly groups: QueueMatch[] = [];
  /** Plain interest of other servers. */
  readonly remotes: Subscription[] = [];
  /** Interest of other servers in all, queue groups included: the plain path tests only this. */
  remoteCount = 0;
  /** Evicted from the cache, or never in it: whoever remembers it must look again. */
  dead = false;
  /** Filled anew for each answer that is not cached; see `newScratch`. */
  isScratch = false;
  /** Of a scratch result: while its sublist has this `version`, it is the answer for all that its first subscription matches. */
  version = 0;
  /** Second-chance bit of the eviction sweep. */
  used = true;
  /** Chains: hash bucket, and bucket of the first token. */
  nextInBucket: MatchResult | null = null;
  nextInToken: MatchResult | null = null;
  prevInToken: MatchResult | null = null;
  readonly tokenBucket: number;

  constructor(subject: string, hash: number, tokenBucket: number) {
    this.subject = subject;
    this.bytes = keptBytes(subject);
    this.hash = hash;
    this.tokenBucket = tokenBucket;
  }

  /** True when the bytes [start, end) of `buffer` are this result's subject. */
  matches(buffer: Uint8Array, start: number, end: number): boolean {
    const bytes = this.bytes;
    const length = end - start;
    if (bytes.length !== length) return false;
    // Subjects that share a prefix differ at their end: compare backwards.
    for (let i = length - 1; i >= 0; i--) {
      if (bytes[i] !== buffer[start + i]) return false;
    }
    return true;
  }

  get isEmpty(): boolean {
    return this.plain.subs.length === 0 && this.groups.length === 0 && this.remoteCount === 0;
  }

  /** Subscriptions in all. */
  get size(): number {
    let size = this.plain.subs.length + this.remoteCount;
    for (const group of this.groups) size += group.members.subs.length;
    return size;
  }

  add(sub: Subscription): void {
    const { queue } = sub;
    if (sub.role === roles.remote) {
      (queue === '' ? this.remotes : this.group(queue).remotes).push(sub);
      this.remoteCount++;
    } else if (queue === '') this.plain.add(sub);
    else this.group(queue).members.add(sub);
  }

  remove(sub: Subscription): void {
    if (sub.queue === '') {
      if (sub.role === roles.remote) this.removeRemote(this.remotes, sub);
      else this.plain.remove(sub);
      return;
    }
    const at = this.groups.findIndex((g) => g.name === sub.queue);
    if (at < 0) return;
    const { members, remotes } = this.groups[at]!;
    if (sub.role === roles.remote) this.removeRemote(remotes, sub);
    else members.remove(sub);
    if (members.subs.length + remotes.length === 0) this.groups.splice(at, 1);
  }

  private removeRemote(remotes: Subscription[], sub: Subscription): void {
    const at = remotes.indexOf(sub);
    if (at < 0) return;
    remotes.splice(at, 1);
    this.remoteCount--;
  }

  /** The group of that name, made when it is missing. */
  group(name: string): QueueMatch {
    return this.groups.findLast((g) => g.name === name) ?? this.newGroup(name);
  }

  newGroup(name: string): QueueMatch {
    const group = new QueueMatch(name);
    this.groups.push(group);
    return group;
  }

  clear(): void {
    const { subs } = this.plain;
    if (subs.length > poppedMax) subs.length = 0;
    while (subs.length > 0) subs.pop();
    while (this.groups.length > 0) this.groups.pop();
    while (this.remotes.length > 0) this.remotes.pop();
    this.remoteCount = 0;
    this.version = 0;
  }
}

/** For answers that are not cached. Each is valid until the same result is filled again. */
export function newScratch(): MatchResult {
  const result = new MatchResult('', 0, 0);
  result.dead = true;
  result.isScratch = true;
  return result;
}
