/**
 * Shared subscriptions in JetStream. Each has one consumer for all members. Each member has a mark in `$MQTT_sess`, with
 * what it may read; who removes the last mark deletes the consumer. Below its mark lie the messages of QoS 2 that a
 * member has begun to receive, as `<packet identifier>.<sequence in $MQTT_msgs>`; see outbound/handovers.ts.
 *
 * JetStream cannot delete a consumer on a condition. So who leaves stores a notice before it looks for marks a last time, and
 * who joins stores its mark before it looks for notices. One of the two sees the other, on whichever servers they are: either
 * the consumer stays, or the new member waits until it is gone and makes another.
 */

import { InvalidPermission, PermissionSet } from '../../auth/permissions.ts';
import { countOf, isTexts, objectOf, parseObject } from '../../base/foreign-json.ts';
import { nameHash } from '../../base/name-hash.ts';
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import { sleep } from '../../platform/waits.ts';
import { isSendable, line, lineValue, pubLine, storedLines } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { nothing } from '../message/msg-writer.ts';
import { apiTimeoutMs } from '../mqtt-host.ts';
import type {
  ConsumerConfig,
  ConsumerRequests,
  NewConsumerConfig,
} from '../stored/consumer-requests.ts';
import type { JsClient, Loaded } from '../stored/js-client.ts';
import { JsError, tolerateLimit } from '../stored/js-error.ts';
import { prefixes, sessionSubject, streams } from '../stored/names.ts';
import { Span } from '../wire/span.ts';
import type { FilterPart } from './filter.ts';

export const sharedConsumerPrefix = '$MQTT_SHARE_';

const shareName = ({ sid }: FilterPart): string => nameHash(sid) + nameHash(`${sid} `);

export function sharedConfigOf(part: FilterPart, newConfig: NewConsumerConfig): ConsumerConfig {
  const name = shareName(part);
  const filter = prefixes.messages + part.subject;
  const config = newConfig(sharedConsumerPrefix + name, prefixes.deliveries + name, filter);
  return { ...config, deliver_group: part.group };
}

/** A notice counts for so many times `js_api_timeout`: one until the deletion is asked for, and two for its tries and its response. */
const noticeTimeouts = 3;
const looksMs: Backoff = { first: 5, most: 250 };

interface Begun {
  readonly packetId: number;
  /** In `$MQTT_sess`. */
  readonly begunSequence: number;
}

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
    return sharedConfigOf(part, (...names) => this.requests.newConfig(...names));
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
    for await (const notice of this.stored(this.noticeOf(part, '*'))) await this.outwait(notice);
    await this.ensure(part);
  }

  /** Resolves when the deletion has ended, or its server has had all the time that it may take. */
  private async outwait({ subject, sequence }: Loaded): Promise<void> {
    const { js } = this;
    const { clock, options } = js.host;
    const endMs = clock.monotonicMs() + noticeTimeouts * apiTimeoutMs(options);
    for (let pauseMs = 0; clock.monotonicMs() < endMs;) {
      pauseMs = nextBackoffMs(looksMs, pauseMs);
      await sleep(js.host.timers, pauseMs);
      if ((await js.loadLast(streams.sessions, subject)) === undefined) return;
    }
    await js.remove(streams.sessions, sequence);
  }

  async leave(part: FilterPart, hash: string): Promise<void> {
    const { js } = this;
    await js.purge(streams.sessions, this.markOf(part, `${hash}.>`));
    await js.purge(streams.sessions, this.markOf(part, hash));
    if (!(await this.hasMembers(part))) await this.deleteIfUnused(part, hash);
  }

  /** After an error the notice stays, because the deletion may still be on its way. */
  private async deleteIfUnused(part: FilterPart, hash: string): Promise<void> {
    const { js } = this;
    const { clock, options } = js.host;
    const endMs = clock.monotonicMs() + apiTimeoutMs(options);
    // A stream that is too full for a notice takes no mark either, and the deletion makes room.
    const notice = await js
      .patiently(() => js.put(this.noticeOf(part, hash), '', nothing))
      .catch(tolerateLimit);
    if (!(await this.hasMembers(part))) {
      if (clock.monotonicMs() > endMs) throw new JsError('JetStream has responded too late');
      await this.requests.delete(this.configOf(part));
    }
    if (notice !== undefined) await js.remove(streams.sessions, notice);
  }

  private async hasMembers(part: FilterPart): Promise<boolean> {
    return (await this.js.loadNext(streams.sessions, this.markOf(part, '*'))) !== undefined;
  }

  /** Is there a member, connected or not, who may read this subject? */
  async hasReader(part: FilterPart, subject: string): Promise<boolean> {
    for await (const { payload } of this.stored(this.markOf(part, '*')))
      if (mayRead(payload, subject, part.group)) return true;
    return false;
  }

  /** Copies a message of `$MQTT_msgs` to the member. Resolves with its sequence in `$MQTT_sess`. */
  keepBegun(
    part: FilterPart,
    hash: string,
    { packetId, sequence, ackSubject }: { packetId: number; sequence: number; ackSubject: string },
    message: Message,
  ): Promise<number> {
    const lines =
      line('Nmqtt-Subject', message.subject.text()) +
      line('Nmqtt-Ack', ackSubject) +
      pubLine(message, true) +
      storedLines(message).replace(/^Nats-.*\r\n/gim, '');
    return this.js.put(
      this.markOf(part, `${hash}.${packetId}.${sequence}`),
      lines,
      message.payload,
    );
  }

  async isBegun(part: FilterPart, sequence: number): Promise<boolean> {
    const copy = await this.js.loadNext(streams.sessions, this.markOf(part, `*.*.${sequence}`));
    return copy !== undefined;
  }

  /** What `keepBegun` has stored. When this resolves, the group's consumer is done with all of it. */
  async settleBegun(part: FilterPart, hash: string): Promise<Begun[]> {
    const prefix = this.markOf(part, `${hash}.`);
    const consumer = `.${sharedConsumerPrefix}${shareName(part)}.`;
    const begun: Begun[] = [];
    const acks: string[] = [];
    for await (const { subject, sequence, lines } of this.stored(`${prefix}>`)) {
      const packetId = Number(subject.slice(prefix.length).split('.', 1)[0]);
      const ack = lineValue(lines, 'Nmqtt-Ack') ?? '';
      if (packetId > 0 && (packetId & 0xffff) === packetId)
        begun.push({ packetId, begunSequence: sequence });
      if (ack.startsWith('$JS.ACK.') && ack.includes(consumer) && isSendable(ack)) acks.push(ack);
    }
    await Promise.all(acks.map((ack) => this.js.acknowledge(ack)));
    return begun;
  }

  private async *stored(filter: string): AsyncGenerator<Loaded> {
    for (let from = 1; ;) {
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

  private noticeOf(part: FilterPart, hash: string): string {
    return sessionSubject(this.js.domain, `left.${shareName(part)}.${hash}`);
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
