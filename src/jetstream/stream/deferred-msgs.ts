/**
 * Messages that wait: one needs something from disk before it can be checked, or has to wait for offloading, and the others came after it. They
 * continue in order when it is there. Keeps copies. If checking a message throws an error, only that message is lost,
 * and the server continues.
 */

import { Fifo } from '../../base/fifo.ts';
import { overheadBytes } from '../../deliver/brake.ts';
import type { JetStreamEvent } from '../../deliver/message-trace.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import { headsOf } from '../../store/stream-store.ts';
import { matchesSubject } from '../../subject/match.ts';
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

type Pace = Pick<OffloadPace, 'isActive' | 'nowMs' | 'restMs' | 'rest' | 'hasCapacityFor'>;

interface Waiting {
  readonly msg: DeferredMsg;
  /** Then it waits for offloading no longer. */
  readonly dueMs: number;
  isRefused: boolean;
}

/** A request gets its response before its client gives up. Nothing would repeat the other messages. */
const waitMsMax = { request: 2000, other: 30_000 } as const;

export class DeferredMsgs {
  private readonly host: LateHost;
  private readonly pace: Pace;
  private msgs = new Fifo<Waiting>();
  /** Those of `msgs` that have a reply subject, and are not refused. */
  private requests = new Fifo<Waiting>();
  private gate: Promise<void> | undefined;
  bytes = 0;
  /** Resolves when no message waits any more. */
  emptied: Promise<void> = Promise.resolve();

  constructor(host: LateHost, pace: Pace) {
    this.pace = pace;
    this.host = host;
  }

  get length(): number {
    return this.msgs.length;
  }

  /** A message that comes now need not wait. */
  get isIdle(): boolean {
    return this.msgs.length === 0 && this.gate === undefined && !this.pace.isActive;
  }

  /** Nothing is judged until the function returned is called. */
  hold(): () => void {
    let open = (): void => {};
    this.gate = new Promise((resolve) => (open = resolve));
    return () => {
      this.gate = undefined;
      open();
    };
  }

  /** Now, or when what it waits for is there. */
  add(msg: DeferredMsg): void {
    if (this.msgs.length === 0) {
      const cold = this.pause(msg, Number.POSITIVE_INFINITY) ?? this.attempt(msg);
      if (cold === undefined) return;
      this.emptied = this.run(cold);
    }
    const isRequest = msg.reply !== '';
    const dueMs = this.pace.nowMs + waitMsMax[isRequest ? 'request' : 'other'];
    const waiting = { msg, dueMs, isRefused: false };
    this.msgs.push(waiting);
    if (isRequest) this.requests.push(waiting);
    this.bytes += sizeOf(msg);
  }

  /** Processes a message before those that wait. It is dropped if it would have to wait itself. */
  tryAhead(msg: DeferredMsg): void {
    this.attempt(msg)?.catch(() => {});
  }

  hasMatch(filter: string): boolean {
    return [...this.msgs].some(({ msg }) => matchesSubject(filter, msg.subject));
  }

  /** Requests stay, because their publishers cannot know yet that they came before a purge. */
  dropMatches(filter: string): void {
    for (const waiting of this.msgs) {
      const { subject, reply, internal } = waiting.msg;
      if (reply === '' && !internal && matchesSubject(filter, subject)) waiting.isRefused = true;
    }
  }

  /** Processes at once what needs nothing from the disk. Call it while the pace is suspended. */
  hurry(): void {
    this.processAll()?.catch(() => {});
  }

  /** The messages of an inflow have had their pause (paced-inflows.ts). */
  private pause(msg: DeferredMsg, dueMs: number): Promise<void> | undefined {
    const { pace } = this;
    const restMs = pace.isActive && msg.inflow === undefined ? pace.restMs() : 0;
    if (restMs === 0 || pace.nowMs >= dueMs || this.mustMakeWay()) return undefined;
    return pace.rest(restMs);
  }

  /** The messages before an overdue request go on if the budget has room for all. Otherwise they keep waiting, and it is refused. */
  private mustMakeWay(): boolean {
    const { pace, requests } = this;
    while (requests.length > 0 && pace.nowMs >= requests.first!.dueMs) {
      if (pace.hasCapacityFor(this.bytes)) return true;
      const overdue = requests.shift()!;
      overdue.isRefused = true;
      this.host.onOverdue(overdue.msg);
    }
    return false;
  }

  /** What it has to wait for; undefined: it is done with. */
  private attempt(msg: DeferredMsg): Promise<void> | undefined {
    if (this.gate !== undefined) return this.gate;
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
    }
    return undefined;
  }

  private async run(first: Promise<void>): Promise<void> {
    const { msgs } = this;
    let cold: Promise<void> | undefined = first;
    while (cold !== undefined) {
      try {
        await cold;
      } catch (error) {
        const lost = msgs === this.msgs ? this.shift() : undefined;
        if (lost !== undefined) this.host.onLost(lost, error as Error);
      }
      // Those that came after `clear` have a run of their own.
      cold = msgs === this.msgs ? this.processAll() : undefined;
    }
  }

  /** In order; a promise when it came upon another cold read. */
  private processAll(): Promise<void> | undefined {
    while (!this.host.closed && this.msgs.length > 0) {
      const { msg, dueMs, isRefused } = this.msgs.first!;
      const cold = isRefused ? undefined : (this.pause(msg, dueMs) ?? this.attempt(msg));
      if (cold !== undefined) return cold;
      this.shift();
    }
    return undefined;
  }

  private shift(): DeferredMsg | undefined {
    const waiting = this.msgs.shift();
    if (waiting === undefined) return undefined;
    if (waiting === this.requests.first) this.requests.shift();
    this.bytes -= sizeOf(waiting.msg);
    return waiting.msg;
  }

  /** Returns those that will not be judged. */
  clear(): readonly DeferredMsg[] {
    const { msgs } = this;
    this.msgs = new Fifo();
    this.requests = new Fifo();
    this.bytes = 0;
    const all = Array.from({ length: msgs.length }, () => msgs.shift()!);
    return all.flatMap(({ msg, isRefused }) => (isRefused ? [] : [msg]));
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
