/** The holds of this server: which messages go into them, and where these go afterwards. deliver/holds.ts has the idea. */

import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { Passage } from '../../deliver/forward.ts';
import {
  type HoldCounts,
  type HoldOrder,
  heldMark,
  mayBeMarked,
  noMarks,
  releasedMark,
  streamSinks,
} from '../../deliver/holds.ts';
import { requesterIn } from '../../deliver/service-imports.ts';
import { Waits } from '../../platform/waits.ts';
import { markQueuePrefix, type Subscription, scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type HeldKind, HeldMessage, heldBytesOf } from './held-message.ts';
import { Hold, holdClients, holdLimits } from './hold.ts';

const { route, gateway } = connectionKinds;

type HostView = Pick<
  ClusterHost,
  'accounts' | 'systemAccount' | 'deliverer' | 'clock' | 'timers' | 'logger' | 'serverName'
>;

interface Leader {
  /** The name of its server. */
  readonly name: string;
  /** It is in another cluster. */
  readonly isDistant: boolean;
}

export class HoldTable {
  readonly holds = new Map<string, Hold>();
  readonly counts: HoldCounts = { held: 0, refused: 0, dropped: 0 };
  private bytes = 0;
  private readonly host: HostView;
  private readonly emptied: Waits;

  constructor(host: HostView) {
    this.host = host;
    this.emptied = new Waits(host.timers);
  }

  begin(order: HoldOrder): void {
    const hold = this.holds.get(order.key) ?? new Hold(this.host, order);
    this.holds.set(order.key, hold);
    hold.follow(order);
  }

  /** Without a leader, the hold is given up. */
  end(hold: Hold, leader?: Leader): void {
    this.holds.delete(hold.key);
    this.bytes -= hold.bytes;
    hold.close((message) => {
      const isSent =
        message.kind !== 'stored'
          ? message.deliver()
          : leader !== undefined && message.resume((one) => this.toStream(one, hold.key, leader));
      if (!isSent) this.giveUp(hold, message);
    });
    if (this.bytes === 0) this.emptied.wake();
    if (hold.dropped === 0) return;
    this.host.logger.warn(
      `JetStream ${hold.order.label} had no leader for too long, so ${hold.dropped} messages without a reply subject were dropped`,
    );
  }

  async whenEmpty(): Promise<void> {
    if (this.bytes > 0) await this.emptied.wait(holdLimits.ms);
  }

  intercept(passage: Passage): 'taken' | readonly string[] {
    let marks = marksOf(passage);
    const released = /\.RELEASED\.(.+)!$/.exec(marks[0] ?? '')?.[1];
    if (released !== undefined) {
      this.toStream(passage, released);
      return 'taken';
    }
    if (this.host.deliverer.trace?.only === true) return marks;
    const found = holdsOf(passage);
    const request = found.find(({ kind }) => kind !== 'stored');
    if (request !== undefined) {
      this.take(request.hold, request.kind, passage);
      return 'taken';
    }
    for (const { hold } of found) {
      if (marks.includes(heldMark(hold.key))) continue;
      this.take(hold, 'stored', passage);
      marks = [...marks, heldMark(hold.key)];
    }
    return marks;
  }

  private take(hold: Hold, kind: HeldKind, passage: Passage): void {
    const { deliverer } = this.host;
    const message = new HeldMessage(deliverer, kind, passage);
    if (this.bytes >= holdLimits.bytes) {
      deliverer.afterwards(() => this.giveUp(hold, message));
      return;
    }
    this.counts.held++;
    this.bytes += heldBytesOf(message.passage.msg);
    hold.add(message, this.bytes);
  }

  private giveUp(hold: Hold, message: HeldMessage): void {
    if (!message.passage.msg.hasReply) {
      this.counts.dropped++;
      hold.dropped++;
      return;
    }
    this.counts.refused++;
    // A core subscriber has received the message, and may respond to it.
    const isHeard = ({ matched }: Passage): boolean =>
      matched.remoteCount > 0 ||
      matched.groups.length > 0 ||
      matched.plain.subs.some(({ scope }) => scope !== scopes.entrance);
    if (message.kind !== 'stored' || !message.resume(isHeard)) message.sayNoResponders();
  }

  /**
   * Sends a published message to its stream alone, and returns whether there was a way. Only the server that has held the message
   * knows the `leader`.
   */
  private toStream(passage: Passage, key: string, leader?: Leader): boolean {
    const { deliverer, serverName } = this.host;
    const { matched, from } = passage;
    const own = matched.plain.subs.filter(({ sink }) => sink && streamSinks.get(sink) === key);
    if (own.length > 0 && (leader?.name ?? serverName) === serverName) {
      deliverer.deliverOnly(passage, own);
      return true;
    }
    if (leader === undefined && from?.kind === route) return false;
    const marked = { ...passage, marks: [releasedMark(key)] };
    if (leader?.isDistant) {
      // The queue groups have received it already, and ignore it now because of its mark.
      return deliverer.beyond?.send(marked, []) === true;
    }
    const ways = new Map<Connection, Subscription>();
    for (const sub of matched.remotes) {
      const to = sub.owner as Connection;
      if (to.kind === route && (leader === undefined || to.link!.remoteName === leader.name))
        ways.set(to, sub);
    }
    return [...ways.values()].filter((sub) => deliverer.sendTo(marked, sub, [])).length > 0;
  }
}

function marksOf({ from, msg }: Passage): readonly string[] {
  if ((from?.kind !== route && from?.kind !== gateway) || !mayBeMarked(msg)) return noMarks;
  return msg.queues().filter((name) => name.startsWith(markQueuePrefix));
}

/**
 * The holds that the message has to wait in. A hub sends to each server of a leaf cluster by itself, so none of those is an
 * entrance. A reply from another cluster enters at the server that takes it in (gateway/gateway-sender.ts).
 */
function holdsOf({ from, matched, msg, imported }: Passage): { hold: Hold; kind: HeldKind }[] {
  const via = from?.link?.messageReturns === false ? from.kind : undefined;
  if (via === route || from?.link?.spoke === true) return [];
  const isChosen = (queue: string): boolean =>
    via === undefined || imported || msg.isForQueue(queue);
  const lists = [
    matched.plain,
    ...matched.groups.flatMap(({ name, members }) => (isChosen(name) ? [members] : [])),
  ];
  return lists
    .flatMap(({ subs }) => subs.filter(({ scope }) => scope === scopes.entrance))
    .filter((sub) => sub.imported === null || !imported)
    .map(({ owner }) => holdClients.get(owner)!)
    .filter(({ hold: { order }, kind }) => {
      if (order.isWide && via === gateway) return false;
      if (kind !== 'api' || order.account === '') return true;
      const requester = requesterIn(msg.header());
      return (requester?.svc ?? requester?.acc) === order.account;
    });
}
