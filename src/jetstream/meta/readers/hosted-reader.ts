/** A reader that runs on this server: its consumer, and what the other servers are told of it. */
import { omitEmpty } from '../../../base/omit-empty.ts';
import type { InternalClient, InternalHandler } from '../../../deliver/internal-client.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import type { ReaderKeeper } from '../../consumer/consumer-cluster.ts';
import { hasClient } from '../../consumer/has-client.ts';
import type { WaitingRequest } from '../../consumer/leader/wait-queue.ts';
import { mayBeOrdered, pullAgainMs } from '../../consumer/ordered-client.ts';
import type { KeptList } from '../../local/lists/kept-list.ts';
import type { KeptLists } from '../../local/lists/kept-lists.ts';
import type { Stream } from '../../local/stream.ts';
import { endedStatus } from '../../replication/consumer/known-pullers.ts';
import { rebuildSkipList } from '../../replication/consumer/resume-skip-list.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LateInterest } from './late-interest.ts';
import { anyEpoch, type ReaderDirectory } from './reader-directory.ts';
import {
  isNewer,
  type Phase,
  type Position,
  type Pull,
  ReaderDefinition,
  type ReaderEntry,
} from './reader-entry.ts';

export interface HostParts {
  readonly cluster: Pick<ClusterContext, 'js' | 'name' | 'self' | 'changes'>;
  readonly directory: ReaderDirectory;
  readonly lateInterest: LateInterest;
  readonly lists: KeptLists;
  /** The readers of this server, by their entries. */
  readonly hosted: Map<ReaderEntry, HostedReader>;
  /** Those whose position is to be announced with the next tick. */
  readonly moved: Set<HostedReader>;
  /** Call it when there is work for the next ticks. */
  wake(): void;
}

interface Origin {
  /** The entry of the reader that is continued. */
  readonly former?: ReaderEntry;
  /** The client that creates it is connected to this server. */
  readonly isClientHere?: boolean;
}

/** Of the reply subjects that were pulled from last. */
const pullsMax = 8;
/** How long a consumer of the same name may take to end. */
const namesakeMs = 1000;
/** How long a client may take to replace its reader after a crash, among thousands. */
const replacingMs = 60_000;

const most = (one: number, other: number): number =>
  Math.min(Math.max(one, other), Number.MAX_SAFE_INTEGER);

export class HostedReader implements ReaderKeeper<Consumer> {
  /** Rises when its saved entry has to be written again. A new inbox for each fetch does not count. */
  version = 0;
  /** These two are set by `open`. */
  consumer!: Consumer;
  private entry!: ReaderEntry;
  private readonly parts: HostParts;
  private readonly from: Position | undefined;
  /** The list of keys that it continues, until it has begun. */
  private list: KeptList | undefined;
  /** Only a client of this server uses it. */
  isPrivate = false;
  private pulls: readonly Pull[];
  /** Those of the former host, until a request with the same reply subject comes here. */
  private formerPulls: readonly Pull[];
  private phase: Phase = 'running';
  private endHalt: (() => void) | undefined;
  private isMoved = false;

  private constructor(parts: HostParts, from: Position | undefined) {
    this.parts = parts;
    this.from = from;
    this.pulls = this.formerPulls = from?.pulls ?? [];
  }

