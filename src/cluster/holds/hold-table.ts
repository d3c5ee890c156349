/** The holds of this server: which messages go into them, and where these go afterwards. deliver/holds.ts has the idea. */

import { nameHash } from '../../base/name-hash.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { Passage } from '../../deliver/forward.ts';
import {
  type HoldCounts,
  type HoldOrder,
  heldMark,
  mayBeMarked,
  noMarks,
  notForMark,
  onlyForMark,
  onlyForPrefix,
  releasedMark,
  streamSinks,
} from '../../deliver/holds.ts';
import { requesterIn } from '../../deliver/service-imports.ts';
import { Waits } from '../../platform/waits.ts';
import { markQueuePrefix, scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type HeldKind, HeldMessage, heldBytesOf } from './held-message.ts';
import { Hold, holdClients, holdLimits, isUnanswered } from './hold.ts';
import { groupsServedElsewhere, toLeafCluster } from './to-leaf-cluster.ts';

const { route, gateway } = connectionKinds;
const logAfterMs = 100;

type HostView = Pick<
  ClusterHost,
  'accounts' | 'systemAccount' | 'deliverer' | 'clock' | 'timers' | 'logger' | 'serverName'
>;

interface Leader {
  /** The hash of its server's name. */
  readonly id: string;
  /** It is in another cluster. */
  readonly isDistant: boolean;
}

export class HoldTable {
  readonly holds = new Map<string, Hold>();
  readonly counts: HoldCounts = { held: 0, refused: 0, dropped: 0 };
  private bytes = 0;
  private readonly host: HostView;
  private readonly self: string;
  private readonly emptied: Waits;
  private readonly ended: Waits;
  private readonly routesTo: (id: string) => readonly Connection[];
  /** Released messages that were dropped here, and are not in the log yet. */
  private unlogged = 0;

  constructor(host: HostView, routesTo: (id: string) => readonly Connection[]) {
    this.host = host;
    this.routesTo = routesTo;
    this.self = nameHash(host.serverName);
    this.emptied = new Waits(host.timers);
    this.ended = new Waits(host.timers);
  }

  begin(order: HoldOrder): void {
    const hold = this.holds.get(order.key) ?? new Hold(this.host, order);
    this.holds.set(order.key, hold);
    hold.follow(order);
  }

  /** No leader has come so far. */
  review(hold: Hold, nowMs: number): void {
    if (nowMs >= hold.endMs && !hold.beginOvertime()) {
      this.end(hold);
      return;
    }
    if (hold.messages.length === 0) return;
    const { isInOvertime } = hold;
    hold.removeOverdue(nowMs, (message) => {
      this.bytes -= heldBytesOf(message.passage.msg);
      // In overtime, others than the leader may respond, because the hold no longer stands in for it.
      if (!isInOvertime || !this.passOn(hold, message)) hold.dropped += this.giveUp(message);
    });
    if (this.bytes === 0) this.emptied.wake();
  }

  /** Without a leader, the hold is given up. */
  end(hold: Hold, leader?: Leader): void {
    this.holds.delete(hold.key);
    this.bytes -= hold.bytes;
    hold.close((message) => {
      if (!this.passOn(hold, message, leader)) hold.dropped += this.giveUp(message);
    });
    if (this.bytes === 0) this.emptied.wake();
    this.ended.wake();
    if (hold.dropped === 0) return;
    this.host.logger.warn(
      `JetStream ${hold.order.label} had no leader for too long, so ${hold.dropped} messages without a reply subject were dropped`,
    );
  }

  private passOn({ key, order }: Hold, message: HeldMessage, leader?: Leader): boolean {
    const { leafCluster } = order;
    // The subscribers in that cluster get it even if no leader has come.
    if (leafCluster !== undefined)
      return this.toLeaves(message, leafCluster) && leader !== undefined;
    if (message.kind !== 'stored') return message.deliver();
    return leader !== undefined && message.resume((one) => this.toStream(one, key, leader));
  }

  private toLeaves(message: HeldMessage, cluster: string): boolean {
    return message.resume((passage) => {
      const next = holdsOf(passage).find(({ hold }) => hold.order.leafCluster === cluster);
      if (next !== undefined) this.take(next.hold, 'stored', passage);
      const marked = { ...passage, marks: [onlyForMark(cluster)] };
      return next !== undefined || toLeafCluster(this.host.deliverer, marked, message.servedGroups);
    });
  }

  subjectBytesFor(leafCluster: string): number {
    let bytes = 0;
    for (const hold of this.holds.values())
      if (hold.order.leafCluster === leafCluster) bytes += hold.subjectBytes;
    return bytes;
  }

  async whenEmpty(): Promise<void> {
    if (this.bytes > 0) await this.emptied.wait(holdLimits.ms);
  }

  async whenOwnPassed(key: string, withinMs: number): Promise<void> {
    const isOwn = ({ kind, passage }: HeldMessage) => kind === 'stored' && passage.from === null;
    const { clock } = this.host;
    const endMs = clock.monotonicMs() + withinMs;
    for (const hold of [...this.holds.values()]) {
      if (hold.key === key || !hold.messages.some(isOwn)) continue;
      while (this.holds.get(hold.key) === hold && clock.monotonicMs() < endMs)
        await this.ended.wait(endMs - clock.monotonicMs());
    }
  }

