/**
 * Hot: the store of a replicated stream, as the rest of JetStream sees it. To stage a change is to propose it; it is
 * durable when a quorum has it, and visible when stream-applier.ts has brought it to the local store. So checks, batches,
 * mirrors and the API work as on a single server. A follower stages nothing. Budget: see proposals.ts.
 *
 * Messages expire when the leader says so (logged-expiry.ts). Under a leader that is no tnatsd each member goes by its
 * own clock, unless expiry leaves markers: then that leader tells of each message.
 */

import { millisOf } from '../../../base/nanos.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type {
  ConfigChange,
  DueSchedule,
  NewMsg,
  PurgeRequest,
  RemovalReason,
  StoreConfig,
  StoreListener,
  StoreRefusal,
  StreamStore,
} from '../../../store/stream-store.ts';
import { headsOf } from '../../../store/stream-store.ts';
import { matchesSubject } from '../../../subject/match.ts';
import { isLiteral } from '../../../subject/tokens.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import { type Stream, storeConfigOf } from '../../local/stream.ts';
import { storedSize } from '../../stream/ingest-rules.ts';
import { DueMarkers } from './due-markers.ts';
import { GuardedReads } from './guarded-reads.ts';
import { LoggedExpiry } from './logged-expiry.ts';
import type { Proposals } from './proposals.ts';

const never = Number.POSITIVE_INFINITY;
const looked = new StoredMsg();

export class ReplicatedStore extends GuardedReads implements StreamStore {
  readonly storage: StreamStore['storage'];
  readonly listener: StoreListener;
  /** Set only on the leader. */
  proposals: Proposals | undefined;
  config: StoreConfig;
  readonly expiry: LoggedExpiry;
  /** The local store is being exchanged. Never rejects. */
  exchanging: Promise<void> | undefined;
  /** The purges that this member has proposed, and that have not ended. */
  readonly purges = new Set<Promise<number>>();

  constructor(stream: Stream) {
    super(stream.store);
    this.storage = stream.store.storage;
    this.listener = stream;
    this.expiry = new LoggedExpiry(new DueMarkers(stream));
    this.config = storeConfigOf(stream.config);
  }

  // ---- the end of the stream, with what is proposed ----

  get tailSequence(): number {
    return this.proposals?.lastSequence ?? this.local.tailSequence;
  }

  get stagedLastSequence(): number {
    return this.tailSequence;
  }

  get stagedLastTimeHi(): number {
    return this.local.stagedLastTimeHi;
  }

  get stagedLastTimeLo(): number {
    return this.local.stagedLastTimeLo;
  }

  get stagedBytes(): number {
    return this.local.stagedBytes + (this.proposals?.bytes ?? 0);
  }

  get memoryBytes(): number | undefined {
    return this.local.memoryBytes;
  }

  get isOutpaced(): boolean {
    return this.local.isOutpaced === true;
  }

  get stagedCount(): number {
    return this.local.stagedCount + (this.proposals?.count ?? 0);
  }

  stagedSubjectSequence(subject: string): number | undefined {
    return this.proposals?.subjects.get(subject)?.last ?? this.local.stagedSubjectSequence(subject);
  }

  stagedMatch(filter: string): number | undefined {
    if (isLiteral(filter))
      return this.proposals?.subjects.get(filter)?.last ?? this.local.stagedMatch(filter);
    let found = 0;
    for (const { subject, last } of this.proposals?.subjects.values() ?? []) {
      if (last > found && matchesSubject(filter, subject)) found = last;
    }
    return found || this.local.stagedMatch(filter);
  }

  countOf(subject: string): number {
    return this.local.countOf(subject) + (this.proposals?.subjects.get(subject)?.count ?? 0);
  }

