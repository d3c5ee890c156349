/**
 * Hot: finds the consumers of a stream that a message is for. Consumers with the same filters form one audience, and the filters
 * of the audiences are in a sublist. So a message costs little however many consumers with other filters there are.
 *
 * It is a part of its stream only while that has a consumer or a list of keys, so other streams pay nothing for it.
 *
 * An audience without consumers changes nothing. So many filters can enter the sublist in pieces before their consumer joins in
 * one step, and leave it in pieces afterwards.
 */

import { atOnce, type Pieces } from '../../platform/work-turns.ts';
import type { StoredMsg } from '../../store/stored-msg.ts';
import type { RemovalReason } from '../../store/stream-store.ts';
import { leaveInTurns } from '../../subject/leave-in-turns.ts';
import { Sublist } from '../../subject/sublist.ts';
import { Subscription } from '../../subject/subscription.ts';
import { isLiteral } from '../../subject/tokens.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import { Audience, type Loss, losses } from './audience.ts';
import type { Consumer } from './consumer.ts';
import type { OverwriteListener } from './first-values.ts';

const filtersPerPiece = 512;
const lossesByReason: Partial<Record<RemovalReason, Loss>> = {
  purge: losses.quiet,
  rollup: losses.quiet,
  ack: losses.quiet,
  age: losses.limits,
};

export class Audiences implements StreamPart {
  private readonly due: Audience[] = [];
  /** The consumers that get every message. */
  readonly unfiltered = new Audience([], this.due);
  /** The lists of keys that are under way, here or on another replica. */
  readonly lists = new Set<OverwriteListener>();
  /** The number of messages that were removed while the stream had consumers. */
  removals = 0;
  private readonly stream: StreamContext;
  private readonly index: Sublist;
  private readonly byFilters = new Map<string, Audience>();
  private readonly byConsumer = new Map<Consumer, Audience>();
  private isPart = false;
  /** The store is applying a commit, and will say when it has finished. */
  private isInCommit = false;

  constructor(stream: StreamContext) {
    this.stream = stream;
    this.index = new Sublist(stream.host.random.below(2 ** 32));
  }

  private followStream(): void {
    const isNeeded = this.byConsumer.size + this.lists.size > 0;
    if (isNeeded === this.isPart) return;
    this.isPart = isNeeded;
    this.isInCommit = false;
    if (isNeeded) this.stream.add(this);
    else this.stream.remove(this);
  }

  addList(list: OverwriteListener): void {
    this.lists.add(list);
    this.followStream();
  }

  /** False: it had ended before. */
  removeList(list: OverwriteListener): boolean {
    const wasThere = this.lists.delete(list);
    this.followStream();
    return wasThere;
  }

  /** A consumer with these filters is being made. The audience stays until `release`. */
  expect(filters: readonly string[]): Audience {
    const audience = this.of(filters);
    audience.expected++;
    return audience;
  }

  release(audience: Audience): void {
    audience.expected--;
    this.dropIfEmpty(audience);
  }

  /** Puts those filters into the index that are not there yet. */
  *fill(audience: Audience): Pieces<void> {
    const { filters, subs } = audience;
    for (let count = 1; subs.length < filters.length; count++) {
      const sub = new Subscription(audience, filters[subs.length]!, '', String(subs.length));
      this.index.insert(sub);
      subs.push(sub);
      if (count % filtersPerPiece === 0) yield;
    }
  }

  enter(consumer: Consumer): void {
    this.notifyAll();
    const audience = this.of(consumer.settings.filters);
    if (audience.subs.length < audience.filters.length) atOnce(this.fill(audience));
    // Most have one consumer, and `push` would reserve room for sixteen more.
    if (audience.consumers.length === 0) audience.consumers = [consumer];
    else audience.consumers.push(consumer);
    this.byConsumer.set(consumer, audience);
    this.followStream();
  }

  leave(consumer: Consumer): void {
    const audience = this.byConsumer.get(consumer);
    if (audience === undefined) return;
    this.notifyAll();
    this.byConsumer.delete(consumer);
    // A copy, because a message may be going through the list.
    const at = audience.consumers.indexOf(consumer);
    if (at >= 0) audience.consumers = audience.consumers.toSpliced(at, 1);
    this.dropIfEmpty(audience);
    this.followStream();
  }

