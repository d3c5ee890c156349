/**
 * The consumers of a stream: creates, changes and deletes them. What the stream stores and removes reaches them through
 * audiences.ts.
 *
 * A consumer stands among the others as soon as it is being made, so that no message escapes its count; it
 * delivers once it is complete.
 */

import { nameHash } from '../../base/name-hash.ts';
import { runAll } from '../../base/run-all.ts';
import { timersOfKind } from '../../platform/timer-kinds.ts';
import { eachInPieces, inTurns, type Pieces, turnsOfAccount } from '../../platform/work-turns.ts';
import {
  type ConsumerStoreParts,
  openConsumerStore,
} from '../../store/consumer/file-consumer-store.ts';
import { MemoryConsumerStore } from '../../store/consumer/memory-consumer-store.ts';
import type { ConsumerStore } from '../../store/consumer-store.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import type { StoredMsg } from '../../store/stored-msg.ts';
import type { PurgeRequest, RemovalReason } from '../../store/stream-store.ts';
import { isSubsetMatch } from '../../subject/match.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { definitionJson } from '../config/consumer-definition.ts';
import { filtersOf } from '../config/consumer-settings.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import type { Audience } from './audience.ts';
import { Audiences } from './audiences.ts';
import { Consumer } from './consumer.ts';
import type { ConsumerCluster, ReaderKeeper } from './consumer-cluster.ts';
import { abstainWhileLacking } from './consumer-cluster.ts';
import { deleteUnused } from './delete-consumer.ts';
import { type EarlierValues, FirstValues, needsFirstValues } from './first-values.ts';
import { FrontCuts } from './front-cuts.ts';
import { deliveryTurns } from './leader/delivery-turns.ts';
import { PurgeNotices } from './purge-notices.ts';
import { Retention } from './retention.ts';
import { recoveredStart, restoreState } from './state/recovered-state.ts';
import {
  earliestStartPosition,
  firstMatch,
  type StartOf,
  type StartPosition,
  startPosition,
} from './state/start-position.ts';

export interface ConsumerOptions {
  /** Default: durable_name, else name, else one is made. */
  readonly name?: string | undefined;
  /** Nanoseconds since 1970; default: now. */
  readonly createdNs?: bigint | undefined;
  /** Where the state is committed, instead of what the configuration asks for. */
  readonly store?: ConsumerStore | undefined;
  /** It is a reader in a cluster, and has no store. */
  readonly keeper?: ReaderKeeper<Consumer> | undefined;
  /** The list of keys that it continues on a single server. */
  readonly list?: Pick<ReaderKeeper<Consumer>, 'begin'> | undefined;
  /** The state of a consumer that is restored from a backup. */
  readonly state?: ConsumerState | undefined;
  /** The consumer existed before a restart. Its files are opened, and no advisory announces it as new. */
  readonly recovering?: boolean | undefined;
}

/** The number of consumers that are stopped in one piece of work. */
const pieceConsumers = 64;
/** Among more consumers than this, one is almost always led by this server. */
const inspectedMax = 8;

export class StreamConsumers implements StreamPart {
  private readonly stream: StreamContext;
  private readonly cluster: ConsumerCluster | undefined;
  private readonly byName = new Map<string, Consumer>();
  /** Every consumer, those of mirrors and sources and those being made included. */
  readonly all = new Set<Consumer>();
  readonly audiences: Audiences;
  /** Consumers whose files are being made. */
  private readonly making = new Map<string, ConsumerConfig>();
  /** Those whose files are being removed. */
  private readonly ending = new Map<string, Promise<void>>();
  readonly retention: Retention;
  /** All consumers share them. */
  private storeParts: ConsumerStoreParts | undefined;
  private readonly cuts = new FrontCuts();
  private readonly purgeNotices: PurgeNotices;
  /** Why consumers that are on disk do nothing, by name; see recover-consumers.ts. */
  readonly offline = new Map<string, string>();
  /** The stream accepts messages. Nothing is delivered before that. */
  started = false;

  constructor(stream: StreamContext, cluster?: ConsumerCluster) {
    this.cluster = cluster;
    this.stream = stream;
    this.audiences = new Audiences(stream);
    this.retention = new Retention(stream, this, cluster);
    this.purgeNotices = new PurgeNotices(stream);
  }

