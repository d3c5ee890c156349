/**
 * The requests that wait for messages, in the order in which they are served: first in, first out, one
 * message each in turn; with priorities, those of a lower number before all others.
 */

import type { LeaderContext } from './leader-context.ts';

export interface WaitingRequest {
  readonly reply: string;
  /** Messages still to come. */
  left: number;
  /** Messages delivered. */
  delivered: number;
  /** Bytes still to come; 0: any number, or none any more. */
  bytesLeft: number;
  readonly receivedMs: number;
  /** 0: never. */
  readonly expiresMs: number;
  readonly noWait: boolean;
  /** 0: no heartbeats. */
  readonly heartbeatMs: number;
  /** 0: no heartbeats. */
  nextHeartbeatMs: number;
  readonly group: string;
  readonly minPending: number;
  readonly minAckPending: number;
  pinId: string;
  /** Lower ones come first. */
  readonly priority: number;
  /** Its receiver has much unsent: others come first until then. */
  backPressureUntilMs: number;
  /** Whether the stream's replica here is known to have all that was acknowledged before this request. */
  replica: 'unchecked' | 'checking' | 'current' | 'unknown';
  next: WaitingRequest | null;
}

export class WaitQueue {
  readonly max: number;
  size = 0;
  head: WaitingRequest | null = null;
  private tail: WaitingRequest | null = null;
  /** Requests among them that do not wait. */
  impatient = 0;
  private readonly leader: Pick<LeaderContext, 'log'>;

  constructor(max: number, leader: Pick<LeaderContext, 'log'>) {
    this.leader = leader;
    this.max = max;
  }

  /** At the end. */
  add(request: WaitingRequest): void {
    request.next = null;
    if (this.tail === null) this.head = request;
    else this.tail.next = request;
    this.tail = request;
    this.count(request, 1);
  }

  /** Behind those of its priority and of lower numbers. */
  addByPriority(request: WaitingRequest): void {
    let before: WaitingRequest | null = null;
    let next = this.head;
    while (next !== null && next.priority <= request.priority) {
      before = next;
      next = next.next;
    }
    request.next = next;
    if (before === null) this.head = request;
    else before.next = request;
    if (next === null) this.tail = request;
    this.count(request, 1);
  }

  /** `before` is the one in front of it; null: it is the head. */
  remove(before: WaitingRequest | null, request: WaitingRequest): void {
    if (before === null) this.head = request.next;
    else before.next = request.next;
    if (this.tail === request) this.tail = before;
    request.next = null;
    this.count(request, -1);
  }

  removeReceivedAfter(ms: number): void {
    let before: WaitingRequest | null = null;
    for (let request = this.head; request !== null;) {
      const { next } = request;
      if (request.receivedMs > ms) this.remove(before, request);
      else before = request;
      request = next;
    }
  }

  /** The head goes to the end. */
  cycle(): void {
    const { head } = this;
    if (head === null || head.next === null) return;
    this.head = head.next;
    head.next = null;
    this.tail!.next = head;
    this.tail = head;
  }

  *replies(): IterableIterator<string> {
    for (let request = this.head; request !== null; request = request.next) yield request.reply;
  }

  clear(): void {
    while (this.head !== null) this.remove(null, this.head);
  }

  private count(request: WaitingRequest, by: 1 | -1): void {
    this.leader.log.onWaiting?.(request.reply, by);
    this.size += by;
    if (request.noWait) this.impatient += by;
  }
}
