/**
 * Which subjects have a retained message. Every server follows the stream with a consumer of its own, and makes a
 * new one when a delivery or the heartbeats are missed. The index may name too much: the stream decides.
 */

import { countOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { AckSubject } from '../../jetstream/consumer/leader/ack-subject.ts';
import { sleep, within } from '../../platform/waits.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { lineValue } from '../message/headers.ts';
import { expiryMs } from '../message/property-lines.ts';
import type { JsClient } from './js-client.ts';
import { prefixes, retainedReaderPrefix, streams } from './names.ts';
import { SubjectTree } from './subject-tree.ts';

const heartbeatMs = 2000;
const silenceMs = 2.5 * heartbeatMs;
/** The last message of the stream may have been removed before the consumer came to it. */
const catchUpMs = 500;

export class RetainedIndex {
  subjects = new SubjectTree();
  /** In the middle of a delivery. `dueMs` is NaN for a message that does not expire. */
  onExpiry: (subject: string, sequence: number, dueMs: number) => void = () => {};
  /** Of the stream: it knows all messages up to there. */
  readThrough = 0;
  private onRead: (() => void) | undefined;
  private catchingUp: Promise<void> = Promise.resolve();
  /** Behind `catchingUp`, and not yet begun. */
  private nextCatchUp: Promise<void> | undefined;
  private readonly js: JsClient;
  private readonly ack = new AckSubject();
  private consumer: { name: string; sub: Subscription } | undefined;
  private following: Promise<void> | undefined;
  /** By the present consumer, without a gap. */
  private deliveries = 0;
  private isBehind = false;
  private heardMs = Number.NEGATIVE_INFINITY;

  constructor(js: JsClient) {
    this.js = js;
    js.listen('$MQTT.JSA.*.RD', (msg) => {
      const { subject, seq } = parseObject(msg.payload().toString()) ?? {};
      this.subjects.remove(wireSubject(textOf(subject)), countOf(seq));
    });
  }

  /** Resolves when a consumer follows the stream and has read it. */
  async current(): Promise<void> {
    if (this.isSilent && !this.js.closed) {
      this.following ??= this.follow().finally(() => {
        this.following = undefined;
      });
    }
    await this.following;
  }

  /** Resolves when it knows what other servers have stored until now. Callers at the same time share a request. */
  catchUp(): Promise<void> {
    const begin = (): Promise<void> => {
      this.nextCatchUp = undefined;
      return this.readToEnd();
    };
    this.nextCatchUp ??= this.catchingUp = this.catchingUp.then(begin, begin);
    return this.nextCatchUp;
  }

  private async readToEnd(): Promise<void> {
    const last = countOf((await this.js.stateOf(streams.retained)).last_seq);
    while (this.readThrough < last) {
      const read = new Promise<boolean>((resolve) => (this.onRead = () => resolve(true)));
      if (!(await within(this.js.host.timers, catchUpMs, read))) this.readThrough = last;
    }
  }

  /** The stream was made anew. */
  distrust(): void {
    this.heardMs = Number.NEGATIVE_INFINITY;
  }

  /** Ends the consumer. */
  async leave(): Promise<void> {
    const { js, consumer } = this;
    this.consumer = undefined;
    if (consumer === undefined) return;
    js.unlisten(consumer.sub);
    // Otherwise it ends by its inactive threshold.
    await js.api('CONSUMER.DELETE', `${streams.retained}.${consumer.name}`).catch(() => {});
  }

  private get isSilent(): boolean {
    return this.js.host.clock.monotonicMs() - this.heardMs > silenceMs;
  }

  private async follow(): Promise<void> {
    const { js } = this;
    void this.leave();
    const name = retainedReaderPrefix + js.nuid.next();
    const sub = js.listen(prefixes.deliveries + js.nuid.next(), (msg) => this.process(msg));
    this.consumer = { name, sub };
    // The stream may be a new one, whose sequences begin again.
    this.subjects = new SubjectTree();
    this.deliveries = 0;
    this.isBehind = true;
    const config = {
      name,
      deliver_subject: sub.subject,
      filter_subject: `${prefixes.retained}>`,
      ack_policy: 'none',
      headers_only: true,
      idle_heartbeat: heartbeatMs * 1e6,
      inactive_threshold: 300e9,
    };
    const info = await js.api('CONSUMER.CREATE', streams.retained, {
      stream_name: streams.retained,
      config,
    });
    const due = countOf(info.num_pending) + countOf(objectOf(info.delivered).consumer_seq);
    this.heardMs = js.host.clock.monotonicMs();
    while (this.isBehind && this.deliveries < due && !this.isSilent && !js.closed)
      await sleep(js.host.timers, 2);
  }

  private process(msg: InboundMsg): void {
    const { ack, subjects } = this;
    const header = msg.header()?.toString('latin1') ?? '';
    const isMessage = ack.parse(msg.buffer, msg.replyStart, msg.replyEnd);
    const before = isMessage ? ack.delivery - 1 : Number(lineValue(header, 'Nats-Last-Consumer'));
    if (before !== this.deliveries) {
      this.distrust();
      return;
    }
    this.heardMs = this.js.host.clock.monotonicMs();
    this.isBehind = isMessage;
    if (!isMessage) return;
    this.deliveries++;
    const subject = msg.subject().slice(prefixes.retained.length);
    const size = Number(lineValue(header, 'Nats-Msg-Size'));
    if (size === 0) subjects.remove(subject, ack.sequence);
    else subjects.add(subject, ack.sequence, header.length + (size || 0));
    this.onExpiry(subject, ack.sequence, expiryMs(header));
    this.readThrough = Math.max(this.readThrough, ack.sequence);
    this.onRead?.();
  }
}
