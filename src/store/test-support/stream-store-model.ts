/**
 * The obvious stream store, for tests: messages in an array, every question answered by looking at all of them.
 * What is staged waits in a list and is applied one after the other when `commit` says that it counts.
 */
import { matchesSubject } from '../../subject/match.ts';
import type { PurgeRequest, RemovalReason, StoreConfig } from '../stream-store.ts';

export interface ModelMsg {
  readonly sequence: number;
  readonly subject: string;
  readonly header: string;
  readonly payload: string;
  readonly ns: bigint;
  readonly expiresSeconds: number;
}

export type ModelOp =
  | { readonly kind: 'message'; readonly msg: ModelMsg }
  | { readonly kind: 'skip'; readonly through: number; readonly ns: bigint }
  | { readonly kind: 'remove'; readonly sequence: number; readonly reason: RemovalReason }
  | { readonly kind: 'purge'; readonly request: PurgeRequest }
  | { readonly kind: 'config'; readonly config: StoreConfig };

export type SizeOf = (subject: string, header: string, payload: string) => number;

const billion = 1_000_000_000n;

export class StreamStoreModel {
  msgs: ModelMsg[] = [];
  last = 0;
  lastNs = 0n;
  config: StoreConfig;
  staged: ModelOp[] = [];
  /** What the listener heard, `stored …` and `removed …`; and the subjects that want a marker. */
  heard: string[] = [];
  markers = new Set<string>();
  private readonly sizeOf: SizeOf;

  constructor(config: StoreConfig, sizeOf: SizeOf) {
    this.config = config;
    this.sizeOf = sizeOf;
    if (config.firstSequence > 1) this.last = config.firstSequence - 1;
  }

  get first(): number {
    if (this.msgs.length > 0) return this.msgs[0]!.sequence;
    return this.last === 0 ? 0 : this.last + 1;
  }

  get bytes(): number {
    return this.msgs.reduce((sum, msg) => sum + this.size(msg), 0);
  }

  size(msg: ModelMsg): number {
    return this.sizeOf(msg.subject, msg.header, msg.payload);
  }

  /** As if everything staged were applied. */
  ahead(): StreamStoreModel {
    const copy = new StreamStoreModel(this.config, this.sizeOf);
    copy.msgs = [...this.msgs];
    copy.last = this.last;
    copy.staged = [...this.staged];
    copy.commit();
    return copy;
  }

  // ---- applying ----

  commit(): void {
    const ops = this.staged;
    this.staged = [];
    for (const op of ops) this.apply(op);
    for (const subject of this.markers) {
      if (this.matching([subject]).length > 0) this.markers.delete(subject);
    }
  }

  apply(op: ModelOp): void {
    if (op.kind === 'message') this.store(op.msg);
    else if (op.kind === 'remove') this.remove((msg) => msg.sequence === op.sequence, op.reason);
    else if (op.kind === 'purge') this.purge(op.request);
    else if (op.kind === 'skip') {
      this.last = Math.max(this.last, op.through);
      if (op.ns !== 0n) this.lastNs = op.ns;
    } else {
      this.config = op.config;
      this.enforce();
      for (const subject of new Set(this.msgs.map((msg) => msg.subject)))
        this.enforceSubject(subject);
    }
  }

  private store(msg: ModelMsg): void {
    this.msgs.push(msg);
    this.last = msg.sequence;
    this.lastNs = msg.ns;
    this.heard.push(`stored ${msg.sequence} ${msg.subject} ${this.size(msg)}`);
    this.enforceSubject(msg.subject);
    this.enforce();
  }

  private enforceSubject(subject: string): void {
    const max = this.config.maxMsgsPerSubject;
    const same = this.msgs.filter((msg) => msg.subject === subject);
    if (max <= 0 || same.length <= max) return;
    const doomed = new Set(same.slice(0, same.length - max));
    this.remove((msg) => doomed.has(msg), 'limit');
  }

