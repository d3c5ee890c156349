/**
 * Readers: the ephemeral consumers without acknowledgements with which clients watch, list and read in order. They have no assignment
 * and no file of their own. README.md in this folder says how they work. This file connects the parts, and looks after them four times a second
 * while there are any.
 */
import { isTexts, parseObject, textOf } from '../../../base/foreign-json.ts';
import { JsonText } from '../../../base/go-json.ts';
import type { Timer } from '../../../platform/clock.ts';
import { isValidSubject } from '../../../subject/validate.ts';
import type { Listed } from '../../api/catalog.ts';
import { listedInfo } from '../../consumer/reported-info.ts';
import { type KeptLists, keptLists, listsEndMs } from '../../local/lists/kept-lists.ts';
import type { Stream } from '../../local/stream.ts';
import type { ClusterContext, ReaderList } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { accountOf, type StreamAssignment } from '../group/assignment.ts';
import type { HostedReader, HostParts } from './hosted-reader.ts';
import { LateInterest } from './late-interest.ts';
import { tickMs } from './reader-channel.ts';
import { ReaderClaims } from './reader-claims.ts';
import { ReaderCreation } from './reader-creation.ts';
import { ReaderDirectory } from './reader-directory.ts';
import type { ReaderDefinition, ReaderEntry } from './reader-entry.ts';
import { ReaderQuestions } from './reader-questions.ts';
import { ReturningClients } from './returning-clients.ts';
import { SavedReaders } from './saved-readers.ts';
import { StrandedClients } from './stranded-clients.ts';
import { Takeovers } from './takeovers.ts';

/** The ticks go on for this long after the last reader, so that other servers notice a removal that they have missed. */
const idleTicksMax = 20;
/** An unhosted reader is offered again at this interval, and the readers of an unknown stream are dropped after it. */
const slowTicks = 8;
/** For so long after a start, the file keeps its readers while they wait for a host. */
const restoredTicksMax = 120;
const offersMax = 2048;
const infoMs = 4000;
/** How long a server that stops waits for its next reader to move, and for all readers. */
const leaveMs = { next: 1000, all: 10_000 } as const;

export class Readers implements ClusterPart, ReaderList, HostParts {
  readonly cluster: ClusterContext;
  readonly directory: ReaderDirectory;
  readonly questions: ReaderQuestions;
  readonly claims: ReaderClaims;
  readonly creation: ReaderCreation;
  readonly lateInterest: LateInterest;
  readonly lists: KeptLists;
  readonly hosted = new Map<ReaderEntry, HostedReader>();
  readonly moved = new Set<HostedReader>();
  private readonly saved: SavedReaders;
  /** The saved readers, until all have a host or are gone. */
  private restored: ReaderEntry[] = [];
  private readonly takeovers: Takeovers;
  private readonly stranded: StrandedClients;
  private readonly returning: ReturningClients;
  private timer: Timer | undefined;
  private ticks = 0;
  private idleTicks = 0;
  private hasStarted = false;
  private isLookDue = false;
  /** By stream, at the last slow tick that found any. */
  private readonly unhostedCounts = new WeakMap<StreamAssignment, number>();
  /** The scopes whose stream was unknown at the last slow tick. */
  private unknown = new Set<string>();

  constructor(cluster: ClusterContext) {
    this.cluster = cluster;
    this.directory = new ReaderDirectory(cluster, {
      onHeard: (hasUnhosted, hasWork) => {
        this.returning.isOutdated ||= hasWork;
        if (hasWork) this.wake();
        if (hasUnhosted) this.lookSoon();
      },
      onEntry: (entry) => this.onEntry(entry),
      onKeep: (fields) => this.processKeep(fields),
      onReturned: (entry) => this.hosted.get(entry)?.consumer.ordered?.onSubscribed(),
      onSuperseded: (entry, isRemoved) => this.hosted.get(entry)?.onSuperseded(isRemoved),
    });
    this.lists = keptLists(cluster.js.host);
    this.returning = new ReturningClients(cluster, this.directory);
    this.saved = new SavedReaders(cluster.js);
    this.questions = new ReaderQuestions(cluster, this.directory.channel);
    this.claims = new ReaderClaims(cluster, this, this.questions);
    this.creation = new ReaderCreation(cluster, this);
    this.lateInterest = new LateInterest(cluster.js.host.timers);
    this.takeovers = new Takeovers(cluster, this, this.questions);
    this.stranded = new StrandedClients(cluster, this.directory, this.questions);
    this.questions.answers.set('info', ({ scope, name }) => {
      const entry = this.directory.get({ scope: textOf(scope), name: textOf(name) });
      const reader = entry && this.hosted.get(entry);
      return reader === undefined ? {} : listedInfo(reader.consumer);
    });
  }

