/**
 * Hot: finds the consumers of a stream that a message is for. Consumers with the same filters form one audience, and the filters
 * of the audiences are in a sublist. So a message costs little however many consumers with other filters there are.
 *
 * An audience without consumers changes nothing. So many filters can enter the sublist in pieces before their consumer joins in
 * one step, and leave it in pieces afterwards.
 */

import type { Scheduler } from '../../platform/clock.ts';
import { atOnce, type Pieces } from '../../platform/work-turns.ts';
import type { StoredMsg } from '../../store/stored-msg.ts';
import { leaveInTurns } from '../../subject/leave-in-turns.ts';
import { Sublist } from '../../subject/sublist.ts';
import { Subscription } from '../../subject/subscription.ts';
import { isLiteral } from '../../subject/tokens.ts';
import { Audience, Collecting } from './audience.ts';
import type { Consumer } from './consumer.ts';

const filtersPerPiece = 512;

export class Audiences {
  readonly collecting = new Collecting();
  /** The consumers that get every message. */
  readonly unfiltered = new Audience([], this.collecting);
  private readonly scheduler: Scheduler;
  private readonly index: Sublist;
  private readonly byFilters = new Map<string, Audience>();
  private readonly byConsumer = new Map<Consumer, Audience>();

  constructor(scheduler: Scheduler, hashSeed: number) {
    this.scheduler = scheduler;
    this.index = new Sublist(hashSeed);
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
    this.collecting.notifyAll();
    const audience = this.of(consumer.settings.filters);
    atOnce(this.fill(audience));
    // Most have one consumer, and `push` would reserve room for sixteen more.
    if (audience.consumers.length === 0) audience.consumers = [consumer];
    else audience.consumers.push(consumer);
    this.byConsumer.set(consumer, audience);
  }

  leave(consumer: Consumer): void {
    const audience = this.byConsumer.get(consumer);
    if (audience === undefined) return;
    this.collecting.notifyAll();
    this.byConsumer.delete(consumer);
    // A copy, because a message may be going through the list.
    const at = audience.consumers.indexOf(consumer);
    if (at >= 0) audience.consumers = audience.consumers.toSpliced(at, 1);
    this.dropIfEmpty(audience);
  }

  /** All consumers are about to leave. This spares a copy of the list for each of them. */
  dismissAll(): void {
    for (const audience of [this.unfiltered, ...this.byFilters.values()]) audience.consumers = [];
  }

  private of(filters: readonly string[]): Audience {
    if (filters.includes('>')) return this.unfiltered;
    const key = filters.join(' ');
    let audience = this.byFilters.get(key);
    if (audience === undefined) {
      audience = new Audience(filters, this.collecting);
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
    else void leaveInTurns(this.scheduler, audience.subs, remove);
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
    unfiltered.onStored(sequence);
    if (index.count === 0) return;
    const { subs } = index.matchString(subject).plain;
    for (let i = 0; i < subs.length; i++) (subs[i]!.owner as Audience).onStored(sequence);
  }

  onRemoved(sequence: number, subject: string, quietly: boolean, byLimits: boolean): void {
    const { unfiltered, index } = this;
    unfiltered.onRemoved(sequence, quietly, byLimits);
    if (index.count === 0) return;
    const { subs } = index.matchString(subject).plain;
    for (let i = 0; i < subs.length; i++) {
      (subs[i]!.owner as Audience).onRemoved(sequence, quietly, byLimits);
    }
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