  private enforce(): void {
    const { maxMsgs, maxBytes, discard } = this.config;
    if (discard !== 'old') return;
    while (maxMsgs > 0 && this.msgs.length > maxMsgs) this.removeFirst();
    while (maxBytes > 0 && this.bytes > maxBytes) this.removeFirst();
  }

  private removeFirst(): void {
    const first = this.msgs[0];
    this.remove((msg) => msg === first, 'limit');
  }

  private remove(goes: (msg: ModelMsg) => boolean, reason: RemovalReason): void {
    const gone = this.msgs.filter(goes);
    this.msgs = this.msgs.filter((msg) => !goes(msg));
    for (const msg of gone) {
      this.heard.push(`removed ${msg.sequence} ${msg.subject} ${this.size(msg)} ${reason}`);
      const aged = reason === 'age' || reason === 'ttl';
      if (aged && this.config.subjectDeleteMarkerTtlNs > 0n) this.markers.add(msg.subject);
    }
  }

  purge({ filter, below, keep }: PurgeRequest): number {
    const found = this.matching([filter]);
    const doomed =
      keep > 0
        ? found.slice(0, Math.max(0, found.length - keep))
        : found.filter((msg) => below === 0 || msg.sequence < below);
    this.remove((msg) => doomed.includes(msg), 'purge');
    const all = filter === '' || filter === '>';
    if (all && keep === 0 && below > this.last) this.last = below - 1;
    return doomed.length;
  }

  /** What `expire` stages at a time. */
  expired(ns: bigint): ModelOp[] {
    const going = new Set(this.staged.map((op) => (op.kind === 'remove' ? op.sequence : 0)));
    const { maxAgeNs } = this.config;
    const isDue = ({ ns: stored, expiresSeconds: ttl }: ModelMsg): boolean =>
      (ttl > 0 && BigInt(ttl) * billion + (stored % billion) <= ns) ||
      (ttl >= 0 && maxAgeNs > 0n && stored <= ns - maxAgeNs);
    const due = this.msgs.filter((msg) => isDue(msg) && !going.has(msg.sequence));
    return due.map(({ sequence }) => ({ kind: 'remove', sequence, reason: 'age' }));
  }

  // ---- asking ----

  matching(filters: readonly string[]): ModelMsg[] {
    return this.msgs.filter((msg) => filters.some((filter) => matches(filter, msg.subject)));
  }

  lastOfEach(filters: readonly string[], upTo: number): ModelMsg[] {
    const last = new Map<string, ModelMsg>();
    for (const msg of this.matching(filters)) {
      if (upTo === 0 || msg.sequence <= upTo) last.set(msg.subject, msg);
    }
    return [...last.values()].sort((a, b) => a.sequence - b.sequence);
  }

  pending(from: number, filters: readonly string[], lastPerSubject: boolean): number {
    const all = lastPerSubject ? this.lastOfEach(filters, 0) : this.matching(filters);
    return all.filter((msg) => msg.sequence >= from).length;
  }

  deleted(): number[] {
    const there = new Set(this.msgs.map((msg) => msg.sequence));
    const deleted: number[] = [];
    for (let at = Math.max(1, this.first); at <= this.last; at++) {
      if (!there.has(at)) deleted.push(at);
    }
    return deleted;
  }

  refusal(subject: string, header: string, payload: string): string | undefined {
    const { discard, discardNewPerSubject, maxMsgs, maxBytes } = this.config;
    if (discard !== 'new') return undefined;
    const max = this.config.maxMsgsPerSubject;
    const same = this.matching([subject]);
    const replaces = max > 0 && same.length >= max;
    if (replaces && discardNewPerSubject) return 'maxMsgsPerSubject';
    if (!replaces && maxMsgs > 0 && this.msgs.length >= maxMsgs) return 'maxMsgs';
    const size = this.sizeOf(subject, header, payload);
    if (maxBytes <= 0 || this.bytes + size <= maxBytes) return undefined;
    return replaces && this.size(same[0]!) >= size ? undefined : 'maxBytes';
  }
}

export function matches(filter: string, subject: string): boolean {
  return filter === '' || filter === '>' || matchesSubject(filter, subject);
}