  /**
   * Starts a new reader, or continues `former`. That delivers nothing before `resume`. Undefined: another server was first, or the
   * reader was deleted meanwhile. Rejects if the stream ends or cannot be read.
   */
  static async open(
    parts: HostParts,
    stream: Stream,
    definition: ReaderDefinition,
    { former, isClientHere = false }: Origin,
  ): Promise<HostedReader | undefined> {
    const { cluster, directory, hosted } = parts;
    const { name, createdNs, config } = definition;
    const isFree = (): boolean => stream.consumers.get(name) === undefined;
    if (!isFree()) await cluster.changes.until(isFree, namesakeMs);
    const reader = new HostedReader(parts, former?.position);
    const isUnshared = definition.inbox !== '' || /_\d+$/.test(name);
    reader.isPrivate = isClientHere && isUnshared && mayBeOrdered(config);
    reader.list = parts.lists.find(stream, definition, former?.position.valuesThrough);
    const options = { name, createdNs, keeper: reader, recovering: former !== undefined };
    const consumer = await stream.consumers.create(config, options);
    reader.consumer = consumer;
    const leader = cluster.js.host.serverName;
    consumer.clusterInfo = () => ({ name: omitEmpty(cluster.name), leader });
    const epoch = (former?.epoch ?? 0) + 1;
    const { run } = directory.channel;
    const entry = { definition, host: cluster.self, run, epoch, position: reader.position() };
    const known = directory.get(definition);
    const isOvertaken = known === undefined ? former !== undefined : !isNewer(entry, known);
    if (isOvertaken || consumer.closed) {
      await stream.consumers.delete(consumer, true);
      return undefined;
    }
    reader.entry = entry;
    hosted.set(entry, reader);
    directory.announce(entry);
    parts.wake();
    return reader;
  }

  get definition(): ReaderDefinition {
    return this.entry.definition;
  }

  private get isHosted(): boolean {
    return this.parts.hosted.get(this.entry) === this;
  }

  /** It delivers nothing, because it is being given up or taken over. */
  get isHalted(): boolean {
    return this.endHalt !== undefined;
  }

  /** After a crash, its client may be creating another reader, or has done so and left this one behind. */
  get mayBeReplaced(): boolean {
    const { ordered, steadyMs, leader } = this.consumer;
    if (ordered?.doubtedAtMs === undefined) return false;
    return steadyMs - ordered.doubtedAtMs < replacingMs || leader?.push?.active === false;
  }

  get hasOrderedClient(): boolean {
    return this.consumer.ordered !== undefined && hasClient(this.consumer);
  }

  /** Its client is taking a list of keys, which other replicas may be unable to complete. */
  get isListing(): boolean {
    return this.consumer.firstValues !== undefined && hasClient(this.consumer);
  }

  private position(): Position {
    const { phase, pulls } = this;
    const { nextSequence, deliveredStream, deliveredConsumer } = this.consumer.state;
    const listThrough = this.consumer.skipList.through;
    const valuesThrough = this.consumer.firstValues?.through ?? 0;
    return {
      phase,
      nextSequence,
      deliveredStream,
      deliveredConsumer,
      listThrough,
      pulls,
      valuesThrough,
    };
  }

  announcePosition(): void {
    this.isMoved = false;
    if (this.isHosted) this.parts.directory.announcePosition(this.entry, this.position());
  }

  announceConfig(): void {
    const { hosted, directory } = this.parts;
    if (!this.isHosted) return;
    const { scope, name, createdNs } = this.definition;
    const definition = new ReaderDefinition(scope, name, createdNs, this.consumer.config);
    hosted.delete(this.entry);
    this.entry = { ...this.entry, definition, position: this.position() };
    hosted.set(this.entry, this);
    this.version++;
    directory.announce(this.entry);
  }

  // ---- what its consumer says ----

  begin(consumer: Consumer): Promise<void> | undefined {
    const { from, list } = this;
    this.list = undefined;
    if (from === undefined) return list?.begin(consumer);
    const { state, ordered } = consumer;
    this.endHalt = consumer.halt();
    consumer.startAt({ sequence: from.nextSequence, skipList: null, resume: 0 });
    state.deliveredStream = state.floorStream = from.deliveredStream;
    state.deliveredConsumer = state.floorConsumer = from.deliveredConsumer;
    for (const [reply, messages, bytes] of from.pulls.slice(-1))
      ordered?.expectPulls(reply, { messages, bytes });
    return list?.continueIn(consumer) ?? rebuildSkipList(consumer, from.listThrough);
  }

