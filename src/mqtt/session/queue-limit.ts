/**
 * Keeps the queues of sessions and shared subscriptions within `max_queued_messages`. Without that option, the longest queues
 * give way only when there is no more space for them, and only by as much as it takes. They are looked at whenever this server has
 * stored a hundredth of the limit. From the queue of an absent client it takes the oldest messages itself, and
 * acknowledges them. A connected client loses nothing while it acknowledges; one that does not is closed.
 */

import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { isAlone } from '../../options/baseline-options.ts';
import type { Timer } from '../../platform/clock.ts';
import { DropCount } from '../drop-count.ts';
import { ackWaitNs, type LocalStreams, maxQueuedMessages } from '../mqtt-host.ts';
import { discardOldest, lengthOf } from '../stored/discard-oldest.ts';
import { streams } from '../stored/names.ts';
import { decodeConsumer } from './session-consumer.ts';
import type { Sessions } from './sessions.ts';
import { sharedConsumerPrefix } from './shares.ts';

/** Between two looks, for each page of consumers that the last one has read. */
const pauseMs = 1000;
/** Where other servers may store messages without looking. */
const idleMs = 60_000;

/** Of the space that the queues have and could still get, they may use this share. */
const spaceShare = 0.9;

export class QueueLimit {
  readonly drops = new DropCount();
  readonly dropsForSpace = new DropCount();
  private readonly local: LocalStreams;
  private readonly sessions: Sessions;
  private storedCount = 0;
  private pageCount = 1;
  private timer: Timer | undefined;
  private readonly idleTimer: Timer | undefined;
  /** Of connected clients above the limit, by consumer: how far it has delivered, and since when. */
  private overfull = new Map<string, { sequence: number; sinceMs: number }>();

  constructor(sessions: Sessions, local: LocalStreams) {
    this.local = local;
    const { options, timers } = sessions.store.js.host;
    this.sessions = sessions;
    this.idleTimer = isAlone(options) ? undefined : timers.every(idleMs, () => this.onIdle());
  }

  private get limit(): number {
    return maxQueuedMessages(this.sessions.store.js.host.options);
  }

  get droppedCount(): number {
    return this.drops.count + this.dropsForSpace.count;
  }

  private get isConfigured(): boolean {
    return this.sessions.store.js.host.options.mqtt.maxQueuedMessages !== 0;
  }

  /** How much of the longest queue may stay. A server without a copy of the stream leaves the decision to those that have one. */
  private shareToKeep(): number {
    if (this.isConfigured) return 0;
    const stream = this.local(streams.messages);
    if (stream === undefined) return 1;
    const { bytes } = stream.store.state();
    return (spaceShare * (bytes + stream.account.usage.capacity(stream.config))) / (bytes || 1);
  }

  /** Hot. */
  onStored(): void {
    if (++this.storedCount * 100 >= this.limit) this.lookSoon();
  }

  lookSoon(): void {
    const { js } = this.sessions.store;
    if (this.timer !== undefined || js.closed) return;
    this.timer = js.host.timers.after(pauseMs * this.pageCount, () => {
      this.storedCount = 0;
      void this.look()
        .catch(js.complain('limit the queues'))
        .then(() => {
          this.timer = undefined;
          if (this.overfull.size > 0 || this.storedCount * 100 >= this.limit) this.lookSoon();
        });
    });
  }

  close(): void {
    this.timer?.clear();
    this.idleTimer?.clear();
  }

  private onIdle(): void {
    if (!this.sessions.store.js.doubtsStreams) this.lookSoon();
  }

  private async look(): Promise<void> {
    const { js } = this.sessions.store;
    const before = this.overfull;
    this.overfull = new Map();
    this.pageCount = 1;
    if (this.shareToKeep() >= 1) return;
    if (countOf((await js.stateOf(streams.messages)).messages) <= this.limit) return;
    const long = await this.longQueues();
    const longest = long.reduce((most, info) => Math.max(most, lengthOf(info)), 0);
    const limit = Math.max(this.limit, Math.floor(longest * this.shareToKeep()));
    for (const info of long.filter((one) => lengthOf(one) > limit)) {
      if (info.push_bound === true) this.watch(info, before);
      else await this.shorten(info, limit);
    }
  }

  private async longQueues(): Promise<Json[]> {
    const long: Json[] = [];
    for (let offset = 0; ; this.pageCount++) {
      const page = await this.sessions.store.js.api('CONSUMER.LIST', streams.messages, { offset });
      const infos = listOf(page.consumers).map(objectOf);
      long.push(...infos.filter((one) => lengthOf(one) > this.limit));
      offset += infos.length;
      if (infos.length === 0 || offset >= countOf(page.total)) return long;
    }
  }

  private get excessText(): string {
    return this.isConfigured
      ? `is above max_queued_messages (${this.limit})`
      : 'is too long for the space that is left in the store';
  }

  private watch(info: Json, before: QueueLimit['overfull']): void {
    const { options, clock, logger } = this.sessions.store.js.host;
    const name = textOf(info.name);
    const sequence = countOf(objectOf(info.delivered).stream_seq);
    const known = before.get(name);
    const sinceMs = known?.sequence === sequence ? known.sinceMs : clock.monotonicMs();
    this.overfull.set(name, { sequence, sinceMs });
    const connection = this.sessions.tenants.get(hashOf(name))?.connection;
    if (connection === undefined || clock.monotonicMs() - sinceMs < ackWaitNs(options) / 1e6)
      return;
    logger.warn(
      `${connection.label} - Closing because the client does not acknowledge messages, and its queue ${this.excessText}`,
    );
    connection.close(closeReasons.slowConsumerPendingBytes);
  }

  private async shorten(info: Json, limit: number): Promise<void> {
    const { sessions } = this;
    const { store } = sessions;
    const name = textOf(info.name);
    const hash = hashOf(name);
    const isShared = name.startsWith(sharedConsumerPrefix);
    const config = decodeConsumer(info.config, hash);
    if (config === undefined) return;
    const record = isShared ? undefined : await store.peek(hash);
    const count = await store.inOrder(hash, async () =>
      sessions.tenants.has(hash) ? 0 : await discardOldest(store.js, store.requests, config, limit),
    );
    if (count === 0) return;
    const whose = isShared
      ? `group ${goQuote(textOf(config.deliver_group))}`
      : `client ${goQuote(record?.id ?? hash)}`;
    const drops = this.isConfigured ? this.drops : this.dropsForSpace;
    drops.add(count, whose, store.js.host.clock.nowMs());
    store.js.warn(
      `dropped the ${count} oldest messages for ${whose}, whose queue ${this.excessText}`,
    );
  }
}

const hashOf = (consumer: string): string => consumer.split('_', 1)[0]!;