  /** All consumers are about to leave. This spares a copy of the list for each of them. */
  dismissAll(): void {
    for (const audience of [this.unfiltered, ...this.byFilters.values()]) audience.consumers = [];
  }

  private of(filters: readonly string[]): Audience {
    if (filters.length === 0 || filters.includes('>')) return this.unfiltered;
    const key = filters.join(' ');
    let audience = this.byFilters.get(key);
    if (audience === undefined) {
      audience = new Audience(filters, this.due);
      this.byFilters.set(key, audience);
    }
    return audience;
  }

  private dropIfEmpty(audience: Audience): void {
    if (audience.consumers.length > 0 || audience.expected > 0) return;
    const key = audience.filters.join(' ');
    if (this.byFilters.get(key) !== audience) return;
    this.byFilters.delete(key);
    const remove = (sub: Subscription): void => void this.index.remove(sub);
    if (audience.subs.length <= filtersPerPiece) audience.subs.forEach(remove);
    else void leaveInTurns(this.stream.host.scheduler, audience.subs, remove);
  }

  /** Would a consumer get a message on this subject? */
  isInterested(subject: string): boolean {
    if (this.unfiltered.consumers.length > 0) return true;
    if (this.index.count === 0) return false;
    for (const { owner } of this.index.matchString(subject).plain.subs) {
      if ((owner as Audience).consumers.length > 0) return true;
    }
    return false;
  }

  anyNeeds({ sequence, buffer, subjectStart, subjectEnd }: StoredMsg): boolean {
    if (this.unfiltered.needs(sequence)) return true;
    if (this.index.count === 0) return false;
    for (const { owner } of this.index.match(buffer, subjectStart, subjectEnd).plain.subs) {
      if ((owner as Audience).needs(sequence)) return true;
    }
    return false;
  }

  onStored(sequence: number, subject: string): void {
    const { unfiltered, index } = this;
    if (unfiltered.consumers.length > 0) unfiltered.onStored(sequence);
    if (this.byFilters.size > 0) {
      const { subs } = index.matchString(subject).plain;
      for (let i = 0; i < subs.length; i++) (subs[i]!.owner as Audience).onStored(sequence);
    }
    if (!this.isInCommit) this.notifyAll();
  }

  onRemoved(sequence: number, subject: string, _size: number, reason: RemovalReason): void {
    const { unfiltered, index, isInCommit } = this;
    this.removals++;
    let loss = lossesByReason[reason] ?? losses.other;
    if (reason === 'limit') {
      for (const list of this.lists) list.onOverwritten(sequence, subject);
      if (this.isLostToLimits(subject)) loss = losses.limits;
    }
    if (unfiltered.consumers.length > 0) unfiltered.onRemoved(sequence, loss, isInCommit);
    if (this.byFilters.size === 0) return;
    const { subs } = index.matchString(subject).plain;
    for (let i = 0; i < subs.length; i++) {
      (subs[i]!.owner as Audience).onRemoved(sequence, loss, isInCommit);
    }
  }

  /** A subject that is still full has a newer message in the place of the removed one, so that is no loss. */
  private isLostToLimits(subject: string): boolean {
    const { config, store } = this.stream;
    if (config.max_msgs_per_subject <= 0n) return true;
    const limitsAll = config.discard === 'old' && (config.max_msgs > 0n || config.max_bytes > 0n);
    return limitsAll && store.countOf(subject) < config.max_msgs_per_subject;
  }

  onApplying(isApplying: boolean): void {
    this.isInCommit = isApplying;
    if (!isApplying) this.notifyAll();
  }

  /** Passes on what the audiences have collected. */
  notifyAll(): void {
    if (this.due.length > 0) for (const audience of this.due.splice(0)) audience.notify();
  }

  /** The audiences with filters and consumers that a purge of this filter may concern. */
  near(filter: string): Audience[] {
    if (this.index.count === 0) return [];
    const found = isLiteral(filter)
      ? new Set(this.index.matchString(filter).plain.subs.map(({ owner }) => owner as Audience))
      : this.byFilters.values();
    return [...found].filter(({ consumers }) => consumers.length > 0);
  }
}
