/**
 * Keeps a list of keys complete when its reader is lost. Go's client ends a list after as many messages as were pending at its beginning,
 * so whoever continues it must deliver exactly the rest of those, also the ones that were overwritten since (consumer/first-values.ts).
 *
 * A server tells the other replicas before it begins such a list, and each takes a snapshot. A successor continues from that. Usually
 * the client then notices a gap, and replaces the reader by one that begins behind its last message. Nothing in that request names the
 * former reader. But the client drops its old inbox and subscribes to the new one in a single write, and every server sees that.
 */
import { isTexts, textOf } from '../../../base/foreign-json.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { isValidSubject } from '../../../subject/validate.ts';
import { filtersOf, settingsOf } from '../../config/consumer-settings.ts';
import { needsFirstValues } from '../../consumer/first-values.ts';
import type { Stream } from '../../local/stream.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { Inboxes } from './inboxes.ts';
import { KeptList } from './kept-list.ts';
import { tickMs } from './reader-channel.ts';
import type { ReaderDirectory } from './reader-directory.ts';
import type { ReaderDefinition, ReaderEntry } from './reader-entry.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'assets' | 'isStopped'>;

/** Of one stream. Each costs a little for every message that is overwritten. */
export const keptListsMax = 256;
/** How long a list is kept while no reader delivers it. Its last messages may be on their way, or its client may be reconnecting. */
export const keptListMs = 10_000;

export class KeptLists {
  private readonly cluster: ClusterView;
  private readonly directory: ReaderDirectory;
  /** By scope, oldest first. */
  private readonly scopes = new Map<string, Set<KeptList>>();
  private readonly inboxes = new Inboxes<KeptList>((list, sub, isNew) =>
    this.onSubscription(list, sub, isNew),
  );
  /** The inbox of this list was dropped a moment ago, by that client or route. */
  private dropped: { readonly list: KeptList; readonly owner: object } | undefined;

  constructor(cluster: ClusterView, directory: ReaderDirectory) {
    this.cluster = cluster;
    this.directory = directory;
  }

  get isEmpty(): boolean {
    return this.scopes.size === 0;
  }

  /** Call it before a new reader waits for the other replicas, so that they hear of it before they can get ahead. */
  announce(stream: Stream, { scope, config, inbox }: ReaderDefinition): void {
    if (inbox === '' || !needsFirstValues(config, filtersOf(config), stream.config)) return;
    const { filters } = settingsOf(config);
    const { channel } = this.directory;
    this.add(scope, stream, filters, inbox);
    if (stream.replica === undefined) return;
    channel.send(['keep', scope, filters, inbox]);
    channel.flush();
  }

  processKeep([scope, filters, inbox]: readonly unknown[]): void {
    const assignment = this.directory.streamOf(textOf(scope));
    const stream = assignment && this.cluster.assets.of(assignment)?.stream;
    const isValid = isTexts(filters) && filters.length > 0 && filters.every(isValidSubject);
    if (stream !== undefined && isValid) this.add(textOf(scope), stream, filters, textOf(inbox));
  }

  private add(scope: string, stream: Stream, filters: readonly string[], inbox: string): void {
    const { account } = stream.account;
    if (stream.closed || this.cluster.isStopped) return;
    this.inboxes.get(account, inbox)?.end();
    this.makeRoom(scope);
    const lists = this.scopes.get(scope) ?? new Set();
    const list: KeptList = new KeptList(stream, filters, inbox, () => {
      this.inboxes.delete(account, list.inbox);
      if (this.dropped?.list === list) this.dropped = undefined;
      if (lists.delete(list) && lists.size === 0) this.scopes.delete(scope);
    });
    this.scopes.set(scope, lists.add(list));
    this.inboxes.set(account, inbox, list);
  }

