/**
 * SUBSCRIBE and UNSUBSCRIBE of one session: the filters in its record, their consumers and their subscriptions. The asynchronous
 * methods run in the session's queue, and resolve with a reason code for each filter when the change is stored.
 */

import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.ts';
import { quoteSubject } from '../../client/quote-subject.ts';
import type { Channel } from '../channel.ts';
import { subjectBytesMax } from '../mqtt-host.ts';
import type { MqttSubscription } from '../outbound/mqtt-subscriptions.ts';
import type { Receiver } from '../outbound/receiver.ts';
import { JsError } from '../stored/js-error.ts';
import { reasons } from '../wire/codes.ts';
import type { FilterRequest } from '../wire/subscribe.ts';
import { type Filter, keyOf, needsConsumer, parseFilter, partsOf } from './filter.ts';
import { FilterRules } from './filter-rules.ts';
import { type ConsumerConfig, encodeRecord, type SessionRecord } from './record.ts';
import type { SessionStore } from './session-store.ts';
import type { Sessions } from './sessions.ts';

/** With more filters, the record of a clean session is written only for its consumers: nobody will resume it. */
const fewFilters = 64;

interface Change {
  readonly filter: Filter;
  readonly before: Filter | undefined;
  readonly planned: ConsumerConfig[];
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
  private readonly store: SessionStore;
  private readonly record: SessionRecord;
  private readonly receiver: Receiver;

  constructor(channel: Channel, sessions: Sessions, record: SessionRecord, receiver: Receiver) {
    this.channel = channel;
    this.rules = new FilterRules(channel, sessions, record);
    this.store = sessions.store;
    this.record = record;
    this.receiver = receiver;
  }

  /** Prepares those of a stored session; `listenToAll` begins their deliveries. */
  async resume(): Promise<void> {
    const { record, store } = this;
    const before = encodeRecord(record);
    await store.consumers.resume(record);
    if (!before.equals(encodeRecord(record))) await store.save(record);
  }

  listenToAll(): void {
    for (const filter of this.record.filters.values()) this.listen(filter);
    this.listenToReleases();
  }

  async subscribe(requests: readonly FilterRequest[]): Promise<Subscribed> {
    const results = requests.map((request) => this.begin(request));
    const changes = results.filter((result) => typeof result !== 'number');
    await this.save(
      changes
        .filter(({ filter, before }) => !isDeepStrictEqual(filter, before))
        .map(({ filter }) => filter),
    );
    for (const change of changes) await this.make(change);
    const subscriptions = new Map<MqttSubscription, boolean>();
    for (const { filter, replays, code } of changes) {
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

  /** Enters the filter into the record, or returns why not. */
  private begin({ text, options, sendRetained }: FilterRequest): Change | number {
    const { connection, host } = this.channel;
    const name = parseFilter(text, this.channel);
    if (name === undefined || keyOf(name).length > subjectBytesMax(host.options)) {
      connection.logError(`invalid topic ${quoteSubject(text)}`);
      return reasons.badFilter;
    }
    const filter = { ...name, ...options, qos: this.rules.granted(options.qos) };
    const before = this.record.filters.get(keyOf(filter));
    if (!this.rules.isPermitted(filter)) return reasons.notAuthorized;
    if (!this.rules.hasCapacity(filter, before)) return reasons.quotaExceeded;
    this.enter(keyOf(filter), filter);
    const planned = this.store.consumers.plan(this.record, filter);
    // A new one listens first: other servers know of it when the record is stored. Others change without a gap.
    if (before === undefined) this.follow(filter);
    const replays =
      filter.group === '' &&
      (sendRetained === 'always' || (sendRetained === 'ifNew' && before === undefined));
    return { filter, before, planned, replays, code: filter.qos };
  }

  /** What JetStream refuses is taken back. If it does not answer, the connection fails and the client asks again. */
  private async make(change: Change): Promise<void> {
    const { filter, before, planned } = change;
    try {
      await this.store.consumers.make(this.record, filter, [
        ...planned,
        ...this.store.consumers.plan(this.record, filter),
      ]);
    } catch (error) {
      if (!(error instanceof JsError) || error.isPassing) throw error;
      this.channel.connection.logError(
        `Unable to add JetStream consumer for subscription on ${quoteSubject(filter.subject)}: ${errorText(error)}`,
      );
      change.code = error.isLimit ? reasons.quotaExceeded : reasons.unspecified;
      this.enter(keyOf(filter), before);
    }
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
      for (const subscription of subscriptions) subscription.held ??= [];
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
      const config = needsConsumer(filter)
        ? this.store.consumers.configOf(this.record, part)
        : undefined;
      if (config === undefined) receiver.detach(subscription);
      else receiver.subscriptions.attach(subscription, config);
      return subscription;
    });
  }

  private listenToReleases(): void {
    const subject = this.record.releases?.deliver_subject;
    if (subject !== undefined) this.receiver.subscriptions.listen(subject, '', subject);
  }

  private async trim(filters: Filter[]): Promise<void> {
    for (const filter of filters) await this.store.consumers.trim(this.record, filter);
    await this.save(filters);
  }

  private async save(changed: Filter[]): Promise<void> {
    const { record } = this;
    const isNeeded =
      record.expirySeconds > 0 || record.filters.size <= fewFilters || changed.some(needsConsumer);
    if (changed.length > 0 && isNeeded) await this.store.save(record);
  }
}