  /** The stream begins, and with it the consumers that it has. */
  start(): void {
    this.started = true;
    for (const consumer of this.all) consumer.serveIfAlone();
    this.onKnown();
  }

  /** In a cluster: this server may have come to know all consumers of the stream. */
  onKnown(): void {
    this.retention.sweeps.resume();
  }

  /** Called when the stream's store was replaced, or messages were added or removed without notifications. */
  onStoreChanged(): void {
    this.audiences.removals++;
    for (const list of this.audiences.lists) list.end();
    this.retention.sweeps.ask('acked');
    for (const consumer of this.all) abstainWhileLacking(consumer);
    this.recount();
  }

  /** Counts again how many messages each consumer has left. */
  recount(): void {
    for (const consumer of this.all) {
      if (consumer.replica !== undefined && !consumer.isLeader) consumer.count.onRemoved(0);
      else consumer.count.recount().catch((error) => consumer.complain(error));
    }
  }

  /** False only if all consumers are known to be led by other servers. */
  get mayDeliverHere(): boolean {
    if (this.all.size > inspectedMax || this.making.size > 0) return true;
    for (const { replica, isLeader } of this.all)
      if (replica === undefined || isLeader) return true;
    return false;
  }

  get size(): number {
    return this.byName.size;
  }

  /** The consumers that the API lists. */
  *listed(): IterableIterator<Consumer> {
    for (const consumer of this.byName.values()) if (!consumer.config.direct) yield consumer;
  }

  /** Those of them that need an assignment in a cluster. */
  *assignable(): IterableIterator<Consumer> {
    for (const consumer of this.listed()) if (consumer.keeper === undefined) yield consumer;
  }

  /** The existing consumers and those being created. A new consumer must be compatible with all of them. */
  *neighbours(): IterableIterator<{ readonly name: string; readonly config: ConsumerConfig }> {
    yield* this.all;
    for (const [name, config] of this.making) {
      if (!this.byName.has(name)) yield { name, config };
    }
  }

  /** At least their number. */
  get neighboursMax(): number {
    return this.all.size + this.making.size;
  }

  get(name: string): Consumer | undefined {
    return this.byName.get(name);
  }

  [Symbol.iterator](): IterableIterator<Consumer> {
    return this.byName.values();
  }

  /** A name for a consumer that was given none. */
  newName(): string {
    for (;;) {
      const name = nameHash(this.stream.account.ids.next());
      if (!this.byName.has(name) && !this.making.has(name)) return name;
    }
  }

  /**
   * Creates and starts a validated consumer. Rejects if the stream has ended meanwhile or the disk fails, and then leaves nothing
   * behind.
   */
  async create(config: ConsumerConfig, options: ConsumerOptions = {}): Promise<Consumer> {
    const named = options.name ?? config.durable_name ?? '';
    const name = named !== '' ? named : (config.name ?? '') || this.newName();
    if (this.byName.has(name) || this.making.has(name)) throw new Error(`consumer ${name} exists`);
    const createdNs = options.createdNs ?? this.stream.host.clock.nowNs();
    this.making.set(name, config);
    const audience = this.audiences.expect(filtersOf(config));
    try {
      await this.ending.get(name);
      if (audience.subs.length < audience.filters.length)
        await inTurns(turnsOfAccount(this.stream.account), this.audiences.fill(audience));
      const store = options.store ?? (await this.openStore(config, name, createdNs, options));
      return await this.createWith(store, { config, name, createdNs }, options);
    } finally {
      this.making.delete(name);
      this.audiences.release(audience);
    }
  }

  private async createWith(
    store: ConsumerStore | undefined,
    parts: { config: ConsumerConfig; name: string; createdNs: bigint },
    options: ConsumerOptions,
  ): Promise<Consumer> {
    const consumer: Consumer = new Consumer({
      stream: this.stream,
      ...parts,
      store,
      keeper: options.keeper,
      retention: this.retention,
      consumers: this,
    });
    if (store !== undefined) store.encode = () => consumer.viewState();
    const release = consumer.halt();
    this.add(consumer);
    try {
      await this.prepare(consumer, options);
    } catch (error) {
      this.forget(consumer);
      consumer.stop(false);
      if (options.recovering !== true) await store?.destroy();
      throw error;
    }
    consumer.serveIfAlone();
    release();
    const isNew = options.recovering !== true && options.state === undefined;
    if (isNew) consumer.events.created();
    return consumer;
  }

