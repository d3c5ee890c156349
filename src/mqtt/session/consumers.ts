/**
 * The consumers of sessions, in nats-server's form. A consumer is named in the stored record before it is made, and
 * deleted before it leaves the record. So a crash leaves none that nobody knows; a missing one is made at the next
 * connection.
 *
 * A shared subscription has one consumer for all members. Each member has a mark in `$MQTT_sess`, and who removes the
 * last mark deletes the consumer.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { countOf, type Json } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { nothing } from '../message/msg-writer.ts';
import { ackWaitNs, maxAckPending, pause } from '../mqtt-host.ts';
import type { JsClient } from '../stored/js-client.ts';
import { errorCodes, JsError, tolerate } from '../stored/js-error.ts';
import { prefixes, sessionSubject, streams } from '../stored/names.ts';
import { type Filter, type FilterPart, keyOf, needsConsumer, partsOf } from './filter.ts';
import { type ConsumerConfig, decodeConsumer, type SessionRecord } from './record.ts';

/** The subscription of the last connection may take a moment to leave the consumer's server. */
const redirect = { triesMax: 5, pauseMs: 20 };

const shareName = ({ sid }: FilterPart): string => nameHash(sid) + nameHash(`${sid} `);

export class SessionConsumers {
  private readonly js: JsClient;

  constructor(js: JsClient) {
    this.js = js;
  }

  configOf(record: SessionRecord, part: FilterPart): ConsumerConfig | undefined {
    return part.group === '' ? record.consumers.get(part.sid) : this.sharedConfig(part);
  }

  /** Enters into the record what the filter needs and has not; returns that. */
  plan(record: SessionRecord, filter: Filter): ConsumerConfig[] {
    const { hash } = record;
    const planned: ConsumerConfig[] = [];
    if (filter.qos === 2 && record.releases === undefined) {
      record.releases = this.config(
        `$MQTT_PUBREL_${hash}`,
        prefixes.releases + hash,
        prefixes.releaseDeliveries + hash,
      );
      planned.push(record.releases);
    }
    for (const { sid, subject } of filter.qos > 0 && filter.group === '' ? partsOf(filter) : []) {
      if (record.consumers.has(sid)) continue;
      const config = this.config(
        `${hash}_${this.js.nuid.next()}`,
        prefixes.messages + subject,
        this.inbox(),
      );
      record.consumers.set(sid, config);
      planned.push(config);
    }
    return planned;
  }

  /** Makes what `plan` returned, and joins a shared subscription. */
  async make(record: SessionRecord, filter: Filter, planned: ConsumerConfig[]): Promise<void> {
    for (const config of planned) {
      await this.create(config).catch((error: unknown) => {
        if (config === record.releases) record.releases = undefined;
        throw error;
      });
    }
    for (const part of filter.group === '' ? [] : partsOf(filter)) {
      await this.js.put(this.markOf(part, record.hash), '', nothing);
      await this.ensure(this.sharedConfig(part));
    }
  }

  /** Deletes the consumers of the filter, unless the record still needs them. */
  async trim(record: SessionRecord, filter: Filter): Promise<void> {
    const current = record.filters.get(keyOf(filter));
    if (current !== undefined && needsConsumer(current)) return;
    for (const part of partsOf(filter)) {
      if (part.group === '') await this.delete(record.consumers.get(part.sid));
      else await this.leaveShare(part, record.hash);
      record.consumers.delete(part.sid);
    }
  }

  async deleteAll({ filters, consumers, releases, hash }: SessionRecord): Promise<void> {
    const shared = [...filters.values()].filter(({ group }) => group !== '').flatMap(partsOf);
    for (const part of shared) await this.leaveShare(part, hash);
    await mapConcurrently([...consumers.values(), releases], requestsAtOnce, (config) =>
      this.delete(config),
    );
  }

