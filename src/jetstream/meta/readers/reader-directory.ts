/**
 * The readers of the whole cluster, as this server knows them. It is only in memory.
 *
 * What a host says of its own readers is the truth. A server that has missed a message asks that host for its whole list. A reader
 * whose host is gone or has given it up is _unhosted_. All servers keep it, and offer it to each other until the leader of its stream
 * takes it over. Of two entries with one name the newer one wins, and the host of the other one ends its consumer.
 */
import { countOf, listOf, textOf } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import { ReaderChannel, type Sender } from './reader-channel.ts';
import {
  decodeEntry,
  decodePosition,
  encodeEntry,
  encodePosition,
  isNewer,
  namesOfScope,
  type Position,
  type ReaderDefinition,
  type ReaderEntry,
  scopeOf,
} from './reader-entry.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'host' | 'name' | 'self' | 'system' | 'peers' | 'meta' | 'delays' | 'changes'
>;

export interface DirectoryListener {
  /** Another server has sent something. `hasUnhosted`: it has given up a reader. */
  onHeard(hasUnhosted: boolean, hasWork: boolean): void;
  /** This server or another one has announced a reader, or announced it again. */
  onEntry(entry: ReaderEntry): void;
  /** Another server is about to begin a list of keys. */
  onKeep(fields: readonly unknown[]): void;
  /** The client of this server's reader has subscribed again on another server. */
  onReturned(entry: ReaderEntry): void;
  /** Another server has replaced the entry, or removed it. */
  onSuperseded(entry: ReaderEntry, isRemoved: boolean): void;
}

/** A removal with this epoch holds wherever the reader runs by now. */
export const anyEpoch = Number.MAX_SAFE_INTEGER;
/** At least so many removed readers are remembered, so that a server which has missed a removal does not bring the reader back. */
const removedMax = 16_384;
const listPiece = { entries: 256, pauseMs: 2 } as const;
const listTicks = 4;
const noReaders: ReadonlyMap<string, ReaderEntry> = new Map();

const idOf = ({ name, createdNs }: ReaderDefinition): string => `${createdNs} ${name}`;

export class ReaderDirectory {
  readonly channel: ReaderChannel;
  /** By scope and name. */
  readonly scopes = new Map<string, Map<string, ReaderEntry>>();
  private readonly cluster: ClusterView;
  private readonly listener: DirectoryListener;
  /** The older half is dropped as a whole, because taking the first of a large set again and again is slow. */
  private removed = { recent: new Set<string>(), older: new Set<string>() };
  /** The lists that are arriving, with the entries that they have to confirm. */
  private readonly arriving = new WeakMap<Sender, { gaps: number; before: ReaderEntry[] }>();
  private readonly askedAtTick = new WeakMap<Sender, number>();
  private ownList: 'idle' | 'wanted' | 'sending' = 'idle';
  private ticks = 0;

  constructor(cluster: ClusterView, listener: DirectoryListener) {
    this.cluster = cluster;
    this.listener = listener;
    this.channel = new ReaderChannel(cluster, (sender, records) => this.process(sender, records));
  }

  of(stream: StreamAssignment | undefined): ReadonlyMap<string, ReaderEntry> {
    if (stream === undefined || this.scopes.size === 0) return noReaders;
    return this.scopes.get(scopeOf(stream)) ?? noReaders;
  }

  get({ scope, name }: Pick<ReaderDefinition, 'scope' | 'name'>): ReaderEntry | undefined {
    return this.scopes.get(scope)?.get(name);
  }

  /** Undefined: the stream was deleted, or this server does not know it yet. */
  streamOf(scope: string): StreamAssignment | undefined {
    const { account, stream } = namesOfScope(scope);
    const assignment = this.cluster.meta.applied.stream(account, stream);
    return assignment !== undefined && scopeOf(assignment) === scope ? assignment : undefined;
  }

  /** Returns a test for this moment, which is cheap for many entries. */
  unhostedTest(): (entry: ReaderEntry) => boolean {
    const gone = new Map<string, boolean>();
    return ({ position, host, run }) => {
      if (!gone.has(run)) gone.set(run, this.channel.isGone(host, run));
      return position.phase !== 'running' || gone.get(run) === true;
    };
  }

  // ---- what this server says ----

  announce(entry: ReaderEntry): void {
    this.set(entry);
    this.offer(entry);
  }

  offer(entry: ReaderEntry): void {
    this.channel.send(['entry', encodeEntry(entry)]);
  }

  announcePosition(entry: ReaderEntry, position: Position): void {
    const { scope, name } = entry.definition;
    entry.position = position;
    this.channel.send(['position', scope, name, encodePosition(position)]);
  }

  announceRemoval(entry: ReaderEntry, epoch = entry.epoch): void {
    const { scope, name, createdNs } = entry.definition;
    this.delete(entry);
    this.channel.send(['removed', scope, name, String(createdNs), epoch]);
  }

  tick(): void {
    this.ticks++;
    this.channel.tick();
    if (this.ownList === 'wanted') void this.sendList();
  }

  private async sendList(): Promise<void> {
    const { channel } = this;
    const isUnhosted = this.unhostedTest();
    let count = 0;
    this.ownList = 'sending';
    channel.send(['list']);
    for (const entries of this.scopes.values()) {
      for (const entry of entries.values()) {
        if (entry.run !== channel.run && !isUnhosted(entry)) continue;
        this.offer(entry);
        const isPieceFull = ++count % listPiece.entries === 0;
        if (isPieceFull && !(await this.cluster.delays.wait(listPiece.pauseMs))) return;
      }
    }
    channel.send(['listed']);
    this.ownList = 'idle';
  }

