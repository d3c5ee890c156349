/**
 * Hot: who waits for an answer of JetStream. Reply subjects end in a number; one timer serves all. Budget: an entry
 * in a map per request. Guarded by the bench rows of QoS 1.
 */

import { countOf, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { Timer } from '../../platform/clock.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { apiTimeoutMs, type MqttHost } from '../mqtt-host.ts';
import { Span } from '../wire/span.ts';
import { JsError } from './js-error.ts';

/** It is called in the middle of a delivery: it must not publish, nor keep the body. */
export interface Waiter {
  onReply(body: Span): void;
  onFailure(error: JsError): void;
}

/** The members of an answer, or its error. */
export function decodeReply(body: Span): Json | JsError {
  const reply = body.length === 0 ? {} : parseObject(body.bytes().toString());
  if (reply === undefined) return new JsError('invalid response from JetStream');
  if (reply.error === undefined || reply.error === null) return reply;
  const { description, err_code } = objectOf(reply.error);
  return new JsError(textOf(description), countOf(err_code));
}

const ticksPerTimeout = 4;

export class Replies {
  private readonly host: MqttHost;
  /** In the order of their numbers. */
  private readonly waiters = new Map<number, Waiter>();
  private last = 0;
  /** `last` at the latest ticks. */
  private marks: number[] = [];
  private timer: Timer | undefined;
  private readonly body = new Span();

  constructor(host: MqttHost) {
    this.host = host;
  }

  /** Returns the number in which the reply subject must end. */
  expect(waiter: Waiter): number {
    const { timers, options } = this.host;
    this.timer ??= timers.every(apiTimeoutMs(options) / ticksPerTimeout, () => this.onTick());
    this.waiters.set(++this.last, waiter);
    return this.last;
  }

  process(msg: InboundMsg): void {
    let number = 0;
    for (let at = msg.subjectEnd - 1, unit = 1; ; at--, unit *= 10) {
      const digit = msg.buffer[at]! - 0x30;
      if (digit < 0 || digit > 9) break;
      number += digit * unit;
    }
    const body = this.body.set(msg, msg.payloadStart + Math.max(0, msg.headerSize), msg.end - 2);
    this.take(number)?.onReply(body);
  }

  take(number: number): Waiter | undefined {
    const waiter = this.waiters.get(number);
    this.waiters.delete(number);
    return waiter;
  }

  close(): void {
    this.failThrough(this.last, 'the server is shutting down');
  }

  private onTick(): void {
    this.marks.push(this.last);
    const through = this.marks.length > ticksPerTimeout ? this.marks.shift()! : 0;
    this.failThrough(through, 'timeout: JetStream did not respond within js_api_timeout');
  }

  private failThrough(through: number, why: string): void {
    let error: JsError | undefined;
    for (const number of this.waiters.keys()) {
      if (number > through) return;
      this.take(number)?.onFailure((error ??= new JsError(why)));
    }
    this.timer?.clear();
    this.timer = undefined;
    this.marks = [];
  }
}
