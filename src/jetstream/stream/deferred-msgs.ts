/**
 * Messages that wait: one needs something from disk before it can be checked, or has to wait for offloading, and the others came after it. They
 * continue in order when it is there. Keeps copies. If checking a message throws an error, only that message is lost,
 * and the server continues.
 *
 * A _request_ is a message whose publisher gets a response. It waits for offloading only briefly, and is then refused. Nothing would
 * repeat the other messages, so they wait until the store has room, while their publishers are paused (back-pressure.ts).
 */

import { Fifo } from '../../base/fifo.ts';
import { overheadBytes } from '../../deliver/brake.ts';
import type { JetStreamEvent } from '../../deliver/message-trace.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import { headsOf } from '../../store/stream-store.ts';
import type { InternalMsg } from './internal-msg.ts';
import type { OffloadPace } from './offload-pace.ts';
import { ColdRead } from './publish-checks.ts';

export interface DeferredMsg extends InternalMsg {
  readonly reply: string;
  /** Of the server's own. */
  readonly internal: boolean;
  /** Of a message that is traced: what became of it. */
  readonly traced?: JetStreamEvent | undefined;
}

export interface LateHost {
  readonly store: StreamStore;
  readonly closed: boolean;
  /** Throws ColdRead. */
  process(msg: DeferredMsg): void;
  /** What it needed cannot be read. */
  onLost(msg: DeferredMsg, error: Error): void;
  /** A request has waited too long for offloading. */
  onOverdue(msg: DeferredMsg): void;
  /** It could not be judged, which is nobody's fault but ours. */
  onBroken(msg: DeferredMsg, error: Error): void;
}

type Pace = Pick<
  OffloadPace,
  'isActive' | 'nowMs' | 'restMs' | 'rest' | 'hasCapacityFor' | 'whenRoom' | 'usesRoom'
>;

interface QueueRules {
  /** False: the stream sends no responses. */
  isAcknowledged(): boolean;
  /** Half of the memory for waiting messages is taken, as by publishers that nobody can pause. */
  isHalfFull(): boolean;
}

interface Waiting {
  readonly msg: DeferredMsg;
  readonly isRequest: boolean;
  /** Its place in the order of arrival. */
  readonly number: number;
  /** Then it waits for the budget no longer. */
  readonly dueMs: number;
}

/** The Java client gives up after two seconds, and a request may have waited in a paused connection before (deliver/brake.ts). */
const waitMsMax = { request: 1400, other: 30_000 } as const;

export class DeferredMsgs {
  private readonly host: LateHost;
  private readonly pace: Pace;
  private readonly rules: QueueRules;
  /** Requests have a queue of their own, so that a refused one frees its memory while earlier messages still wait. */
  private readonly requests = new Fifo<Waiting>();
  private readonly others = new Fifo<Waiting>();
  private arrived = 0;
  /** Only the latest run goes on. */
  private runs = 0;
  private gate: Promise<void> | undefined;
  length = 0;
  bytes = 0;
  /** Resolves when no message waits any more. */
  emptied: Promise<void> = Promise.resolve();

  constructor(host: LateHost, pace: Pace, rules: QueueRules) {
    this.pace = pace;
    this.host = host;
    this.rules = rules;
  }

  /** A message that comes now need not wait. */
  get isIdle(): boolean {
    return this.length === 0 && this.gate === undefined && !this.pace.isActive;
  }

  /** Nothing is judged until the function returned is called. */
  deferAll(): () => void {
    let open = (): void => {};
    this.gate = new Promise((resolve) => (open = resolve));
    return () => {
      this.gate = undefined;
      open();
    };
  }

  /** Now, or when what it waits for is there. */
  add(msg: DeferredMsg): void {
    const isRequest = msg.reply !== '' && this.rules.isAcknowledged();
    if (this.length === 0) {
      const cold = this.step(msg, isRequest, Number.POSITIVE_INFINITY);
      if (cold === undefined) return;
      this.emptied = this.run(cold);
    }
    const dueMs = this.pace.nowMs + waitMsMax[isRequest ? 'request' : 'other'];
    this.queueOf(isRequest).push({ msg, isRequest, number: this.arrived++, dueMs });
    this.length++;
    this.bytes += sizeOf(msg);
  }

  /** Processes a message before those that wait. It is dropped if it would have to wait itself. */
  tryAhead(msg: DeferredMsg): void {
    this.attempt(msg, false)?.catch(() => {});
  }

  /** The waiting messages that are no requests, in their order. */
  unanswered(): DeferredMsg[] {
    return Array.from(this.others, ({ msg }) => msg);
  }