  private makeRoom(scope: string): void {
    const lists = this.scopes.get(scope);
    if (lists === undefined || lists.size < keptListsMax) return;
    const all = [...lists];
    const isOver = (list: KeptList): boolean => !list.isInterrupted && !this.isUnderWay(list);
    (all.find(isOver) ?? all[0])?.end();
  }

  private entryOf({ reader }: KeptList): ReaderEntry | undefined {
    return reader && this.directory.get(reader);
  }

  private isUnderWay(list: KeptList): boolean {
    return (this.entryOf(list)?.position.valuesThrough ?? 0) > 0;
  }

  /** The reader's inbox is decoded only if its stream has a list. */
  private listOf(reader: ReaderDefinition): KeptList | undefined {
    const [any] = this.scopes.get(reader.scope) ?? [];
    const list = any && this.inboxes.get(any.stream.account.account, reader.inbox);
    return list?.stream === any?.stream ? list : undefined;
  }

  onEntry({ definition, epoch, position }: ReaderEntry): void {
    const list = this.listOf(definition);
    if (list === undefined) return;
    if (list.reader === undefined && position.valuesThrough === 0) {
      list.end();
      return;
    }
    if (list.reader === undefined) list.endAt(position.valuesThrough);
    if (list.reader?.name !== definition.name) {
      list.reader = definition;
      list.isInterrupted = false;
      list.wasHeard = list.stream.account.client.hasInterest(list.inbox);
    }
    list.isInterrupted ||= epoch > 1;
    list.idleTicks = 0;
  }

  private onSubscription(list: KeptList | undefined, sub: Subscription, isNew: boolean): void {
    const { dropped } = this;
    this.dropped = undefined;
    if (list === undefined) {
      if (isNew && dropped?.owner === sub.owner) this.changeInbox(dropped.list, sub.subject);
    } else if (isNew) {
      list.isInterrupted ||= list.wasHeard;
      list.wasHeard = list.reader !== undefined;
      list.idleTicks = 0;
    } else if (list.isInterrupted) {
      this.dropped = { list, owner: sub.owner };
      this.cluster.js.host.scheduler.endOfTurn(() => (this.dropped = undefined));
    }
  }

  private changeInbox(list: KeptList, inbox: string): void {
    const { account } = list.stream.account;
    this.inboxes.set(account, inbox, list);
    this.inboxes.delete(account, list.inbox);
    list.inbox = inbox;
    list.idleTicks = 0;
  }

  /** Whether the reader may turn out to continue a list, once this server knows the subscriptions of its client. */
  mayContinue({ scope, config }: ReaderDefinition): boolean {
    const lists = config.deliver_policy === 'by_start_sequence' && this.scopes.get(scope);
    return lists instanceof Set && [...lists].some((list) => list.isInterrupted);
  }

  /** The list that a reader continues: its own after a move, or that of the reader which it replaces. */
  find(definition: ReaderDefinition, former?: ReaderEntry): KeptList | undefined {
    const list = this.listOf(definition);
    if (list?.reader === undefined) return undefined;
    const { config } = definition;
    const continues =
      former === undefined
        ? list.isInterrupted &&
          config.deliver_policy === 'by_start_sequence' &&
          (config.opt_start_seq ?? 0n) <= list.through
        : former.position.valuesThrough === list.through;
    const isSame = settingsOf(config).filters.join(' ') === list.filters.join(' ');
    const isReached = list.stream.store.state().lastSequence >= list.through;
    return continues && isSame && isReached ? list : undefined;
  }

  tick(): void {
    for (const lists of this.scopes.values()) {
      for (const list of lists) {
        list.idleTicks = this.isUnderWay(list) ? 0 : list.idleTicks + 1;
        const isDeleted = list.reader !== undefined && this.entryOf(list) === undefined;
        const isOver = (isDeleted && !list.isInterrupted) || list.stream.closed;
        if (isOver || list.idleTicks * tickMs > keptListMs) list.end();
      }
    }
  }

  stop(): void {
    for (const lists of this.scopes.values()) for (const list of lists) list.end();
  }
}