  /** Called when a consumer was idle for its inactive threshold. */
  onUnused(consumer: Consumer): void {
    if (consumer.isAssigned) this.cluster?.onUnused(consumer);
    else if (this.stream.config.retention === 'interest' && consumer.store !== undefined)
      deleteUnused(this, consumer);
    else void this.delete(consumer).catch(() => {});
  }

  /** Undefined for a consumer of a mirror or source and for a reader, which store nothing. */
  private async openStore(
    config: ConsumerConfig,
    name: string,
    createdNs: bigint,
    { recovering, keeper }: ConsumerOptions,
  ): Promise<ConsumerStore | undefined> {
    const { account, config: stream } = this.stream;
    const { js } = account;
    if (config.direct === true || keeper !== undefined) return undefined;
    if (config.mem_storage === true || stream.storage === 'memory') {
      return new MemoryConsumerStore(js.committer);
    }
    const parts = account.storeParts(stream.name);
    // The store's only timer puts off writing the state.
    if (this.storeParts?.path !== parts.path)
      this.storeParts = { ...parts, timers: timersOfKind(parts.timers, 'deferred') };
    return openConsumerStore(this.storeParts, {
      consumer: name,
      definition: recovering === true ? undefined : definitionJson(name, createdNs, config),
      onDamage: (report) => this.stream.onDamage(report),
    });
  }

  private async prepare(consumer: Consumer, options: ConsumerOptions): Promise<void> {
    const { store: kept } = consumer;
    const recovered = options.state ?? kept?.recovered;
    const continued = (options.keeper ?? options.list)?.begin(consumer);
    if (continued !== undefined) await continued;
    else if (recovered !== undefined && !startsAnew(consumer.config, recovered)) {
      restoreState(consumer.state, recovered);
      if (consumer.isLeader) await this.fit(consumer, options);
    } else {
      if (this.stream.replica !== undefined && options.keeper === undefined)
        await this.cluster?.streamCaughtUp(consumer);
      const { store } = this.stream;
      const { config, settings } = consumer;
      const maxMsgsPerSubject = Number(this.stream.config.max_msgs_per_subject);
      consumer.skipList.mayEndEarly = this.stream.replica?.group.isCurrent === false;
      const snapshot = this.keepFirstValues(consumer)?.snapshot;
      const of = { store, config, settings, maxMsgsPerSubject, snapshot };
      const isLost = recovered === undefined && kept?.hasLostState === true;
      consumer.startAt(await (isLost ? this.startAgain(consumer, of) : startPosition(of)));
      consumer.firstValues?.onStarted();
      if (recovered !== undefined) consumer.state.showUntouched();
    }
    await consumer.count.recount();
    if (consumer.count.reported === 0) consumer.firstValues?.end();
    // A consumer for new messages must not begin elsewhere after a crash.
    if (kept?.recovered === undefined) await kept?.flush();
    if (this.stream.closed || consumer.closed) throw new Error('stream closed');
  }

  private keepFirstValues(consumer: Consumer): FirstValues | undefined {
    const { closed, config, settings } = consumer;
    if (closed || !needsFirstValues(config, settings.filters, this.stream.config)) return undefined;
    return this.keepValues(consumer);
  }

  /** For a consumer that is being created. */
  keepValues(consumer: Consumer, earlier?: EarlierValues): FirstValues {
    const onEnd = (): void => {
      this.audiences.removeList(values);
      consumer.firstValues = undefined;
      consumer.keeper?.onChanged();
    };
    const values: FirstValues = new FirstValues(consumer, onEnd, earlier);
    this.audiences.addList(values);
    consumer.firstValues = values;
    return values;
  }

  private async startAgain({ name, createdNs }: Consumer, of: StartOf): Promise<StartPosition> {
    const { stream } = this;
    const position = await earliestStartPosition(of, createdNs);
    stream.host.logger.warn(
      `Consumer '${stream.account.name} > ${stream.name} > ${name}' has no usable state in o.dat. Unless its Raft group has one, it begins again at sequence ${position.sequence}`,
    );
    return position;
  }

