/**
 * Keeps a list of keys complete when its reader is lost. Go's client ends a list after as many messages as were pending at its beginning,
 * so whoever continues it must deliver exactly the rest of those, also the ones that were overwritten since (consumer/first-values.ts).
 *
 * Before such a list begins, each replica takes a snapshot. After a crash or a broken connection the client notices a gap, and replaces
 * the reader by one that begins behind its last message. Nothing in that request names the former reader. But the client drops its old
 * inbox and subscribes to the new one in a single write, and every server sees that.
 */
import { perOwner } from '../../../base/per-owner.ts';
import type { Connection } from '../../../connection/connection.ts';
import type { Timer } from '../../../platform/clock.ts';
import { sleep } from '../../../platform/waits.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { filtersOf, settingsOf } from '../../config/consumer-settings.ts';
import { firstValuesIdleMs, needsFirstValues } from '../../consumer/first-values.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import type { Stream } from '../stream.ts';
import { Inboxes } from './inboxes.ts';
import { KeptList, type ListReader } from './kept-list.ts';

/** Of one stream. Each costs a little for every message that is overwritten. */
export const keptListsMax = 256;
/** How long a list is kept while no reader delivers it, because its last messages may be on their way. An interrupted one stays longer. */
export const keptListMs = 10_000;
/** How long a server that stops waits for its lists to end. */
export const listsEndMs = 5000;
const tickMs = 250;

/** `inbox` is the deliver subject as on the wire, or an empty string. */
interface Request {
  readonly config: ConsumerConfig;
  readonly inbox: string;
}

export const keptLists = perOwner((host: JetStreamHost) => new KeptLists(host));

export class KeptLists {
  private readonly host: JetStreamHost;
  /** Oldest first. */
  private readonly streams = new Map<Stream, Set<KeptList>>();
  private readonly inboxes = new Inboxes<KeptList>((list, sub, isNew) =>
    this.onSubscription(list, sub, isNew),
  );
  /** The inbox of this list was dropped a moment ago, by that client or route. */
  private dropped: { readonly list: KeptList; readonly owner: object } | undefined;
  private timer: Timer | undefined;

  constructor(host: JetStreamHost) {
    this.host = host;
  }

  get isEmpty(): boolean {
    return this.streams.size === 0;
  }

  /** Call it before a reader is created. Returns the list that it is going to deliver, if any. */
  prepare(stream: Stream, { config, inbox }: Request): KeptList | undefined {
    const isList = inbox !== '' && needsFirstValues(config, filtersOf(config), stream.config);
    return isList ? this.add(stream, settingsOf(config).filters, inbox) : undefined;
  }

  add(stream: Stream, filters: readonly string[], inbox: string): KeptList | undefined {
    const { account } = stream.account;
    if (stream.closed) return undefined;
    this.inboxes.get(account, inbox)?.end();
    const all = [...(this.streams.get(stream) ?? [])];
    const isOver = (one: KeptList): boolean => !one.isInterrupted && !one.reader?.through();
    if (all.length >= keptListsMax) (all.find(isOver) ?? all[0])?.end();
    const lists = this.streams.get(stream) ?? new Set();
    const list: KeptList = new KeptList(stream, filters, inbox, () => {
      this.inboxes.delete(account, list.inbox);
      if (this.dropped?.list === list) this.dropped = undefined;
      if (lists.delete(list) && lists.size === 0) this.streams.delete(stream);
      if (this.isEmpty) this.timer?.clear();
    });
    if (this.isEmpty) this.timer = this.host.timers.every(tickMs, () => this.tick());
    this.streams.set(stream, lists.add(list));
    this.inboxes.set(account, inbox, list);
    return list;
  }

  /** The inbox is decoded only if the stream has a list. */
  private listOf(stream: Stream, request: Request): KeptList | undefined {
    if (!this.streams.has(stream)) return undefined;
    const list = this.inboxes.get(stream.account.account, request.inbox);
    return list?.stream === stream ? list : undefined;
  }

  /** Call it when a reader has begun, here or on another server, and when it has moved. */
  onReader(stream: Stream, request: Request, reader: ListReader, hasMoved = false): void {
    const list = this.listOf(stream, request);
    if (list === undefined) return;
    const through = reader.through();
    if (list.reader === undefined && !through) list.end();
    else if (list.reader === undefined) list.endAt(through!);
    if (list.reader?.name !== reader.name) {
      list.reader = reader;
      list.isInterrupted = false;
      list.wasHeard = stream.account.client.hasInterest(list.inbox);
    }
    list.isInterrupted ||= hasMoved;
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
    } else if ((sub.owner as Connection).closed) list.isInterrupted = true;
    else if (list.isInterrupted) {
      this.dropped = { list, owner: sub.owner };
      this.host.scheduler.endOfTurn(() => (this.dropped = undefined));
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
  mayContinue(stream: Stream, { config }: Request): boolean {
    const lists = config.deliver_policy === 'by_start_sequence' && this.streams.get(stream);
    return lists instanceof Set && [...lists].some((list) => list.isInterrupted);
  }

  /** The list that a reader continues: that of the reader which it replaces, or after a move its own, which ends at `through`. */
  find(stream: Stream, request: Request, through?: number): KeptList | undefined {
    const list = this.listOf(stream, request);
    if (list?.reader === undefined) return undefined;
    const { config } = request;
    const continues =
      through === undefined
        ? list.isInterrupted &&
          config.deliver_policy === 'by_start_sequence' &&
          (config.opt_start_seq ?? 0n) <= list.through
        : through === list.through;
    const isSame = settingsOf(config).filters.join(' ') === list.filters.join(' ');
    const isReached = stream.store.state().lastSequence >= list.through;
    return continues && isSame && isReached ? list : undefined;
  }

  /** No snapshot survives a restart, so a single server calls this before it stops. */
  async finish(): Promise<void> {
    const isUnderWay = ({ reader, stream, inbox }: KeptList) =>
      reader?.through() && stream.account.client.hasInterest(inbox);
    for (let ms = 0; ms < listsEndMs && this.all.some(isUnderWay); ms += tickMs)
      await sleep(this.host.timers, tickMs);
  }

  private get all(): KeptList[] {
    return [...this.streams.values()].flatMap((lists) => [...lists]);
  }

  private tick(): void {
    for (const list of this.all) {
      const { reader, isInterrupted } = list;
      const through = reader === undefined ? 0 : reader.through();
      list.idleTicks = through ? 0 : list.idleTicks + 1;
      const isOver = (through === undefined && !isInterrupted) || list.stream.closed;
      const idleMsMax = isInterrupted ? firstValuesIdleMs : keptListMs;
      if (isOver || list.idleTicks * tickMs > idleMsMax) list.end();
    }
  }
}