  /** Removes some of `unanswered`. */
  drop(msgs: ReadonlySet<DeferredMsg>): void {
    for (let left = this.others.length; left > 0; left--) {
      const waiting = this.others.first!;
      if (msgs.has(waiting.msg)) this.shift(waiting);
      else this.others.push(this.others.shift()!);
    }
  }

  /** Processes at once what needs nothing from the disk. Call it while the pace is suspended. */
  hurry(): void {
    this.processAll()?.catch(() => {});
  }

  private queueOf(isRequest: boolean): Fifo<Waiting> {
    return isRequest ? this.requests : this.others;
  }

  private get first(): Waiting | undefined {
    const request = this.requests.first;
    const other = this.others.first;
    return request && other
      ? request.number < other.number
        ? request
        : other
      : (request ?? other);
  }

  /** Returns what the first message has to wait for. Those of an inflow have had their pause (paced-inflows.ts). */
  private step(msg: DeferredMsg, isRequest: boolean, dueMs: number): Promise<void> | undefined {
    const isPaced = this.pace.isActive && msg.inflow === undefined;
    return (isPaced ? this.pause(isRequest, dueMs) : undefined) ?? this.attempt(msg, isRequest);
  }

  private pause(isRequest: boolean, dueMs: number): Promise<void> | undefined {
    const { pace } = this;
    const restMs = pace.restMs();
    const isDue = restMs === 0 || pace.nowMs >= dueMs;
    if (isRequest) return isDue ? undefined : pace.rest(restMs);
    if (this.mustMakeWay()) return undefined;
    return isDue || this.rules.isHalfFull() ? pace.whenRoom() : pace.rest(restMs);
  }

  /** The messages before an overdue request go on if the budget has room for all. Otherwise they keep waiting, and it is refused. */
  private mustMakeWay(): boolean {
    const { pace, requests } = this;
    while (requests.length > 0 && pace.nowMs >= requests.first!.dueMs) {
      if (pace.hasCapacityFor(this.bytes)) return true;
      this.host.onOverdue(this.shift(requests.first!));
    }
    return false;
  }

  /** What it has to wait for; undefined: it is done with. */
  private attempt(msg: DeferredMsg, isRequest: boolean): Promise<void> | undefined {
    if (this.gate !== undefined) return this.gate;
    this.pace.usesRoom = !isRequest && msg.inflow === undefined;
    try {
      this.host.process(msg);
    } catch (error) {
      const { store } = this.host;
      if (!(error instanceof ColdRead)) {
        this.host.onBroken(msg, error as Error);
        return undefined;
      }
      const { sequence, filter } = error;
      if (filter !== '') return findLast(store, filter);
      return sequence === 0 ? store.settled() : store.warm(sequence);
    } finally {
      this.pace.usesRoom = false;
    }
    return undefined;
  }

  /** A purge or `clear` may empty the queue meanwhile. The messages that come after that have a run of their own. */
  private async run(first: Promise<void>): Promise<void> {
    const run = ++this.runs;
    let cold: Promise<void> | undefined = first;
    let number = this.arrived;
    while (cold !== undefined) {
      try {
        await cold;
      } catch (error) {
        const lost = this.first;
        if (run === this.runs && lost?.number === number)
          this.host.onLost(this.shift(lost), error as Error);
      }
      cold = run === this.runs ? this.processAll() : undefined;
      number = this.first?.number ?? number;
    }
  }

  /** In order; a promise when it came upon another cold read. */
  private processAll(): Promise<void> | undefined {
    while (!this.host.closed && this.length > 0) {
      const waiting = this.first!;
      const cold = this.step(waiting.msg, waiting.isRequest, waiting.dueMs);
      if (cold !== undefined) return cold;
      if (waiting === this.first) this.shift(waiting);
    }
    return undefined;
  }

  /** It is the first of its queue. */
  private shift({ msg, isRequest }: Waiting): DeferredMsg {
    this.queueOf(isRequest).shift();
    this.length--;
    this.bytes -= sizeOf(msg);
    return msg;
  }

  /** Returns those that will not be judged. */
  clear(): readonly DeferredMsg[] {
    return Array.from({ length: this.length }, () => this.shift(this.first!));
  }
}

function sizeOf({ subject, reply, header, payload }: DeferredMsg): number {
  return overheadBytes + subject.length + reply.length + (header?.length ?? 0) + payload.length;
}

/** It waits for a long change only if that may remove the last match. */
async function findLast(store: StreamStore, filter: string): Promise<void> {
  await store.confirmed();
  await headsOf(store).warmLast(filter);
  if (store.isLagging && store.stagedMatch(filter) === undefined) await store.settled();
}