  intercept(passage: Passage): 'taken' | readonly string[] {
    let marks = marksOf(passage);
    const released = /\.RELEASED\.(\w+)\.(\w+)!$/.exec(marks[0] ?? '');
    if (released !== null) {
      this.processReleased(passage, released[1]!, released[2]!);
      return 'taken';
    }
    if (marks[0]?.startsWith(onlyForPrefix)) {
      toLeafCluster(this.host.deliverer, { ...passage, marks }, []);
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
      const { leafCluster } = hold.order;
      const mark = leafCluster === undefined ? heldMark(hold.key) : notForMark(leafCluster);
      if (marks.includes(mark) || passage.origin === leafCluster) continue;
      this.take(hold, 'stored', passage);
      marks = [...marks, mark];
    }
    return marks;
  }

  private take(hold: Hold, kind: HeldKind, passage: Passage): void {
    const { deliverer } = this.host;
    const message = new HeldMessage(deliverer, kind, passage);
    const isHopeless =
      hold.isInOvertime && !isUnanswered(message) && passage.matched.remoteCount === 0;
    if (this.bytes >= holdLimits.bytes || isHopeless) {
      deliverer.afterwards(() => (hold.dropped += this.giveUp(message)));
      return;
    }
    const { leafCluster } = hold.order;
    if (leafCluster !== undefined)
      message.servedGroups = groupsServedElsewhere(deliverer, passage, leafCluster);
    this.counts.held++;
    this.bytes += heldBytesOf(message.passage.msg);
    hold.add(message, this.bytes);
  }

  /** The leader may have lost its leadership while the message was on its way. */
  private processReleased(passage: Passage, key: string, id: string): void {
    const { deliverer, timers, logger } = this.host;
    const isInCluster = passage.from?.kind === gateway && this.routesTo(id).length > 0;
    if (id !== this.self && !isInCluster) return;
    if (this.toStream(passage, key, { id, isDistant: false })) return;
    const message = new HeldMessage(deliverer, 'stored', passage);
    deliverer.afterwards(() => {
      if (this.giveUp(message) === 0 || this.unlogged++ > 0) return;
      timers.after(logAfterMs, () => {
        logger.warn(
          `JetStream dropped ${this.unlogged} messages without a reply subject, because their stream lost its new leader before they arrived`,
        );
        this.unlogged = 0;
      });
    });
  }

  /** Returns 1 if the message is dropped without its sender being told. */
  private giveUp(message: HeldMessage): 0 | 1 {
    if (!message.passage.msg.hasReply) {
      this.counts.dropped++;
      return 1;
    }
    this.counts.refused++;
    // A core subscriber has received the message, and may respond to it.
    const isHeard = ({ matched }: Passage): boolean =>
      matched.remoteCount > 0 ||
      matched.groups.length > 0 ||
      matched.plain.subs.some(({ scope }) => scope !== scopes.entrance);
    if (message.kind !== 'stored' || !message.resume(isHeard)) message.sayNoResponders();
    return 0;
  }

  /** Sends a published message to its stream alone, and returns whether there was a way. */
  private toStream(passage: Passage, key: string, leader: Leader): boolean {
    const { deliverer } = this.host;
    const { matched } = passage;
    if (leader.id === this.self) {
      const own = matched.plain.subs.filter(({ sink }) => sink && streamSinks.get(sink) === key);
      if (own.length > 0) deliverer.deliverOnly(passage, own);
      return own.length > 0;
    }
    const marked = { ...passage, marks: [releasedMark(key, leader.id)] };
    // The queue groups have received it already, and ignore it now because of its mark.
    if (leader.isDistant) return deliverer.beyond?.send(marked, []) === true;
    const routes = this.routesTo(leader.id);
    const way = [...matched.remotes].find(({ owner }) => routes.includes(owner as Connection));
    return way !== undefined && deliverer.sendTo(marked, way, []);
  }
}

function marksOf({ from, msg }: Passage): readonly string[] {
  if ((from?.kind !== route && from?.kind !== gateway) || !mayBeMarked(msg)) return noMarks;
  return msg.queues().filter((name) => name.startsWith(markQueuePrefix));
}

/**
 * The holds that the message has to wait in. A hub sends to each server of a leaf cluster by itself, so its own servers are
 * the entrance. A reply from another cluster enters at the server that takes it in (gateway/gateway-sender.ts).
 */
function holdsOf({ from, matched, msg, imported }: Passage): { hold: Hold; kind: HeldKind }[] {
  const via = from?.link?.messageReturns === false ? from.kind : undefined;
  if (via === route || from?.link?.spoke === true) return [];
  const chosen = via === undefined || imported ? undefined : msg.chosenQueues();
  const lists = [
    matched.plain,
    ...matched.groups.flatMap(({ name, members }) =>
      chosen?.has(name) === false ? [] : [members],
    ),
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