  /** Adjusts a recovered state to the stream. */
  private async fit({ state, store, config }: Consumer, options: ConsumerOptions): Promise<void> {
    const pending = state.pending.count;
    const fits = recoveredStart(state, this.stream.store, {
      restart: options.recovering === true,
      removesAcked: this.stream.account.js.committer.afterCrash,
    });
    // Otherwise the next start would find the state ahead of messages that arrive now.
    if (!fits) await store?.flush().catch(() => store.markDirty());
    else if (state.pending.count < pending) store?.markDirty();
    if (config.sourcing === true) state.start(state.floorStream + 1);
  }

  /** Called when all consumers found after a restart are open. */
  recovered(): Promise<void> {
    return this.retention.onRecovered();
  }

  /**
   * Ends a consumer for good. `quietly`: no advisory; in a cluster it only leaves this server.
   * `keepsMessages`: an interest stream keeps what only this consumer needed.
   */
  async delete(consumer: Consumer, quietly = false, keepsMessages = false): Promise<void> {
    const { name } = consumer;
    if (consumer.closed) {
      await this.ending.get(name);
      return;
    }
    if (!quietly) consumer.events.deleted();
    this.forget(consumer);
    const livesOn = quietly && (consumer.isAssigned || consumer.keeper !== undefined);
    this.stopOne(consumer, !livesOn);
    const ended = this.remove(consumer, livesOn || keepsMessages);
    const settled = ended.catch(() => {});
    this.ending.set(name, settled);
    await ended.finally(() => this.ending.delete(name));
  }

  /** A leader that learns of its deletion late also has pull requests for the new consumer of that name, and must not end them. */
  private stopOne(consumer: Consumer, deleted: boolean): void {
    const { isAssigned, leader } = consumer;
    const replacedMs = deleted && isAssigned ? this.cluster?.replacedMs?.(consumer) : undefined;
    if (replacedMs !== undefined)
      leader?.pull?.waiting.removeReceivedAfter(consumer.steadyMs - (consumer.nowMs - replacedMs));
    consumer.stop(deleted);
  }

  private async remove(consumer: Consumer, keepsMessages: boolean): Promise<void> {
    if (consumer.replica !== undefined) await consumer.replica.group.destroy();
    if (!keepsMessages) await this.retention.onDeleted(consumer);
    await consumer.store?.destroy();
  }

  /** A configuration that passed every check takes effect, once it is durable. When this rejects nothing has changed. */
  async update(consumer: Consumer, config: ConsumerConfig): Promise<void> {
    const { name, createdNs } = consumer;
    await consumer.store?.writeMeta(definitionJson(name, createdNs, config));
    if (!consumer.closed)
      await consumer.applyConfig(config).catch((error) => consumer.complain(error));
  }

  /** Called when the consumer's filters have changed. */
  refile(consumer: Consumer): void {
    if (!this.all.has(consumer)) return;
    this.audiences.leave(consumer);
    this.audiences.enter(consumer);
  }

  private add(consumer: Consumer): void {
    this.byName.set(consumer.name, consumer);
    this.all.add(consumer);
    if (!consumer.isLeader) this.retention.sweeps.unsettled.add(consumer);
    this.audiences.enter(consumer);
  }

  private forget(consumer: Consumer): void {
    if (this.byName.get(consumer.name) === consumer) this.byName.delete(consumer.name);
    this.all.delete(consumer);
    this.retention.onSettled(consumer);
    this.audiences.leave(consumer);
  }

  // ---- who wants what ----

  /** Retention by interest: would a consumer get a message on this subject? */
  isInterested(subject: string): boolean {
    // First, because a consumer that is being made may yet begin behind this message.
    return this.retention.sweeps.keepsUnwanted() || this.audiences.isInterested(subject);
  }

  /** Does a consumer that gets this subject still need the message? */
  anyNeeds(msg: StoredMsg): boolean {
    return this.audiences.anyNeeds(msg);
  }

  // ---- StreamPart ----

  /** As in StoreListener. */
  onCut(through: number, reason: RemovalReason): void {
    this.audiences.removals++;
    for (const consumer of this.all)
      this.cuts.follow(
        consumer,
        through,
        reason === 'purge',
        reason === 'age' || reason === 'limit',
      );
  }

