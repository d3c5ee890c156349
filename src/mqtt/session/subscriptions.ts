/**
 * SUBSCRIBE and UNSUBSCRIBE of one session: the filters in its record, their consumers and their taps. The asynchronous
 * methods run in the session's lane, and resolve with a reason code for each filter when the change is stored.
 */

import { isDeepStrictEqual } from 'node:util';
import { clientMaySubscribe } from '../../auth/permissions.ts';
import { errorText } from '../../base/error-text.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { printable, quoteSubject } from '../../client/quote-subject.ts';
import { tokenCount } from '../../subject/tokens.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { Channel } from '../channel.ts';
import { subjectBytesMax } from '../mqtt-host.ts';
import type { Receiver } from '../outbound/receiver.ts';
import type { Tap } from '../outbound/taps.ts';
import { JsError } from '../stored/js-error.ts';
import { prefixes } from '../stored/names.ts';
import { reasons } from '../wire/codes.ts';
import type { FilterRequest } from '../wire/subscribe.ts';
import {
  type Filter,
  type FilterPart,
  isInternal,
  keyOf,
  needsConsumer,
  parseFilter,
  partsOf,
} from './filter.ts';
import { type ConsumerConfig, encodeRecord, type SessionRecord } from './record.ts';
import type { SessionStore } from './session-store.ts';
import type { Sessions } from './sessions.ts';

/** All filters of a session together, each with 32 bytes more: the record is one message. */
const filterBytesMax = 512 * 1024;
/** With more filters, the record of a clean session is written only for its consumers: nobody will resume it. */
const fewFilters = 64;

const weightOf = (filter: Filter | undefined): number =>
  filter === undefined ? 0 : keyOf(filter).length + 32;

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
  readonly taps: Map<Tap, boolean>;
}

export class Subscriptions {
  private readonly channel: Channel;
  private readonly sessions: Sessions;
  private readonly store: SessionStore;
  private readonly record: SessionRecord;
  private readonly receiver: Receiver;
  private filterBytes = 0;

  constructor(channel: Channel, sessions: Sessions, record: SessionRecord, receiver: Receiver) {
    this.channel = channel;
    this.sessions = sessions;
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
    for (const filter of this.record.filters.values()) {
      this.filterBytes += weightOf(filter);
      this.listen(filter);
    }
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
    const taps = new Map<Tap, boolean>();
    for (const { filter, replays, code } of changes) {
      for (const tap of this.follow(filter))
        taps.set(tap, taps.get(tap) || (replays && code < reasons.unspecified));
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
      taps,
    };
  }

