/**
 * SUBSCRIBE and UNSUBSCRIBE of one session: the filters in its record, their consumers and their subscriptions. The asynchronous
 * methods run in the session's queue, and resolve with a reason code for each filter when the change is stored.
 */

import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.ts';
import { quoteSubject } from '../../client/quote-subject.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { Channel } from '../channel.ts';
import { subjectBytesMax } from '../mqtt-host.ts';
import type { MqttSubscription } from '../outbound/mqtt-subscriptions.ts';
import type { Receiver } from '../outbound/receiver.ts';
import { conflicts, JsError } from '../stored/js-error.ts';
import { reasons } from '../wire/codes.ts';
import type { FilterRequest } from '../wire/subscribe.ts';
import {
  type Filter,
  type FilterName,
  keyOf,
  needsConsumer,
  parseFilter,
  partsOf,
  sharedPartsOf,
} from './filter.ts';
import { FilterRules, inboxOwnerOf } from './filter-rules.ts';
import { fewFilters, type SessionRecord } from './record.ts';
import type { SessionStore } from './session-store.ts';
import type { Sessions } from './sessions.ts';

const filtersPerPiece = 512;

const beginsPiece = (index: number): boolean => index > 0 && index % filtersPerPiece === 0;

interface Change {
  readonly filter: Filter;
  readonly before: Filter | undefined;
  readonly replays: boolean;
  code: number;
}

export interface Subscribed {
  readonly codes: number[];
  /** They hold back what arrives, until they are opened; true: after the retained messages. */
  readonly subscriptions: Map<MqttSubscription, boolean>;
}

export class Subscriptions {
  private readonly channel: Channel;
  private readonly rules: FilterRules;
  private readonly sessions: Sessions;
  private readonly store: SessionStore;
  private readonly record: SessionRecord;
  private readonly receiver: Receiver;

  constructor(channel: Channel, sessions: Sessions, record: SessionRecord, receiver: Receiver) {
    this.channel = channel;
    this.rules = new FilterRules(channel, sessions.store.js, record);
    this.sessions = sessions;
    this.store = sessions.store;
    this.record = record;
    this.receiver = receiver;
  }

  /** Prepares those of a stored session; `listenToAll` begins their deliveries. */
  async resume(): Promise<void> {
    const { record, store } = this;
    const hasChanged = await store.consumers.resume(record);
    await this.join(record.filters.values());
    if (hasChanged) await this.sessions.saveWhenPossible(record);
  }

  /** After a reload. */
  setPermissions(): void {
    const { record, store, channel } = this;
    for (const subscription of this.receiver.subscriptions.all())
      subscription.setPermissions(channel.connection);
    if (sharedPartsOf(record.filters.values()).length === 0) return;
    store
      .inOrder(record.hash, () => this.join(record.filters.values()))
      .catch(store.js.complain('store the permissions of a member'));
  }

  listenToAll(): void {
    for (const filter of this.record.filters.values()) this.listen(filter);
    this.listenToReleases();
  }

  async subscribe(requests: readonly FilterRequest[]): Promise<Subscribed> {
    const names = await this.mapInTurns(requests, ({ text }) => parseFilter(text, this.channel));
    const inboxes = await this.inboxesAmong(names);
    const results = await this.mapInTurns(requests, (request, i) =>
      this.begin(request, names[i], inboxes),
    );
    const changes = results.filter((result) => typeof result !== 'number');
    await this.carryOut(changes.filter(({ filter, before }) => !isDeepStrictEqual(filter, before)));
    const subscriptions = new Map<MqttSubscription, boolean>();
    for (const [i, { filter, replays, code }] of changes.entries()) {
      if (beginsPiece(i)) await this.nextTurn();
      for (const subscription of this.follow(filter))
        subscriptions.set(
          subscription,
          subscriptions.get(subscription) || (replays && code < reasons.unspecified),
        );
    }
    await this.trim(
      changes.flatMap(({ filter, before, code }) => {
        if (code >= reasons.unspecified) return [filter];
        return before !== undefined && needsConsumer(before) && !needsConsumer(filter)
          ? [before]
          : [];
      }),
    );
    return {
      codes: results.map((result) => (typeof result === 'number' ? result : result.code)),
      subscriptions,
    };
  }

  async unsubscribe(texts: readonly string[]): Promise<number[]> {
    const removed: Filter[] = [];
    const codes = texts.map((text) => {
      const name = parseFilter(text, this.channel);
      const filter = name && this.record.filters.get(keyOf(name));
      if (filter === undefined)
        return name === undefined ? reasons.badFilter : reasons.noSubscription;
      this.enter(keyOf(filter), undefined);
      this.follow(filter);
      removed.push(filter);
      return reasons.success;
    });
    await this.trim(removed);
    return codes;
  }

  private async mapInTurns<From, To>(
    items: readonly From[],
    map: (item: From, index: number) => To,
  ): Promise<To[]> {
    const results: To[] = [];
    for (const [i, item] of items.entries()) {
      if (beginsPiece(i)) await this.nextTurn();
      results.push(map(item, i));
    }
    return results;
  }

  private nextTurn(): Promise<void> {
    return workTurns(this.channel.host.scheduler).next();
  }

  /** The hashes of other clients whose inboxes the filters name. */
  private async inboxesAmong(names: (FilterName | undefined)[]): Promise<Set<string>> {
    const owners = new Set(names.flatMap((name) => inboxOwnerOf(name?.subject ?? '') ?? []));
    for (const owner of owners)
      if (owner === this.record.hash || !(await this.sessions.hasInbox(owner)))
        owners.delete(owner);
    return owners;
  }