  /** Nothing through this sequence is left; `afterPurge` moves the consumers over it. */
  onAllPurged(through: number): void {
    this.audiences.removals++;
    this.audiences.notifyAll();
    for (const list of this.audiences.lists) list.end();
    for (const consumer of this.all) {
      consumer.count.onRemoved(0);
      consumer.count.nothingUpTo(through);
    }
  }

  onLeader(leads: boolean): void {
    if (leads && this.cluster !== undefined) this.retention.sweeps.ask('inherited');
  }

  onCommitted(): void {
    this.retention.sweeps.onCommitted();
    deliveryTurns(this.stream.host).run();
  }

  onFailed(): void {
    this.retention.sweeps.onFailed();
  }

  /** Moves the consumers past the messages that this purge has removed, as nats-server does. */
  async afterPurge(request: PurgeRequest): Promise<void> {
    if (this.cuts.isCounting) await this.cuts.counted();
    const { store } = this.stream;
    const filter = request.filter === '>' ? '' : request.filter;
    const first = store.state().firstSequence;
    const isInside = ({ filters }: Audience): boolean =>
      filters.every((one) => isSubsetMatch(one, filter));
    const matters = filter !== '' && this.audiences.near(filter).some(isInside);
    const left = matters
      ? await this.stream.insistOn(() => firstMatch(store, first, [filter]))
      : first;
    if (this.stream.closed) return;
    const { firstSequence, lastSequence } = this.stream.store.state();
    if (filter === '') {
      for (const list of this.audiences.lists) list.abandon();
      for (const consumer of this.all) consumer.leader?.onPurged(firstSequence);
      return;
    }
    const lists = [this.audiences.unfiltered.consumers];
    for (const audience of this.audiences.near(filter)) {
      const { filters, consumers } = audience;
      // At once, because the next message may be for them.
      if (isInside(audience)) {
        for (const { leader } of consumers) leader?.onPurged(left === 0 ? lastSequence + 1 : left);
      } else if (filters.some((one) => isSubsetMatch(one, filter) || isSubsetMatch(filter, one))) {
        lists.push(consumers);
      }
    }
    const moving = this.purgeNotices.tell(lists);
    if (moving !== undefined) await moving;
  }

  onConfig(): void {
    this.signal();
  }

  /** Makes each consumer check whether it can deliver more. */
  signal(): void {
    for (const consumer of this.all) consumer.leader?.signal();
  }

  async stop(deleted: boolean): Promise<void> {
    this.retention.sweeps.stop();
    // Their files are being removed, and must not be reused before that ends.
    await Promise.all(this.ending.values());
    const groups = [...this.all].flatMap(({ replica }) => replica?.group ?? []);
    if (!deleted && groups.length > 0) await Promise.all(groups.map((group) => group.close()));
    const consumers = [...this.all];
    const stopping = inTurns(
      turnsOfAccount(this.stream.account),
      this.stopEach(consumers, deleted),
    );
    if (stopping !== undefined) await stopping;
    if (deleted) await Promise.allSettled(groups.map((group) => group.destroy()));
    // The files of a deleted stream are removed with its directory, all or none.
    const closing = runAll(consumers.map((consumer) => () => consumer.store?.close()));
    await (deleted ? closing.catch(() => {}) : closing);
  }

  /** None is forgotten while another one runs: an acknowledgement would remove messages that only the forgotten one needs. */
  private *stopEach(consumers: readonly Consumer[], deleted: boolean): Pieces<void> {
    yield* eachInPieces(consumers, pieceConsumers, (consumer) => {
      if (deleted) consumer.events.deleted();
      else if (this.stream.account.life.isClosed) consumer.leader?.pull?.sayShutdown();
      this.stopOne(consumer, deleted);
    });
    this.audiences.dismissAll();
    yield* eachInPieces(consumers, pieceConsumers, (consumer) => this.forget(consumer));
  }
}

/**
 * A state of zeros belongs to a consumer that was created while the stream was empty. All later messages are for it, even if its
 * policy was to begin with new messages. But the state does not record which message is the last of its subject.
 */
function startsAnew({ deliver_policy }: ConsumerConfig, state: ConsumerState): boolean {
  const untouched = state.deliveredConsumer === 0 && state.deliveredStream === 0;
  return untouched && deliver_policy === 'last_per_subject';
}
