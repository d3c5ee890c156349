/** What a subscription of the page has received: the last messages, and the rates of their subjects. */
import type { Msg, Subscription } from '@nats-io/nats-core';
import { bytes, count } from '../format.ts';
import { checkedSubject, liveMessage, type Message } from './message.ts';
import { connected } from './session.ts';

const messagesMax = 50;
const subjectsMax = 1000;
/** A browser that falls behind would be a slow consumer, and hold up publishers: it gives up before. */
const perSecondMax = { msgs: 10_000, bytes: 16 * 1024 * 1024 };

export interface SubjectCount {
  subject: string;
  msgs: number;
  rate: number | undefined;
  /** `msgs` when the second began. */
  before: number;
}

export class Tap {
  readonly subscription: Subscription;
  /** Newest first. */
  readonly messages: Message[] = [];
  readonly subjects = new Map<string, SubjectCount>();
  received = 0;
  problem: string | undefined;
  private second = { fromMs: performance.now(), msgs: 0, bytes: 0 };

  constructor(subject: string) {
    this.subscription = connected().subscribe(checkedSubject(subject), {
      callback: (error, msg) => (error ? this.stop(error.message) : this.onMessage(msg)),
    });
  }

  stop(problem?: string): void {
    this.problem ??= problem;
    this.subscription.unsubscribe();
  }

  updateRates(): void {
    const nowMs = performance.now();
    const seconds = (nowMs - this.second.fromMs) / 1000;
    if (seconds < 1) return;
    this.second = { fromMs: nowMs, msgs: 0, bytes: 0 };
    for (const counted of this.subjects.values()) {
      counted.rate = (counted.msgs - counted.before) / seconds;
      counted.before = counted.msgs;
    }
  }

  private onMessage(msg: Msg): void {
    this.updateRates();
    if (this.messages.unshift(liveMessage(msg, ++this.received)) > messagesMax) this.messages.pop();
    this.countOf(msg.subject).msgs++;
    this.second.bytes += msg.data.length;
    if (++this.second.msgs <= perSecondMax.msgs && this.second.bytes <= perSecondMax.bytes) return;
    this.stop(
      `The subscription was stopped because it received more than ${count(perSecondMax.msgs)} messages or ${bytes(perSecondMax.bytes)} per second. Choose a narrower subject.`,
    );
  }

  private countOf(own: string): SubjectCount {
    const subject =
      this.subjects.size < subjectsMax || this.subjects.has(own) ? own : '(all others)';
    const counted = this.subjects.get(subject) ?? { subject, msgs: 0, rate: undefined, before: 0 };
    this.subjects.set(subject, counted);
    return counted;
  }
}
