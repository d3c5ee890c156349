/**
 * The consumers of sessions. All filters of a session share one, which keeps their messages in order; but where a
 * nats-server may get the session, each new filter part has its own (stored/state-sharers.ts).
 *
 * A filter is in the stored record before its consumer has it, and leaves the consumer before it leaves the record. So a
 * crash leaves none that nobody knows, and what is missing is made at the next connection.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { countOf, type Json, listOf, objectOf } from '../../base/foreign-json.ts';
import type { ConsumerRequests } from '../stored/consumer-requests.ts';
import type { JsClient } from '../stored/js-client.ts';
import { prefixes, streams } from '../stored/names.ts';
import type { StateSharers } from '../stored/state-sharers.ts';
import { type Filter, keyOf, partsOf } from './filter.ts';
import type { SessionRecord } from './record.ts';
import { decodeConsumer, isComplete, SessionConsumer } from './session-consumer.ts';

const requestsAtOnce = 8;

const ownSidsOf = (filter: Filter): string[] =>
  filter.qos > 0 && filter.group === '' ? partsOf(filter).map(({ sid }) => sid) : [];

export class SessionConsumers {
  private readonly js: JsClient;
  private readonly requests: ConsumerRequests;
  private readonly sharers: StateSharers;

  constructor(js: JsClient, requests: ConsumerRequests, sharers: StateSharers) {
    this.js = js;
    this.requests = requests;
    this.sharers = sharers;
  }

  /** Enters into the record what the filters need and have not. False: that was nothing. */
  async plan(record: SessionRecord, filters: readonly Filter[]): Promise<boolean> {
    const { consumers, hash, releases } = record;
    if (filters.some(({ qos }) => qos === 2)) this.releasesOf(record);
    const sids = filters.flatMap(ownSidsOf).filter((sid) => !consumers.has(sid));
    if (sids.length === 0) return releases !== record.releases;
    const mayJoin = consumers.size + sids.length > 1 && (await this.sharers.areAllAlike());
    const since = mayJoin && consumers.size > 0 ? await this.lastSequence() : 0;
    for (const sid of new Set(sids)) {
      const [first] = mayJoin ? consumers.values() : [];
      const consumer = first ?? this.newConsumer(`${hash}_${this.js.nuid.next()}`);
      consumer.parts.set(sid, since);
      consumer.applied = undefined;
      consumers.set(sid, consumer);
    }
    return true;
  }

  /** Gives JetStream what was planned for the filter. */
  async make(record: SessionRecord, filter: Filter): Promise<void> {
    if (filter.qos === 2) {
      await this.apply(this.releasesOf(record)).catch((error: unknown) => {
        record.releases = undefined;
        throw error;
      });
    }
    for (const sid of ownSidsOf(filter)) await this.apply(record.consumers.get(sid)!);
  }

  /** Takes the filters from their consumers, unless the record still needs them there. */
  async trim(record: SessionRecord, filters: readonly Filter[]): Promise<void> {
    const leaving = new Map<SessionConsumer, Set<string>>();
    for (const filter of filters.filter((one) => !record.filters.get(keyOf(one))?.qos)) {
      for (const { sid } of partsOf(filter)) {
        const consumer = record.consumers.get(sid);
        if (consumer !== undefined)
          leaving.set(consumer, (leaving.get(consumer) ?? new Set()).add(sid));
      }
    }
    for (const [consumer, sids] of leaving) {
      if (sids.size === consumer.parts.size) await this.requests.delete(consumer.config);
      for (const sid of sids) {
        consumer.parts.delete(sid);
        record.consumers.delete(sid);
      }
      consumer.applied = undefined;
      if (consumer.parts.size > 0) await this.apply(consumer);
    }
  }

  async deleteAll({ consumers, releases }: SessionRecord): Promise<void> {
    const all = [...new Set(consumers.values()), ...(releases === undefined ? [] : [releases])];
    await mapConcurrently(all, requestsAtOnce, ({ config }) => this.requests.delete(config));
  }

  /**
   * Before a client listens to a stored session again: all its consumers exist, and deliver what is pending first.
   * True: the record has changed.
   */
  async resume(record: SessionRecord): Promise<boolean> {
    const { hash } = record;
    const isPlanned = await this.plan(record, [...record.filters.values()]);
    const changes = await mapConcurrently(
      [...new Set(record.consumers.values())],
      requestsAtOnce,
      (consumer) => this.restart(consumer, hash),
    );
    const { releases } = record;
    if (releases !== undefined) {
      // nats-server listens on this subject, whatever the record says.
      const fixed = prefixes.releaseDeliveries + hash;
      await this.restart(releases, hash);
      if (releases.config.deliver_subject !== fixed) {
        releases.config = { ...releases.config, deliver_subject: fixed };
        await this.requests.put(releases.config);
      }
    }
    return isPlanned || changes.includes(true);
  }

  private async restart(consumer: SessionConsumer, hash: string): Promise<boolean> {
    const { requests } = this;
    const { durable_name, deliver_subject } = consumer.config;
    if (!isComplete(consumer.config) && consumer.parts.size > 0)
      consumer.config = requests.newConfig(durable_name, deliver_subject);
    const info = await requests.info(consumer.config);
    if (info === undefined) {
      // It begins with new messages, and the stream may be a new one too.
      for (const sid of consumer.parts.keys()) consumer.parts.set(sid, 0);
      consumer.applied = undefined;
      await this.apply(consumer);
      return true;
    }
    const actual = decodeConsumer(info.config, hash) ?? consumer.config;
    const inbox = requests.newInbox();
    const isRedirected =
      countOf(info.num_ack_pending) > 0 &&
      (await requests.redirect(consumer.completed(actual), inbox));
    const now = isRedirected ? inbox : actual.deliver_subject;
    consumer.config = { ...consumer.config, deliver_subject: now };
    if (!isRedirected && !hasFilters(objectOf(info.config), consumer.filters))
      await requests.put(consumer.completed(actual));
    consumer.applied = Promise.resolve();
    return now !== deliver_subject;
  }

  private apply(consumer: SessionConsumer): Promise<unknown> {
    return (consumer.applied ??= this.requests.put(consumer.completed()).then(() => {}));
  }

  private releasesOf(record: SessionRecord): SessionConsumer {
    const { hash } = record;
    return (record.releases ??= new SessionConsumer(
      this.requests.newConfig(
        `$MQTT_PUBREL_${hash}`,
        prefixes.releaseDeliveries + hash,
        prefixes.releases + hash,
      ),
    ));
  }

  private newConsumer(name: string): SessionConsumer {
    return new SessionConsumer(this.requests.newConfig(name, this.requests.newInbox()));
  }

  /** 0 if there are no messages. */
  private async lastSequence(): Promise<number> {
    const { messages, last_seq } = await this.js.stateOf(streams.messages);
    return countOf(messages) === 0 ? 0 : countOf(last_seq);
  }
}

function hasFilters({ filter_subject, filter_subjects }: Json, wanted: string[]): boolean {
  const actual = new Set(filter_subject === undefined ? listOf(filter_subjects) : [filter_subject]);
  return (
    wanted.length === 0 || (actual.size === wanted.length && wanted.every((one) => actual.has(one)))
  );
}
