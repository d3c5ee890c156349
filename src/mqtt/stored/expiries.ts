/**
 * Removes messages whose expiry has passed, also where nobody asks for them. Of retained ones the index tells. Those in
 * `$MQTT_msgs` are read once, if they are still there after a second: at the start, and while this server stores messages
 * that expire. Each is read again before it is removed, for the stream may be another one by then.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { countOf } from '../../base/foreign-json.ts';
import { afterWallTime, certainMs, type Timer } from '../../platform/clock.ts';
import { expiryMs } from '../message/property-lines.ts';
import type { JsClient } from './js-client.ts';
import { prefixes, streams } from './names.ts';
import type { Retained } from './retained.ts';

/** Also the time that a connected client has for a message with an expiry of 0. */
const everyMs = 1000;
const perRound = { messagesMax: 2000, bytesMax: 16 * 1024 * 1024 };
const requestsAtOnce = 16;
/** No further expiries are read while this many are known. */
const knownMax = 200_000;

export class Expiries {
  removedCount = 0;
  private readonly js: JsClient;
  private readonly retained: Retained;
  /** When they are due, by sequence. */
  private readonly queued = new Map<number, number>();
  private readonly dueRetained = new Map<string, { sequence: number; dueMs: number }>();
  private readThrough = 0;
  /** The last sequence of `$MQTT_msgs` in the round before. */
  private lastSequence = 0;
  /**
   * The number of further rounds in which it asks for the last sequence, because a message takes a moment to be stored.
   */
  private askingRounds = 0;
  private timer: Timer | undefined;

  constructor(js: JsClient, retained: Retained) {
    this.js = js;
    this.retained = retained;
    retained.index.onExpiry = (subject, sequence, dueMs) => {
      if (Number.isNaN(dueMs)) this.dueRetained.delete(subject);
      else {
        this.dueRetained.set(subject, { sequence, dueMs });
        this.arm();
      }
    };
  }

  /** `$MQTT_msgs` has messages that may expire. */
  onStored(): void {
    this.askingRounds = 2;
    this.arm();
  }

  close(): void {
    this.timer?.clear();
  }

  private arm(): void {
    const { js } = this;
    if (js.closed) return;
    this.timer ??= afterWallTime(js.host.timers, everyMs, () => {
      void this.round()
        .catch(js.complain('remove expired messages'))
        .then(() => {
          this.timer = undefined;
          const isBehind = this.askingRounds > 0 || this.readThrough < this.lastSequence;
          if (isBehind || this.queued.size + this.dueRetained.size > 0) this.arm();
        });
    });
  }

  private async round(): Promise<void> {
    await this.read();
    if (this.askingRounds > 0) {
      const last = countOf((await this.js.stateOf(streams.messages)).last_seq);
      this.askingRounds--;
      if (last < this.readThrough) this.readThrough = 0;
      this.lastSequence = last;
    }
    const nowMs = certainMs(this.js.host.expiryClock);
    await forDue(
      this.queued,
      (dueMs) => dueMs <= nowMs,
      (sequence) => this.remove(sequence),
    );
    await forDue(
      this.dueRetained,
      ({ dueMs }) => dueMs <= nowMs,
      async (subject, { sequence }) => {
        if ((await this.retained.load(subject, sequence)) === undefined) this.removedCount++;
      },
    );
  }

  private async read(): Promise<void> {
    const { js, lastSequence } = this;
    for (
      let count = 0, bytes = 0;
      count < perRound.messagesMax && bytes < perRound.bytesMax;
      count++
    ) {
      if (this.readThrough >= lastSequence || this.queued.size >= knownMax) return;
      const next = await js.loadNext(
        streams.messages,
        `${prefixes.messages}>`,
        this.readThrough + 1,
      );
      this.readThrough = Math.min(next?.sequence ?? lastSequence, lastSequence);
      if (next === undefined || next.sequence > lastSequence) return;
      bytes += next.payload.length;
      const dueMs = expiryMs(next.lines);
      if (!Number.isNaN(dueMs)) this.queued.set(next.sequence, dueMs);
    }
  }

  private async remove(sequence: number): Promise<void> {
    const { js } = this;
    const found = await js.load(streams.messages, { seq: sequence });
    if (found === undefined || !(expiryMs(found.lines) <= certainMs(js.host.expiryClock))) return;
    await js.remove(streams.messages, sequence);
    this.removedCount++;
  }
}

/** Those for which `work` succeeds leave the map. */
async function forDue<Key, Value>(
  map: Map<Key, Value>,
  isDue: (value: Value) => boolean,
  work: (key: Key, value: Value) => Promise<void>,
): Promise<void> {
  const due: [Key, Value][] = [];
  map.forEach((value, key) => {
    if (due.length < perRound.messagesMax && isDue(value)) due.push([key, value]);
  });
  await mapConcurrently(due, requestsAtOnce, async ([key, value]) => {
    await work(key, value);
    if (map.get(key) === value) map.delete(key);
  });
}
