/**
 * Shared subscriptions in JetStream. Each has one consumer for all members. Each member has a mark in `$MQTT_sess`, with
 * what it may read; who removes the last mark deletes the consumer. Below its mark lie the messages of QoS 2 that a
 * member had begun to receive when its connection ended: they must go to no other.
 */

import { InvalidPermission, PermissionSet } from '../../auth/permissions.ts';
import { countOf, isTexts, objectOf, parseObject } from '../../base/foreign-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { line } from '../message/headers.ts';
import { nothing } from '../message/msg-writer.ts';
import type { ConsumerConfig, ConsumerRequests } from '../stored/consumer-requests.ts';
import type { JsClient, Loaded } from '../stored/js-client.ts';
import { JsError } from '../stored/js-error.ts';
import { prefixes, sessionSubject, streams } from '../stored/names.ts';
import { Span } from '../wire/span.ts';
import type { FilterPart } from './filter.ts';

export const sharedConsumerPrefix = '$MQTT_SHARE_';

const shareName = ({ sid }: FilterPart): string => nameHash(sid) + nameHash(`${sid} `);

export class Shares {
  /** The shortest `ack_wait` that one of the consumers has. */
  ackWaitMs = Number.POSITIVE_INFINITY;
  private readonly js: JsClient;
  private readonly requests: ConsumerRequests;

  constructor(js: JsClient, requests: ConsumerRequests) {
    this.js = js;
    this.requests = requests;
  }

  configOf(part: FilterPart): ConsumerConfig {
    const name = shareName(part);
    const filter = prefixes.messages + part.subject;
    const config = this.requests.newConfig(
      sharedConsumerPrefix + name,
      prefixes.deliveries + name,
      filter,
    );
    return { ...config, deliver_group: part.group };
  }

  /** Also for a member that is back, or has other permissions. */
  async join(
    part: FilterPart,
    hash: string,
    permissions: PermissionSet | undefined,
  ): Promise<void> {
    const { js } = this;
    const mark = this.markOf(part, hash);
    const rules = permissions?.source.subscribe;
    const payload = rules === undefined ? nothing : Span.of(Buffer.from(JSON.stringify(rules)));
    await js.put(mark, '', payload).catch(async (error: unknown) => {
      const isFull = error instanceof JsError && error.isLimit;
      if (!isFull || (await js.loadLast(streams.sessions, mark)) === undefined) throw error;
    });
    await this.ensure(part);
  }

  async leave(part: FilterPart, hash: string): Promise<void> {
    const { js } = this;
    const hasMembers = async (): Promise<boolean> =>
      (await js.loadNext(streams.sessions, this.markOf(part, '*'))) !== undefined;
    await js.purge(streams.sessions, this.markOf(part, `${hash}.*`));
    await js.purge(streams.sessions, this.markOf(part, hash));
    if (await hasMembers()) return;
    await this.requests.delete(this.configOf(part));
    if (await hasMembers()) await this.ensure(part);
  }

  /** Is there a member, connected or not, who may read this subject? */
  async hasReader(part: FilterPart, subject: string): Promise<boolean> {
    for await (const { payload } of this.stored(this.markOf(part, '*')))
      if (mayRead(payload, subject, part.group)) return true;
    return false;
  }

  /** Copies a message of `$MQTT_msgs` to the member. */
  async keepBegun(
    part: FilterPart,
    hash: string,
    packetId: number,
    sequence: number,
  ): Promise<void> {
    const { js } = this;
    const found = await js.load(streams.messages, { seq: sequence });
    if (found === undefined) return;
    const subject = line('Nmqtt-Subject', found.subject.slice(prefixes.messages.length));
    const lines = subject + found.lines.replace(/^Nats-.*\r\n/gim, '');
    await js.put(this.markOf(part, `${hash}.${packetId}`), lines, Span.of(found.payload));
  }

  /** What `keepBegun` has stored, with its sequence in `$MQTT_sess`. */
  async *begun(
    part: FilterPart,
    hash: string,
  ): AsyncGenerator<[packetId: number, sequence: number]> {
    for await (const { subject, sequence } of this.stored(this.markOf(part, `${hash}.*`))) {
      const packetId = Number(subject.slice(subject.lastIndexOf('.') + 1));
      if (packetId > 0 && (packetId & 0xffff) === packetId) yield [packetId, sequence];
    }
  }

  private async *stored(filter: string): AsyncGenerator<Loaded> {
    for (let from = 1; ; ) {
      const next = await this.js.loadNext(streams.sessions, filter, from);
      if (next === undefined) return;
      yield next;
      from = next.sequence + 1;
    }
  }

  private async ensure(part: FilterPart): Promise<void> {
    const { requests } = this;
    const config = this.configOf(part);
    const info = (await requests.info(config)) ?? (await requests.put(config));
    const actual = objectOf(info.config);
    // A server has stopped while it shortened the queue.
    if (actual.deliver_subject !== config.deliver_subject)
      await requests.redirect({ ...config, ...actual }, config.deliver_subject);
    this.ackWaitMs = Math.min(this.ackWaitMs, countOf(actual.ack_wait) / 1e6 || this.ackWaitMs);
  }

  private markOf(part: FilterPart, rest: string): string {
    return sessionSubject(this.js.domain, `share.${shareName(part)}.${rest}`);
  }
}

/** A mark that says nothing, or nothing of sense, forbids nothing. */
function mayRead(mark: Buffer, subject: string, group: string): boolean {
  const { allow, deny } = parseObject(mark.toString()) ?? {};
  const subscribe = {
    allow: isTexts(allow) ? allow : undefined,
    deny: isTexts(deny) ? deny : undefined,
  };
  try {
    return new PermissionSet({ publish: undefined, subscribe, response: undefined }).canSubscribe(
      subject,
      group,
    );
  } catch (error) {
    if (error instanceof InvalidPermission) return true;
    throw error;
  }
}