  /** Before a client listens to a stored session again: all its consumers exist, and deliver what is pending first. */
  async resume(record: SessionRecord): Promise<void> {
    const { filters, consumers, hash } = record;
    for (const filter of filters.values())
      await this.make(record, filter, this.plan(record, filter));
    await mapConcurrently([...consumers], requestsAtOnce, async ([sid, config]) => {
      consumers.set(sid, await this.restart(config, hash, this.inbox()));
    });
    if (record.releases === undefined) return;
    // nats-server listens on this subject, whatever the record says.
    const fixed = prefixes.releaseDeliveries + hash;
    const restarted = await this.restart(record.releases, hash, this.inbox());
    record.releases = { ...restarted, deliver_subject: fixed };
    if (restarted.deliver_subject !== fixed) await this.create(record.releases);
  }

  /** A consumer that gets another deliver subject sends what is pending at once, and not after `ack_wait`. */
  private async restart(
    known: ConsumerConfig,
    hash: string,
    inbox: string,
  ): Promise<ConsumerConfig> {
    const info = await this.ensure(known);
    const actual = decodeConsumer(info.config, hash) ?? known;
    for (let tries = 0; countOf(info.num_ack_pending) > 0 && tries < redirect.triesMax; tries++) {
      try {
        await this.create({ ...actual, deliver_subject: inbox });
        return { ...known, deliver_subject: inbox };
      } catch (error) {
        // Without an answer nobody knows where it delivers.
        if (!(error instanceof JsError) || error.code === 0) throw error;
        await pause(this.js.host, redirect.pauseMs);
      }
    }
    return { ...known, deliver_subject: actual.deliver_subject };
  }

  private async leaveShare(part: FilterPart, hash: string): Promise<void> {
    const { js } = this;
    const hasMembers = async (): Promise<boolean> =>
      (await js.loadNext(streams.sessions, this.markOf(part, '*'))) !== undefined;
    await js.purge(streams.sessions, this.markOf(part, hash));
    if (await hasMembers()) return;
    await this.delete(this.sharedConfig(part));
    if (await hasMembers()) await this.ensure(this.sharedConfig(part));
  }

  private markOf(part: FilterPart, hash: string): string {
    return sessionSubject(this.js.domain, `share.${shareName(part)}.${hash}`);
  }

  private inbox(): string {
    return prefixes.deliveries + this.js.nuid.next();
  }

  private sharedConfig(part: FilterPart): ConsumerConfig {
    const name = shareName(part);
    const config = this.config(
      `$MQTT_SHARE_${name}`,
      prefixes.messages + part.subject,
      prefixes.deliveries + name,
    );
    return { ...config, deliver_group: part.group };
  }

  private config(name: string, filter: string, deliverSubject: string): ConsumerConfig {
    const { options } = this.js.host;
    return {
      durable_name: name,
      deliver_policy: 'new',
      ack_policy: 'explicit',
      ack_wait: ackWaitNs(options),
      filter_subject: utf8FromLatin1(filter),
      replay_policy: 'instant',
      max_ack_pending: maxAckPending(options),
      deliver_subject: deliverSubject,
      inactive_threshold: Number(options.mqtt.consumerInactiveThresholdNs) || undefined,
      num_replicas: 0,
      mem_storage: options.mqtt.consumerMemoryStorage || undefined,
    };
  }

  private async ensure(config: ConsumerConfig): Promise<Json> {
    const info = await this.js
      .api('CONSUMER.INFO', namesOf(config))
      .catch(tolerate(errorCodes.consumerNotFound));
    return info ?? (await this.create(config));
  }

  private create(config: ConsumerConfig): Promise<Json> {
    return this.js.api('CONSUMER.DURABLE.CREATE', namesOf(config), {
      stream_name: streamOf(config),
      config,
    });
  }

  private async delete(config: ConsumerConfig | undefined): Promise<void> {
    if (config === undefined) return;
    await this.js
      .api('CONSUMER.DELETE', namesOf(config))
      .catch(tolerate(errorCodes.consumerNotFound, errorCodes.streamNotFound));
  }
}

const requestsAtOnce = 8;

function streamOf({ durable_name: name }: ConsumerConfig): string {
  return name.startsWith('$MQTT_PUBREL_') ? streams.releases : streams.messages;
}

const namesOf = (config: ConsumerConfig): string => `${streamOf(config)}.${config.durable_name}`;