  async unsubscribe(texts: readonly string[]): Promise<number[]> {
    const removed: Filter[] = [];
    const codes = texts.map((text) => {
      const name = parseFilter(text, this.channel.v5);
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
    const { connection, host, v5 } = this.channel;
    const name = parseFilter(text, v5);
    if (name === undefined || keyOf(name).length > subjectBytesMax(host.options)) {
      connection.logError(`invalid topic ${quoteSubject(text)}`);
      return reasons.badFilter;
    }
    const filter = { ...name, ...options, qos: this.granted(options.qos) };
    const before = this.record.filters.get(keyOf(filter));
    if (!this.isPermitted(filter)) return reasons.notAuthorized;
    if (!this.hasRoom(filter, before)) return reasons.quotaExceeded;
    this.enter(keyOf(filter), filter);
    const planned = this.store.consumers.plan(this.record, filter);
    // A new one listens first: other servers know of it when the record is stored. Others change without a gap.
    if (before === undefined) this.follow(filter);
    const replays =
      filter.group === '' &&
      (sendRetained === 'always' || (sendRetained === 'ifNew' && before === undefined));
    return { filter, before, planned, replays, code: filter.qos };
  }

  private granted(qos: number): number {
    const { connection, host } = this.channel;
    if (qos < 2 || !host.options.mqtt.downgradeQoS2Subscribe) return qos;
    host.logger.warn(`${connection.label} - Downgrading subscription QoS2 to QoS1, as configured`);
    return 1;
  }

  private isPermitted(filter: Filter): boolean {
    const { connection, host } = this.channel;
    const tokensMax = host.options.maxSubTokens || Number.POSITIVE_INFINITY;
    const refused = partsOf(filter).find(
      (part) =>
        isInternal(part) ||
        this.isClosedTo(part, filter) ||
        tokenCount(part.subject) > tokensMax ||
        !clientMaySubscribe(connection.permissions, part.subject, part.group),
    );
    if (refused === undefined) return true;
    connection.logError(
      `Subscription Violation - Subject ${quoteSubject(refused.subject)}, SID ${printable(utf8FromLatin1(refused.sid))}`,
    );
    return false;
  }

  /** The inbox of another client; or the subjects on which consumers deliver, which only a deny rule closes. */
  private isClosedTo({ subject }: FilterPart, filter: Filter): boolean {
    const { hash } = this.record;
    const isDenied = (prefix: string): boolean =>
      this.channel.connection.permissions?.deniesSubscribe(prefix + hash) === true;
    const owner = subject.startsWith('_INBOX.') ? subject.split('.', 2)[1]! : hash;
    if (owner !== hash && this.sessions.hasInbox(owner)) return true;
    return (
      (needsConsumer(filter) && isDenied(prefixes.deliveries)) ||
      (filter.qos === 2 && isDenied(prefixes.releaseDeliveries))
    );
  }

  private hasRoom(filter: Filter, before: Filter | undefined): boolean {
    const { connection } = this.channel;
    const subsOf = (one: Filter | undefined): number =>
      one === undefined ? 0 : partsOf(one).length * (needsConsumer(one) ? 2 : 1);
    let problem = '';
    if (
      connection.maxSubs >= 0 &&
      connection.subs.size + subsOf(filter) - subsOf(before) > connection.maxSubs
    ) {
      problem = protocolErrors.maxSubscriptions.text;
    } else if (this.filterBytes + weightOf(filter) - weightOf(before) > filterBytesMax) {
      problem = `the filters of a session may have ${filterBytesMax} bytes together: use wildcards`;
    } else if (!this.store.consumers.hasRoom(this.record, filter)) {
      problem =
        'max_ack_pending for all consumers of the session would exceed the limit of 65535: lower it';
    }
    if (problem !== '')
      connection.logError(
        `Unable to create subscription on ${quoteSubject(filter.subject)}: ${problem}`,
      );
    return problem === '';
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
    this.filterBytes += weightOf(filter) - weightOf(filters.get(key));
    if (filter === undefined) filters.delete(key);
    else filters.set(key, filter);
  }

  /** Makes the taps of the filter what the record says; those that are left hold back what arrives. */
  private follow(name: Filter): Tap[] {
    const { receiver } = this;
    const filter = this.record.filters.get(keyOf(name));
    if (filter !== undefined) {
      const taps = this.listen(filter);
      for (const tap of taps) tap.held ??= [];
      this.listenToReleases();
      return taps;
    }
    for (const tap of partsOf(name).flatMap(({ sid }) => receiver.taps.find(sid) ?? [])) {
      receiver.detach(tap);
      receiver.taps.close(tap);
      receiver.window.open(tap);
    }
    return [];
  }

  private listen(filter: Filter): Tap[] {
    const { receiver } = this;
    return partsOf(filter).map((part) => {
      const tap = receiver.taps.open(filter, part);
      const config = needsConsumer(filter)
        ? this.store.consumers.configOf(this.record, part)
        : undefined;
      if (config === undefined) receiver.detach(tap);
      else receiver.taps.attach(tap, config);
      return tap;
    });
  }

  private listenToReleases(): void {
    const subject = this.record.releases?.deliver_subject;
    if (subject !== undefined) this.receiver.taps.listen(subject, '', subject);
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