  // ---- what other servers say ----

  private process(sender: Sender, records: readonly unknown[]): void {
    let hasUnhosted = false;
    for (const record of records) {
      const [kind, ...fields] = listOf(record);
      if (kind === 'entry') this.processEntry(sender, decodeEntry(fields[0]));
      else if (kind === 'position')
        hasUnhosted = this.processPosition(sender, fields) || hasUnhosted;
      else if (kind === 'removed') this.processRemoval(fields);
      else if (kind === 'forget') this.processForget(fields);
      else if (kind === 'keep') this.listener.onKeep(fields);
      else if (kind === 'returned') this.processReturn(fields);
      else if (kind === 'ask') this.processAsk(textOf(fields[0]));
      else if (kind === 'list') this.processListBegin(sender);
      else if (kind === 'listed') this.processListEnd(sender);
    }
    if (!sender.isComplete) this.askForList(sender);
    if (records.length > 0) this.cluster.changes.notify();
    this.listener.onHeard(hasUnhosted, records.length > 0 || !sender.isComplete);
  }

  private askForList(sender: Sender): void {
    const askedAtTick = this.askedAtTick.get(sender) ?? Number.NEGATIVE_INFINITY;
    if (this.arriving.get(sender)?.gaps === sender.gaps || this.ticks - askedAtTick < listTicks)
      return;
    this.askedAtTick.set(sender, this.ticks);
    this.channel.send(['ask', sender.peer]);
  }

  private processAsk(peer: PeerId): void {
    if (peer === this.cluster.self && this.ownList === 'idle') this.ownList = 'wanted';
  }

  private processEntry(sender: Sender, entry: ReaderEntry | undefined): void {
    if (entry === undefined) return;
    const { channel } = this;
    const known = this.get(entry.definition);
    const isFromHost = entry.run === sender.run;
    if (known !== undefined && (isFromHost ? isNewer(known, entry) : !isNewer(entry, known)))
      return;
    if (known === undefined && !isFromHost && !this.acceptsOffer(entry)) return;
    channel.expect(entry.host, entry.run);
    this.set(entry);
    if (known === undefined || known.run === entry.run) return;
    if (known.run === channel.run) this.listener.onSuperseded(known, false);
    // The two hosts may be unable to hear each other.
    else if (isFromHost && !this.unhostedTest()(known)) this.offer(entry);
  }

  private acceptsOffer({ definition, host, run }: ReaderEntry): boolean {
    const { channel } = this;
    const wasRemoved = Object.values(this.removed).some((ids) => ids.has(idOf(definition)));
    if (run === channel.run || wasRemoved) {
      channel.send(['forget', definition.scope, definition.name, run]);
      return false;
    }
    // A host that is heard would have told of it.
    return channel.isGone(host, run) || channel.senders.get(host)?.isComplete !== true;
  }

  private named([scope, name]: readonly unknown[]): ReaderEntry | undefined {
    return this.get({ scope: textOf(scope), name: textOf(name) });
  }

  /** Returns whether the host has given the reader up. */
  private processPosition(sender: Sender, fields: readonly unknown[]): boolean {
    const entry = this.named(fields);
    if (entry?.run !== sender.run) return false;
    entry.position = decodePosition(fields[2]);
    return entry.position.phase !== 'running';
  }

  private processRemoval(fields: readonly unknown[]): void {
    const [, name, created, epoch] = fields;
    const entry = this.named(fields);
    if (entry === undefined) this.noteRemoved(`${textOf(created)} ${textOf(name)}`);
    else if (String(entry.definition.createdNs) === created && entry.epoch <= countOf(epoch)) {
      this.delete(entry);
      this.listener.onSuperseded(entry, true);
    }
  }

  private processReturn(fields: readonly unknown[]): void {
    const entry = this.named(fields);
    if (entry?.host === this.cluster.self) this.listener.onReturned(entry);
  }

  private processForget(fields: readonly unknown[]): void {
    const entry = this.named(fields);
    if (entry === undefined || entry.run !== fields[2] || entry.run === this.channel.run) return;
    if (this.unhostedTest()(entry)) this.delete(entry);
  }

  private processListBegin(sender: Sender): void {
    if (sender.isComplete) return;
    const before = [...this.scopes.values()].flatMap((entries) =>
      [...entries.values()].filter(({ run }) => run === sender.run),
    );
    this.arriving.set(sender, { gaps: sender.gaps, before });
  }

  private processListEnd(sender: Sender): void {
    const list = this.arriving.get(sender);
    this.arriving.delete(sender);
    if (list?.gaps !== sender.gaps) return;
    sender.isComplete = true;
    // The list has replaced the entries that it has confirmed.
    for (const entry of list.before) this.delete(entry);
  }

  // ---- the table ----

  set(entry: ReaderEntry): void {
    const { scope, name } = entry.definition;
    this.scopes.getOrInsertComputed(scope, () => new Map()).set(name, entry);
    this.listener.onEntry(entry);
  }

  /** Does nothing if the entry was replaced. */
  private delete(entry: ReaderEntry): void {
    const { scope, name } = entry.definition;
    const entries = this.scopes.get(scope);
    if (entries?.get(name) !== entry) return;
    entries.delete(name);
    if (entries.size === 0) this.scopes.delete(scope);
    this.noteRemoved(idOf(entry.definition));
  }

  private noteRemoved(id: string): void {
    const { recent } = this.removed;
    if (recent.add(id).size >= removedMax) this.removed = { recent: new Set(), older: recent };
  }
}
