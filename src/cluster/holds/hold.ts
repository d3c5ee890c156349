/** The messages that wait on this server for one stream or consumer, and the subscriptions that stand in for its leader. */
import type { Account } from '../../account/account.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { HoldOrder } from '../../deliver/holds.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type HeldKind, type HeldMessage, heldBytesOf } from './held-message.ts';
import { subjectBytesOf } from './orders.ts';

export const holdLimits = {
  /** Most clients wait five seconds for a response. */
  ms: 4000,
  /** For the requests of a client that waits only two seconds. The holds are reviewed four times a second. */
  impatientMs: 1500,
  /** For published messages without a reply subject, which nobody would send again. Their publishers are paused meanwhile. */
  overtimeMs: 60_000,
  /** A client is not read while a hold that it sends to has this much, or while all holds have half of their limit. */
  pauseBytes: 4 << 20,
  /** For all holds of a server. It is half of what a route can have unsent by default. */
  bytes: 32 << 20,
} as const;

/** What the subscriptions of holds stand for, by their owners. */
export const holdClients = new WeakMap<object, { readonly hold: Hold; readonly kind: HeldKind }>();

type HostView = Pick<ClusterHost, 'accounts' | 'systemAccount' | 'deliverer' | 'clock'>;

export const isUnanswered = ({ kind, passage }: HeldMessage): boolean =>
  kind === 'stored' && !passage.msg.hasReply;

export class Hold {
  readonly key: string;
  /** A new one replaces it if the next leader hands over too. */
  order: HoldOrder;
  messages: HeldMessage[] = [];
  bytes = 0;
  subjectBytes = 0;
  /** By the monotonic clock. */
  endMs = 0;
  /** Messages without a reply subject that it has given up. */
  dropped = 0;
  /** Its time is up. It now keeps published messages without a reply subject, and new requests if another server listens, which may be the leader. */
  isInOvertime = false;
  private mayHaveOvertime = false;
  private firstMessageMs: number | undefined;
  private readonly host: HostView;
  private clients: InternalClient[] = [];
  private readonly paused = new Set<Connection>();

  constructor(host: HostView, order: HoldOrder) {
    this.host = host;
    this.key = order.key;
    this.order = order;
  }

  follow(order: HoldOrder): void {
    const { accounts, systemAccount, clock } = this.host;
    const account = accounts.get(order.account);
    const before = this.clients;
    this.order = order;
    this.isInOvertime = false;
    // A leaf node cannot make its hub wait any longer.
    this.mayHaveOvertime = order.stored.length > 0 && order.leafCluster === undefined;
    this.subjectBytes = subjectBytesOf(order.stored);
    this.endMs = (this.firstMessageMs ?? clock.monotonicMs()) + holdLimits.ms;
    this.clients = [this.subscribe(systemAccount, 'api'), this.subscribe(systemAccount, 'system')];
    if (account !== undefined)
      this.clients.push(this.subscribe(account, 'stored'), this.subscribe(account, 'requests'));
    for (const client of before) client.close();
  }

  /** After a crash, a group that nobody needs elects after the others. Its time begins when they have done so, or with a message. */
  awaitTurn(nowMs: number): void {
    if (this.order.group !== undefined && !this.isInOvertime)
      this.endMs = (this.firstMessageMs ?? nowMs) + holdLimits.ms;
  }

  /** No leader will come, and publishers must not stay paused for it. */
  forgoOvertime(): void {
    this.mayHaveOvertime = false;
  }

  /** Returns false if it has to end instead. An empty hold goes on too, because its first message may still come. */
  beginOvertime(): boolean {
    if (this.isInOvertime || !this.mayHaveOvertime) return false;
    this.isInOvertime = true;
    this.endMs += holdLimits.overtimeMs - holdLimits.ms;
    for (const client of this.clients)
      if (holdClients.get(client)?.kind !== 'stored') client.close();
    this.clients = this.clients.filter((client) => holdClients.get(client)?.kind === 'stored');
    return true;
  }

  /** Takes out the messages that cannot wait any longer, and calls `giveUp` before their clients are read again. */
  removeOverdue(nowMs: number, giveUp: (message: HeldMessage) => void): void {
    const hasWaited = ({ sinceMs, isImpatient }: HeldMessage): boolean =>
      nowMs - sinceMs >= (isImpatient ? holdLimits.impatientMs : holdLimits.ms);
    const isOverdue = (message: HeldMessage): boolean =>
      this.isInOvertime
        ? !isUnanswered(message) && (!message.isLate || hasWaited(message))
        : message.isImpatient && hasWaited(message);
    const overdue = this.messages.filter(isOverdue);
    if (overdue.length === 0) return;
    this.messages = this.messages.filter((message) => !isOverdue(message));
    for (const message of overdue) {
      this.bytes -= heldBytesOf(message.passage.msg);
      giveUp(message);
    }
    for (const { passage } of overdue)
      if (passage.from !== null && this.paused.delete(passage.from)) passage.from.resume();
  }

  private subscribe(account: Account, kind: HeldKind): InternalClient {
    const client = new InternalClient(this.host.deliverer, account, true);
    // Messages are taken before they are delivered. One that reaches the sink is not for this server to hold.
    const sink = (): boolean => false;
    holdClients.set(client, { hold: this, kind });
    for (const line of this.order[kind]) {
      const [subject = '', queue = ''] = line.split(' ');
      client.subscribeSink(subject, sink, queue, sink, scopes.entrance);
    }
    return client;
  }

  /** `allBytes` is what all holds of the server have. */
  add(message: HeldMessage, allBytes: number): void {
    const { from, msg } = message.passage;
    message.sinceMs = this.host.clock.monotonicMs();
    message.isLate = this.isInOvertime;
    this.firstMessageMs ??= message.sinceMs;
    this.messages.push(message);
    this.bytes += heldBytesOf(msg);
    const isCrowded = this.bytes >= holdLimits.pauseBytes || allBytes >= holdLimits.bytes / 2;
    if (!isCrowded || from?.kind !== connectionKinds.client || this.paused.has(from)) return;
    this.paused.add(from);
    from.pause();
  }

  /** Its messages are passed on by `send`, before paused clients can overtake them. */
  close(send: (message: HeldMessage) => void): void {
    for (const client of this.clients) client.close();
    for (const message of this.messages) send(message);
    for (const connection of this.paused) connection.resume();
  }
}