  async open(): Promise<void> {
    this.restored = await this.saved.open();
    for (const entry of this.restored) this.directory.set(entry);
  }

  start(): void {
    this.hasStarted = true;
    if (!this.isEmpty) this.wake();
  }

  /** Call it when the server has stopped moving readers. Never rejects. */
  save(): Promise<void> {
    const { scopes } = this.directory;
    const own = [...scopes.values()].flatMap((entries) =>
      [...entries.values()].filter(({ host }) => host === this.cluster.self),
    );
    for (const reader of this.hosted.values()) reader.halt();
    return this.saved.close(own.map((entry) => this.hosted.get(entry)?.savedEntry() ?? entry));
  }

  get isEmpty(): boolean {
    return this.directory.scopes.size === 0;
  }

  /** Whether all servers know readers, and hear each other. Any other meta leader would create a second consumer. */
  suit({ group }: StreamAssignment): boolean {
    const { meta, peers } = this.cluster;
    const { table } = peers;
    return [...meta.group.core.members.peers, ...group.peers].every(
      (id) =>
        table.hasFeature(id, 'readers') && (table.isInside(id) || table.get(id) === undefined),
    );
  }

  // ---- ReaderList ----

  private entriesOf(account: string, stream: string): ReadonlyMap<string, ReaderEntry> {
    return this.directory.of(this.cluster.meta.applied.stream(account, stream));
  }

  count(account: string, stream: string): number {
    return this.entriesOf(account, stream).size;
  }

  *of(account: string, stream: string): Generator<ReaderDefinition> {
    for (const { definition } of this.entriesOf(account, stream).values()) yield definition;
  }

  listed(account: string, stream: string): Listed[] {
    return [...this.of(account, stream)].map((definition) => ({
      name: definition.name,
      describe: async () => {
        const json = await this.infoOf(definition);
        if (parseObject(json)?.name === undefined)
          return { isMissing: this.directory.get(definition) !== undefined };
        return { info: new JsonText(json), isMissing: false };
      },
    }));
  }

  private async infoOf(definition: ReaderDefinition): Promise<string> {
    const { scope, name } = definition;
    const entry = this.directory.get(definition);
    if (entry === undefined || this.directory.channel.isGone(entry.host, entry.run)) return '';
    return this.questions.ask(entry.host, { kind: 'info', scope, name }, infoMs);
  }

  // ---- what happens ----

  private replicaOf(scope: string): Stream | undefined {
    const assignment = this.directory.streamOf(scope);
    return assignment && this.cluster.assets.of(assignment)?.stream;
  }

  private processKeep([scope, filters, inbox]: readonly unknown[]): void {
    const stream = this.replicaOf(textOf(scope));
    const isValid = isTexts(filters) && filters.length > 0 && filters.every(isValidSubject);
    if (stream !== undefined && isValid) this.lists.add(stream, filters, textOf(inbox));
  }

  private onEntry({ definition, host, epoch }: ReaderEntry): void {
    const { scope, name } = definition;
    const through = () => this.directory.get(definition)?.position.valuesThrough;
    const stream = this.lists.isEmpty ? undefined : this.replicaOf(scope);
    if (stream) this.lists.onReader(stream, definition, { name, through }, epoch > 1);
    this.returning.isOutdated = true;
    this.claims.end(scope, name, host);
  }

  onAssetLeader(asset: LocalAsset): void {
    this.onAssetChange(asset);
  }

  onAssetChange({ assignment }: LocalAsset): void {
    if (assignment.kind === 'stream' && this.directory.of(assignment).size > 0) this.lookSoon();
  }

  onRouteClosed(): void {
    if (!this.isEmpty) this.lookSoon();
  }

  /** Call it before the server stops, when it leads no stream any more. Resolves when other servers have its readers. */
  async leave(): Promise<void> {
    const { changes, js } = this.cluster;
    const { hosted, takeovers, directory } = this;
    const endMs = js.host.clock.monotonicMs() + leaveMs.all;
    takeovers.isLeaving = true;
    const canMove = ([scope, entries]: [string, Map<string, ReaderEntry>]): boolean => {
      const stream = directory.streamOf(scope);
      if (stream === undefined || !takeovers.mustGiveUp(stream)) return false;
      for (const entry of entries.values()) if (hosted.has(entry)) return true;
      return false;
    };
    const isListing = (): boolean => [...hosted.values()].some((reader) => reader.isListing);
    await changes.until(() => !isListing(), listsEndMs);
    takeovers.awaitsLists = false;
    while ([...directory.scopes].some(canMove) && js.host.clock.monotonicMs() < endMs) {
      const { size } = hosted;
      this.lookSoon();
      if (!(await changes.until(() => hosted.size < size, leaveMs.next))) return;
    }
  }

