/**
 * Priority policy `pinned_client`: one client of the group gets everything, known by an id that the server
 * gave it with its first message (`Nats-Pin-Id`) and that it says in each request. It loses the pin when it
 * stays away for the priority timeout, or by order of an administrator. ADR-42.
 */

import { type Json, textOf } from '../../../base/foreign-json.ts';
import type { Jump, Timer } from '../../../platform/clock.ts';
import { afterDuration } from '../../../platform/timer-kinds.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { LeaderContext } from './leader-context.ts';
import type { PullBody, Status } from './pull-request.ts';
import type { WaitingRequest } from './wait-queue.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'account' | 'settings' | 'events'>;
type LeaderView = Pick<LeaderContext, 'signal'>;

/** May the request have the next message? `new`: it was pinned just now. */
export type PinVerdict = 'yes' | 'new' | 'other' | 'wrong';

export class PinnedClient {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private readonly isWaiting: (id: string) => boolean;
  /** '' while nobody is pinned. */
  id = '';
  /** Nanoseconds since 1970; 0 while nobody is pinned. */
  sinceNs = 0n;
  private group = '';
  private timer: Timer | null = null;

  constructor(consumer: ConsumerView, leader: LeaderView, isWaiting: (id: string) => boolean) {
    this.isWaiting = isWaiting;
    this.consumer = consumer;
    this.leader = leader;
  }

  /** While somebody is pinned: refuses a request that names another pin; the pinned one's begins its timeout anew. */
  refusal(body: PullBody): Status | undefined {
    if (!body.formal || body.group === '') return undefined;
    if (body.id === this.id) this.armTimer(body.group);
    else if (body.id !== '') return { code: 423, text: 'Nats-Pin-Id mismatch' };
    return undefined;
  }

  verdict(request: WaitingRequest): PinVerdict {
    if (this.id === '') {
      if (request.pinId !== '') return 'wrong';
      if (request.group === '') return 'yes';
      this.pin(request);
      return 'new';
    }
    if (request.pinId === this.id) return 'yes';
    return request.pinId === '' ? 'other' : 'wrong';
  }

  private pin(request: WaitingRequest): void {
    const { account, events } = this.consumer;
    this.id = account.ids.next();
    this.sinceNs = account.host.clock.nowNs();
    request.pinId = this.id;
    this.armTimer(request.group);
    events.pinned(request.group, this.id);
  }

  /** For the next leader. Undefined while nobody is pinned. */
  note(): Json | undefined {
    const { id, group, sinceNs } = this;
    return id === '' ? undefined : { id, group, since: String(sinceNs) };
  }

  /** The timeout begins anew. */
  resume({ id, group, since }: Json): void {
    if (!/^\w+$/.test(textOf(id)) || !/^\d{1,19}$/.test(textOf(since))) return;
    this.id = textOf(id);
    this.sinceNs = BigInt(textOf(since));
    this.armTimer(textOf(group));
  }

  private armTimer(group: string): void {
    this.group = group;
    this.timer?.clear();
    // During a test's jump, a client that waits would have renewed its pin, and so would one that is reconnecting.
    const skippedMs = ({ ms, lastFaultMs }: Jump): number =>
      this.isWaiting(this.id) || Number(this.sinceNs) / 1e6 <= lastFaultMs ? 0 : ms;
    this.timer = afterDuration(
      this.consumer.host,
      this.consumer.settings.pinnedMs,
      () => {
        this.timer = null;
        if (this.id !== '') this.unpin(group, 'timeout');
      },
      skippedMs,
    );
  }

  /** The next request is pinned instead. */
  unpin(group: string, reason: 'admin' | 'timeout'): void {
    this.release();
    this.consumer.events.unpinned(group, reason);
    this.leader.signal();
  }

  /** Without telling anybody. */
  release(): void {
    this.id = '';
    this.sinceNs = 0n;
    this.close();
  }

  close(): void {
    this.timer?.clear();
    this.timer = null;
  }
}