  subscribe(client: InternalClient, subject: string, handler: InternalHandler): Subscription {
    return this.isPrivate
      ? this.parts.lateInterest.subscribe(client, subject, handler)
      : client.subscribe(subject, handler);
  }

  onChanged(): void {
    if (this.isMoved) return;
    this.isMoved = true;
    this.version++;
    this.parts.moved.add(this);
  }

  /** A successor must know where the client waits, so a new reply subject is announced at once. */
  onRequest({ reply, left, bytesLeft }: WaitingRequest): void {
    this.formerPulls = this.formerPulls.filter(([known]) => known !== reply);
    const [, messages = 0, bytes = 0] = this.pulls.find(([known]) => known === reply) ?? [];
    if (left <= messages && bytesLeft <= bytes) return;
    const others = this.pulls.filter(([known]) => known !== reply).slice(1 - pullsMax);
    this.pulls = [...others, [reply, most(left, messages), most(bytesLeft, bytes)]];
    if (this.pulls.length === 1 || messages > 0) this.version++;
    this.announcePosition();
  }

  onStopped(deleted: boolean): void {
    const { hosted, directory, cluster } = this.parts;
    if (!this.isHosted) return;
    this.phase = 'closed';
    if (deleted) directory.announceRemoval(this.entry);
    else this.announcePosition();
    hosted.delete(this.entry);
    cluster.changes.notify();
  }

  // ---- moving ----

  halt(): void {
    this.endHalt ??= this.consumer.halt();
  }

  /** Call it after `halt`, when the last deliveries have arrived. */
  giveUp(): void {
    this.phase = 'held';
    this.announcePosition();
  }

  /** This server has given it up, and has become the leader itself. */
  takeBack(): void {
    this.phase = 'running';
    this.announcePosition();
    this.release();
  }

  /** Call it when the other servers know that it runs here. */
  resume(): void {
    const { from, consumer } = this;
    if (from?.phase === 'running') consumer.ordered?.onDoubt();
    // A host that has given it up ends its waiting pull requests itself, unless it stops or crashes before it hears of this.
    if (from?.phase !== 'held') this.endPulls(from?.pulls ?? []);
    else consumer.host.timers.after(pullAgainMs, () => this.endPulls(this.formerPulls));
    this.release();
  }

  private release(): void {
    this.endHalt?.();
    this.endHalt = undefined;
  }

  private endPulls(pulls: readonly Pull[]): void {
    for (const [reply, messages, bytes] of this.consumer.closed ? [] : pulls)
      this.consumer.leader?.sendStatus(reply, endedStatus({ messages, bytes }));
  }

  // ---- the end ----

  /** Its position does not count as final, because the last deliveries may not arrive, and more may follow. */
  savedEntry(): ReaderEntry {
    return { ...this.entry, position: { ...this.position(), phase: 'running' } };
  }

  /** Deletes the reader in the whole cluster. */
  delete(): Promise<void> {
    if (this.parts.hosted.delete(this.entry))
      this.parts.directory.announceRemoval(this.entry, anyEpoch);
    return this.end(false);
  }

  /** Ends the consumer on this server, because another server runs the reader now or has deleted it. */
  onSuperseded(isRemoved: boolean): void {
    const { consumer } = this;
    this.parts.hosted.delete(this.entry);
    const waiting = isRemoved ? undefined : consumer.leader?.pull?.waiting;
    for (let request = waiting?.head; request; request = request.next)
      this.endPulls([[request.reply, request.left, request.bytesLeft]]);
    this.end(!isRemoved).catch((error) => consumer.complain(error));
  }

  private async end(quietly: boolean): Promise<void> {
    const { account, stream } = this.consumer;
    const { js, changes } = this.parts.cluster;
    const consumers = js.account(account.name)?.streams.get(stream.name)?.consumers;
    changes.notify();
    await consumers?.delete(this.consumer, quietly);
  }
}