  /** Proposed messages count in full. Where they may push out others, ingest asks again when they are applied. */
  refusal(
    subject: string,
    header: number,
    payload: number,
    rollup = false,
  ): StoreRefusal | undefined {
    const { proposals, local } = this;
    const refusal = local.refusal(subject, header, payload, rollup);
    const { discard, maxMsgs, maxBytes, maxMsgsPerSubject, discardNewPerSubject } = this.config;
    if (refusal !== undefined || !proposals?.msgs || discard !== 'new') return refusal;
    if (discardNewPerSubject && !rollup && this.countOf(subject) >= maxMsgsPerSubject) {
      return 'maxMsgsPerSubject';
    }
    if (maxMsgs > 0 && local.state().msgs + proposals.msgs >= maxMsgs) return 'maxMsgs';
    const bytes = local.usedBytes + proposals.bytes + this.sizeOf(subject, header, payload);
    return maxBytes > 0 && bytes > maxBytes ? 'maxBytes' : undefined;
  }

  private sizeOf(subject: string, header: number, payload: number): number {
    return storedSize(this.storage === 'file', subject.length, header, payload);
  }

  // ---- proposing ----

  stage(msg: NewMsg): number {
    if (this.proposals === undefined) throw new LeadershipLost();
    const bytes = this.sizeOf(msg.subject, msg.header?.length ?? 0, msg.payload.length);
    return this.proposals.message(msg, bytes);
  }

  stageSkip(through: number): void {
    this.proposals?.skipThrough(through);
  }

  stageRemove(sequence: number, reason: RemovalReason, erase = false): boolean {
    const { proposals, local } = this;
    if (proposals === undefined || proposals.removing.has(sequence)) return false;
    if (sequence > proposals.lastSequence) return false;
    if (sequence <= local.tailSequence && headsOf(local).read(sequence, looked) === 'none')
      return false;
    proposals.remove({ sequence, erase, isAsked: reason === 'delete' }, reason === 'ack');
    return true;
  }

  purge(request: PurgeRequest): Promise<number> {
    if (this.proposals === undefined) return Promise.resolve(0);
    const purged = this.proposals.purge(request);
    const onEnd = (): void => void this.purges.delete(purged);
    this.purges.add(purged);
    purged.then(onEnd, onEnd);
    return purged;
  }

  async confirmed(): Promise<void> {
    await this.proposals?.settled();
    await this.local.confirmed();
  }

  async settled(): Promise<void> {
    await this.proposals?.settled();
    await this.local.settled();
  }

  // ---- timers ----

  private get expires(): boolean {
    if (this.exchanging !== undefined) return false;
    if (this.proposals !== undefined) return !this.expiry.isProposed;
    return this.config.subjectDeleteMarkerTtlNs <= 0n;
  }

  expire(nowHi: number, nowLo: number): boolean {
    const { proposals, local } = this;
    if (!this.expires) return false;
    if (proposals === undefined) return local.expire(nowHi, nowLo);
    const dueMs = local.nextExpiryMs();
    if (dueMs <= millisOf(nowHi, nowLo)) this.expiry.propose(proposals.group, dueMs, nowHi, nowLo);
    return false;
  }

  async loadedForExpiry(): Promise<boolean> {
    return this.proposals === undefined && (await this.local.loadedForExpiry?.()) === true;
  }

  nextExpiryMs(): number {
    return this.expires ? this.local.nextExpiryMs() : never;
  }

  dueSchedules(nowHi: number, nowLo: number, max: number): readonly DueSchedule[] {
    return this.proposals === undefined ? [] : this.local.dueSchedules(nowHi, nowLo, max);
  }

  nextScheduleMs(): number {
    return this.proposals === undefined ? never : this.local.nextScheduleMs();
  }

  releaseSchedules(): void {
    this.local.releaseSchedules();
  }

  // ---- life ----

  async updateConfig(config: StoreConfig, change?: ConfigChange): Promise<void> {
    while (this.exchanging !== undefined) await this.exchanging;
    this.config = config;
    await this.local.updateConfig(config, change);
  }

  get isEnforcing(): boolean {
    return this.local.isEnforcing;
  }

  get isLagging(): boolean {
    return this.local.isLagging;
  }

  erasureError(sequence: number): Error | undefined {
    return this.local.erasureError?.(sequence);
  }

  get unconfirmedFrom(): number {
    return this.local.unconfirmedFrom;
  }

  get usedBytes(): number {
    return this.local.usedBytes;
  }

  close(): Promise<void> {
    return this.local.close();
  }

  destroy(): Promise<void> {
    return this.local.destroy();
  }
}
