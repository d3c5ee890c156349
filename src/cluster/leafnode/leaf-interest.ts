/**
 * Announces this side's subscriptions to one leaf node connection: each subject once, and queue groups with the number
 * of their members. It follows the account's sublist and its mappings. nats-server calls it the smap.
 *
 * A hub announces everything that its account subscribes to. A leaf node announces only subscriptions of its own
 * clients and of leaf nodes behind it. Subscriptions that came from the other end, or from another member of the same
 * cluster, are never sent back.
 *
 * Also announced: mapped subjects, which accept messages without a subscription of their own, and the account's
 * `$LDS.` subject. A server that gets its own `$LDS.` subject back is part of a loop.
 */

import type { Account } from '../../account/account.ts';
import { LargeMap } from '../../base/large-map.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import type { Sublist } from '../../subject/sublist.ts';
import { roles, type Subscription, scopes } from '../../subject/subscription.ts';
import { announceBeforeReading } from '../announce-in-turns.ts';
import { isTellable } from '../announced-interest.ts';
import type { LeafPermissions } from './leaf-permissions.ts';

export const loopPrefix = '$LDS.';
const nodesPerPiece = 512;

/** The connection to which interest is announced. */
export interface InterestedLeaf {
  readonly connection: Connection;
  readonly permissions: LeafPermissions;
  /** It gets no interest of other leaf nodes. */
  readonly isolated: boolean;
}

export class LeafInterest {
  private readonly account: Account;
  private readonly leaf: InterestedLeaf;
  /** Members by `subject` or `subject queue`. */
  private readonly counts = new LargeMap<string, number>();
  /** While the start goes through the sublist: the subscriptions that `counts` has taken into account. */
  private counted: LargeMap<Subscription, true> | undefined;
  private isStopped = false;
  private mapped: ReadonlySet<string> = new Set();
  /** Lines of a whole batch, sent at once. */
  private gathered: string[] | undefined;
  private readonly onSub = (sub: Subscription, change: number): void => {
    if (this.counted?.has(sub) === false) {
      // The start may miss a new one. One that has lost members is counted when the start reaches it.
      if (change > 0) this.count([sub]);
    } else if (this.concerns(sub)) this.change(keyOf(sub), change);
  };
  private readonly onMappings = (): void => this.followMappings();

  constructor(account: Account, leaf: InterestedLeaf) {
    this.account = account;
    this.leaf = leaf;
  }

  get size(): number {
    return this.counts.size;
  }

  /**
   * Announces all current interest, and every change from now on. `fixed` are permanent subjects. `beyond` is the
   * interest of other clusters, whose changes are passed to `noteBeyond`.
   */
  start(fixed: readonly string[], beyond?: Sublist): void {
    const { account } = this;
    const { connection } = this.leaf;
    this.mapped = new Set(this.mappedSubjects());
    account.sublist.watch(this.onSub);
    account.mappingWatchers.add(this.onMappings);
    announceBeforeReading(connection, this.tellAll(beyond, [...fixed, ...this.mapped]));
  }

  private *tellAll(beyond: Sublist | undefined, subjects: string[]): Pieces<void> {
    const walks = [this.account.sublist, beyond].flatMap((one) =>
      one ? [one.pieces(nodesPerPiece)] : [],
    );
    this.counted = new LargeMap(({ subject }) => subject);
    this.count(
      walks.flatMap((walk) => walk.next().value ?? []),
      subjects,
    );
    for (const walk of walks) {
      for (const piece of walk) {
        this.count(piece);
        yield;
        if (this.isStopped) return;
      }
    }
    this.counted = undefined;
  }

  /** Counts subscriptions during the start. A queue group is announced once, with all its members among these. */
  private count(subs: readonly Subscription[], subjects: readonly string[] = []): void {
    const counted = this.counted!;
    const counts = new Map<string, number>();
    const add = (key: string, weight: number) => counts.set(key, (counts.get(key) ?? 0) + weight);
    for (const sub of subs) {
      if (!counted.has(sub) && this.concerns(sub)) add(keyOf(sub), sub.weight);
      counted.set(sub, true);
    }
    for (const subject of subjects) add(subject, 1);
    this.batch(() => {
      for (const [key, count] of counts) this.change(key, count);
    });
  }

  noteBeyond(sub: Subscription, change: number): void {
    this.onSub(sub, change);
  }

  stop(): void {
    this.account.sublist.unwatch(this.onSub);
    this.account.mappingWatchers.delete(this.onMappings);
    this.counts.clear();
    this.counted = undefined;
    this.isStopped = true;
  }

  private concerns(sub: Subscription): boolean {
    const { connection, isolated, permissions } = this.leaf;
    const { remoteCluster, spoke } = connection.link!;
    const owner = sub.owner as Connection;
    if (owner === connection || sub.scope === scopes.here) return false;
    if (!isTellable(sub, connection.host.options)) return false;
    if (sub.origin !== '' && sub.origin === remoteCluster) return false;
    const ofLeaf = sub.role === roles.remote && (sub.leaf || owner.kind === connectionKinds.leaf);
    if (isolated && ofLeaf) return false;
    if (sub.subject.startsWith(loopPrefix) && sub.role !== roles.client) return true;
    if (spoke && sub.role === roles.remote) {
      const from = owner.kind;
      const served = from === connectionKinds.leaf && !owner.link!.spoke;
      if (!served && from !== connectionKinds.gateway) return false;
    }
    if (spoke && sub.scope === scopes.entrance) return false;
    if (sub.role === roles.response || (sub.role === roles.service && !spoke)) return true;
    return permissions.interest.admits(sub.subject);
  }

  private mappedSubjects(): string[] {
    const { connection, permissions } = this.leaf;
    const sources = this.account.mappings?.sources() ?? [];
    if (!connection.link!.spoke) return sources;
    return sources.filter((subject) => permissions.interest.admits(subject));
  }

  private followMappings(): void {
    const { mapped } = this;
    const now = new Set(this.mappedSubjects());
    this.mapped = now;
    this.batch(() => {
      for (const subject of now) if (!mapped.has(subject)) this.change(subject, 1);
      for (const subject of mapped) if (!now.has(subject)) this.change(subject, -1);
    });
  }

  private change(key: string, change: number): void {
    const before = this.counts.get(key) ?? 0;
    if (before === 0 && change < 0) return;
    const count = before + change;
    if (count > 0) this.counts.set(key, count);
    else this.counts.delete(key);
    if (key.includes(' ') || before === 0 || count <= 0) this.tell(key, count);
  }

  private tell(key: string, count: number): void {
    const { connection } = this.leaf;
    const weight = count > 0 && key.includes(' ') ? ` ${count}` : '';
    const operation = count > 0 ? 'LS+' : 'LS-';
    if (connection.trace) connection.traceOut(operation, `${key}${weight}`);
    const line = `${operation} ${key}${weight}\r\n`;
    if (this.gathered === undefined) connection.send(line);
    else this.gathered.push(line);
  }

  private batch(action: () => void): void {
    const lines: string[] = [];
    this.gathered = lines;
    action();
    this.gathered = undefined;
    if (lines.length > 0) this.leaf.connection.send(lines.join(''));
  }
}

function keyOf({ subject, queue }: Subscription): string {
  return queue === '' ? subject : `${subject} ${queue}`;
}