  stop(): void {
    this.lateInterest.stop();
    this.returning.stop();
    this.timer?.clear();
  }

  // ---- looking after them ----

  wake(): void {
    const { js, isStopped } = this.cluster;
    this.idleTicks = 0;
    if (this.hasStarted && !isStopped)
      this.timer ??= js.host.timers.every(tickMs, () => this.tick());
  }

  private tick(): void {
    for (const reader of this.moved) reader.announcePosition();
    this.moved.clear();
    this.directory.tick();
    this.claims.tick();
    this.returning.tick();
    const isSlow = ++this.ticks % slowTicks === 0;
    if (isSlow) this.dropUnknown();
    this.look(isSlow);
    this.stranded.look(isSlow);
    this.saveLasting();
    // A list of keys may have ended.
    if (this.takeovers.isLeaving) this.cluster.changes.notify();
    const isIdle = this.isEmpty && this.claims.isEmpty;
    this.idleTicks = isIdle ? this.idleTicks + 1 : 0;
    if (this.idleTicks < idleTicksMax) return;
    this.timer?.clear();
    this.timer = undefined;
  }

  private saveLasting(): void {
    this.restored = this.restored.filter((one) => this.directory.get(one.definition) === one);
    if (this.restored.length === 0 || this.ticks > restoredTicksMax)
      this.saved.look(this.hosted.values());
  }

  private lookSoon(): void {
    if (this.isLookDue) return;
    this.isLookDue = true;
    this.cluster.js.host.scheduler.endOfTurn(() => {
      this.isLookDue = false;
      if (this.hasStarted && !this.cluster.isStopped) this.look(false);
    });
  }

  private dropUnknown(): void {
    const { directory } = this;
    const { meta } = this.cluster;
    if (!meta.hasCaughtUp || !meta.group.isCurrent) return;
    const unknown = [...directory.scopes.keys()].filter((one) => !directory.streamOf(one));
    for (const scope of unknown) if (this.unknown.has(scope)) directory.scopes.delete(scope);
    this.unknown = new Set(unknown);
  }

  private look(isSlow: boolean): void {
    const { directory, hosted, takeovers } = this;
    const isUnhosted = directory.unhostedTest();
    for (const [scope, entries] of directory.scopes) {
      const stream = directory.streamOf(scope);
      if (stream === undefined) continue;
      const unhosted: ReaderEntry[] = [];
      const own: HostedReader[] = [];
      for (const entry of entries.values()) {
        const reader = hosted.get(entry);
        if (isUnhosted(entry)) unhosted.push(entry);
        else if (reader?.isHalted === false) own.push(reader);
      }
      this.endDisplaced(stream, own, isSlow);
      if (own.length > 0 && (takeovers.mustGiveUp(stream) || this.stranded.missesChanges(stream)))
        void takeovers.giveUp(stream, own);
      if (unhosted.length > 0) this.lookAfterUnhosted(stream, unhosted, isSlow);
    }
  }

  private isDisplaced(stream: StreamAssignment, { name }: ReaderDefinition): boolean {
    const assigned = this.cluster.meta.applied.consumer(accountOf(stream), stream.stream, name);
    return assigned !== undefined || stream.config.retention !== 'limits';
  }

  /** A consumer with an assignment wins a race for a name. An interest stream must know all its consumers from their assignments. */
  private endDisplaced(stream: StreamAssignment, own: HostedReader[], isSlow: boolean): void {
    if (!isSlow && stream.config.retention === 'limits') return;
    for (const reader of own) {
      if (!this.isDisplaced(stream, reader.definition)) continue;
      reader.delete().catch((error) => reader.consumer.complain(error));
    }
  }

  private lookAfterUnhosted(stream: StreamAssignment, all: ReaderEntry[], isSlow: boolean): void {
    const { directory, hosted } = this;
    const leads = this.cluster.assets.of(stream)?.leads === true;
    if (leads) {
      const isOver = (one: ReaderEntry): boolean =>
        !hosted.has(one) && this.isDisplaced(stream, one.definition);
      const isDue = isSlow || stream.config.retention !== 'limits';
      for (const entry of isDue ? all.filter(isOver) : []) directory.announceRemoval(entry);
      void this.takeovers.takeOver(stream, all);
    } else if (isSlow && stream.group.peers.some((peer) => directory.channel.isReachable(peer))) {
      // The leader may not know of them, unless their number falls.
      const before = this.unhostedCounts.get(stream) ?? 0;
      this.unhostedCounts.set(stream, all.length);
      if (all.length < before) return;
      for (const entry of all.slice(0, offersMax)) directory.offer(entry);
    }
  }
}