  /** Enters the filter into the record, or returns why not. */
  private begin(
    { text, options, sendRetained }: FilterRequest,
    name: FilterName | undefined,
    inboxes: ReadonlySet<string>,
  ): Change | number {
    const { connection, host } = this.channel;
    if (name === undefined || keyOf(name).length > subjectBytesMax(host.options)) {
      connection.logError(`invalid topic ${quoteSubject(text)}`);
      return reasons.badFilter;
    }
    const { noLocal, retainAsPublished, subscriptionId } = options;
    const qos = this.rules.granted(options.qos);
    const filter: Filter = {
      subject: name.subject,
      group: name.group,
      qos,
      noLocal,
      retainAsPublished,
      subscriptionId,
    };
    const before = this.record.filters.get(keyOf(filter));
    if (!this.rules.isPermitted(filter, inboxes)) return reasons.notAuthorized;
    if (!this.rules.hasCapacity(filter, before)) return reasons.quotaExceeded;
    this.enter(keyOf(filter), filter);
    // A new one listens first: other servers know of it when the record is stored. Others change without a gap.
    if (before === undefined) this.follow(filter);
    const replays =
      filter.group === '' &&
      (sendRetained === 'always' || (sendRetained === 'ifNew' && before === undefined));
    return { filter, before, replays, code: filter.qos };
  }

  private async carryOut(changes: Change[]): Promise<void> {
    const { record, store } = this;
    const filters = changes.map(({ filter }) => filter);
    await store.consumers.plan(record, filters);
    // A consumer that is there delivers for a new filter as soon as it has it.
    for (const { filter, before } of changes)
      if (before === undefined && needsConsumer(filter)) this.follow(filter);
    if (this.needsSaving(filters)) {
      await store.save(record).catch((error: unknown) => {
        for (const change of changes.toReversed())
          if (record.expirySeconds > 0 || needsConsumer(change.filter) || !isLimit(error))
            this.takeBack(change, error);
      });
    }
    for (const change of changes.filter(({ code }) => code < reasons.unspecified)) {
      const { filter } = change;
      if (!needsConsumer(filter) || !record.filters.has(keyOf(filter))) continue;
      await store.consumers
        .make(record, filter)
        .then(() => this.join([filter]))
        .catch((error: unknown) => this.takeBack(change, error));
    }
  }

  /** For what JetStream refuses. If it does not answer, the connection fails and the client asks again. */
  private takeBack(change: Change, error: unknown): void {
    const { filter, before } = change;
    if (!(error instanceof JsError) || error.isPassing || conflicts.includes(error.code))
      throw error;
    this.channel.connection.logError(
      `Unable to add JetStream consumer for subscription on ${quoteSubject(filter.subject)}: ${errorText(error)}`,
    );
    change.code = error.isLimit ? reasons.quotaExceeded : reasons.unspecified;
    this.enter(keyOf(filter), before);
  }

  private async join(filters: Iterable<Filter>): Promise<void> {
    const { permissions } = this.channel.connection;
    for (const part of sharedPartsOf(filters))
      await this.store.shares.join(part, this.record.hash, permissions);
  }

  private enter(key: string, filter: Filter | undefined): void {
    const { filters } = this.record;
    this.rules.count(filter, filters.get(key));
    if (filter === undefined) filters.delete(key);
    else filters.set(key, filter);
  }

  /** Makes the subscriptions of the filter what the record says; those that are left hold back what arrives. */
  private follow(name: Filter): MqttSubscription[] {
    const { receiver } = this;
    const filter = this.record.filters.get(keyOf(name));
    if (filter !== undefined) {
      const subscriptions = this.listen(filter);
      for (const subscription of subscriptions) subscription.deferred ??= [];
      this.listenToReleases();
      return subscriptions;
    }
    for (const subscription of partsOf(name).flatMap(
      ({ sid }) => receiver.subscriptions.find(sid) ?? [],
    )) {
      receiver.detach(subscription);
      receiver.subscriptions.close(subscription);
      receiver.window.open(subscription);
    }
    return [];
  }

  private listen(filter: Filter): MqttSubscription[] {
    const { receiver } = this;
    return partsOf(filter).map((part) => {
      const subscription = receiver.subscriptions.open(filter, part);
      const own = this.record.consumers.get(part.sid);
      const config = part.group === '' ? own?.config : this.store.shares.configOf(part);
      if (!needsConsumer(filter)) receiver.detach(subscription);
      else if (config !== undefined)
        receiver.subscriptions.attach(subscription, config, own?.parts.get(part.sid) ?? 0);
      return subscription;
    });
  }

  private listenToReleases(): void {
    const subject = this.record.releases?.config.deliver_subject;
    if (subject !== undefined) this.receiver.subscriptions.listen(subject, '', subject);
  }

  private async trim(filters: Filter[]): Promise<void> {
    const { record, store } = this;
    if (filters.length === 0) return;
    await store.consumers.trim(record, filters);
    const gone = filters.filter((filter) => !record.filters.has(keyOf(filter)));
    for (const part of sharedPartsOf(gone)) await store.shares.leave(part, record.hash);
    if (this.needsSaving(filters)) await this.sessions.saveWhenPossible(record);
  }

  private needsSaving(changed: Filter[]): boolean {
    const { record } = this;
    if (changed.length === 0) return false;
    if (record.expirySeconds > 0 || changed.some(needsConsumer)) return true;
    return record.filters.size <= fewFilters && !this.sessions.sweeper.saveSoonIfOnlyShown(record);
  }
}

const isLimit = (error: unknown): boolean => error instanceof JsError && error.isLimit;
