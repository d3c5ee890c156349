/**
 * Hot: the main thread's side of a stream whose socket is in an I/O worker.
 *
 * Writing. The window acts like a socket's send buffer: bytes that fit into it count as taken, and the rest stays here, in the
 * caller's buffers. So limits and deadlines for slow consumers work as they do without workers.
 *
 * Reading. The worker reads ahead by up to a window. What arrives while the stream is paused waits in the inbox, and so does
 * everything after it, including the end of the stream. A stream whose messages are costly gets a few milliseconds in each turn, so
 * that frames of other streams do not wait behind it.
 */
import { activity } from '../platform/activity.ts';
import type { Scheduler } from '../platform/clock.ts';
import type { Stream, StreamHandler } from '../platform/network.ts';
import type { ReadTarget } from '../platform/read-target.ts';
import { noteWork } from '../platform/stall-watch.ts';
import { guardStream, passFault } from '../platform/stream-fault.ts';
import type { Calls } from '../platform/threads/calls.ts';
import type { Channel } from '../platform/threads/channel.ts';
import { copyShared } from '../platform/threads/ring.ts';
import { turnBudgetsMs } from '../platform/turn-budgets.ts';
import type {
  LayerEvents,
  LayerHost,
  LayerSettings,
  LayerUpdate,
} from '../transport/movable-layer.ts';
import { ReadSize, timedBytesMin } from '../transport/read-turn.ts';
import { decodeError } from './errors.ts';
import {
  type Addresses,
  frames,
  type StreamEvent,
  sendCredit,
  type WorkerFunctions,
} from './protocol.ts';
import type { WorkerSizes } from './sizes.ts';

export interface RemoteStreamParts {
  readonly channel: Channel;
  readonly calls: Calls<WorkerFunctions>;
  readonly area: ReadTarget;
  readonly scheduler: Scheduler;
  readonly sizes: WorkerSizes;
  forget(id: number): void;
}

export const idleHandler: StreamHandler = { onBytes() {}, onDrain() {}, onClose() {} };
/** The time that one stream's input may take in a turn. */
const turnMsMax = turnBudgetsMs.remoteStreamReads;

export class RemoteStream implements Stream, LayerHost {
  readonly id: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  handler: StreamHandler = idleHandler;
  onReleased: (() => void) | undefined = undefined;
  onFault: ((error: unknown) => void) | undefined = undefined;
  pendingBytes = 0;
  private readonly parts: RemoteStreamParts;
  /** `ending`: the worker is told when all pending bytes are sent. */
  private state: 'open' | 'ending' | 'gone' = 'open';
  private halfOpen = false;

  private window: number;
  private unsent: Buffer[] = [];
  private waitsForSpace = false;

  private started = false;
  private paused = true;
  private inbox: (Buffer | StreamEvent)[] = [];
  private willReadInbox = false;
  private uncredited = 0;
  private readonly readSize = new ReadSize();
  private turn = 0;
  private turnMs = 0;
  /** A layer is moving to the worker, so the bytes that still arrive go back there. */
  private returnsInput = false;
  private layerEvents: LayerEvents | undefined = undefined;

  constructor(parts: RemoteStreamParts, id: number, addresses: Addresses) {
    this.parts = parts;
    this.id = id;
    this.window = parts.sizes.outbound.max;
    this.remoteAddress = addresses.remoteAddress;
    this.remotePort = addresses.remotePort;
    this.localAddress = addresses.localAddress;
    this.localPort = addresses.localPort;
  }

  // ---- writing ----

  write(buffer: Buffer, start: number, end: number): boolean {
    if (this.state !== 'open') return true;
    const rest = this.pendingBytes > 0 ? start : this.send(buffer, start, end);
    if (rest === end) return this.pendingBytes === 0;
    this.unsent.push(buffer.subarray(rest, end));
    this.pendingBytes += end - rest;
    return false;
  }

  /** Returns where the unsent bytes begin. */
  private send(buffer: Buffer, start: number, end: number): number {
    const { channel } = this.parts;
    let at = start;
    while (at < end && this.window > 0 && !channel.isFull) {
      const count = Math.min(end - at, channel.sizes.frameBytesMax);
      channel.send(frames.data, this.id, buffer, at, at + count);
      this.window -= count;
      at += count;
    }
    if (at < end && this.window > 0) this.waitForSpace();
    return at;
  }

  private waitForSpace(): void {
    if (this.waitsForSpace) return;
    this.waitsForSpace = true;
    this.parts.channel.whenSpace(() => {
      this.waitsForSpace = false;
      this.sendPending();
    });
  }

  onCredit(bytes: number): void {
    this.window += bytes;
    this.sendPending();
  }

  private sendPending(): void {
    if (this.pendingBytes === 0) return;
    const { unsent } = this;
    while (unsent.length > 0) {
      const first = unsent[0]!;
      const count = this.send(first, 0, first.length);
      this.pendingBytes -= count;
      if (count < first.length) {
        unsent[0] = first.subarray(count);
        return;
      }
      unsent.shift();
    }
    if (this.state === 'ending') this.leave(frames.end);
    else guardStream(this, () => this.handler.onDrain());
  }

  // ---- reading ----

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    if (!this.started && this.state === 'open') this.parts.channel.send(frames.start, this.id);
    this.started = true;
    if (this.inbox.length > 0) this.readInboxSoon();
  }

  onData(bytes: Buffer, start: number, end: number): void {
    if (this.state !== 'open') return;
    const rest = this.inbox.length > 0 ? start : this.deliver(bytes, start, end);
    if (rest === end) return;
    // Small pieces are joined, so that a peer that sends single bytes cannot make the inbox long.
    const { joinedBytes } = this.parts.sizes;
    const last = this.inbox.at(-1);
    const before = last instanceof Buffer && last.length < joinedBytes ? last : undefined;
    if (before !== undefined) this.inbox.pop();
    const kept = Buffer.allocUnsafe((before?.length ?? 0) + end - rest);
    copyShared(kept, before?.copy(kept) ?? 0, bytes, rest, end);
    this.keep(kept);
  }

  onEvent(event: StreamEvent): void {
    if (this.state !== 'open') return;
    if (event.kind === 'fault' || (this.inbox.length === 0 && !this.paused)) this.handle(event);
    else this.keep(event);
  }

  private keep(item: Buffer | StreamEvent): void {
    this.inbox.push(item);
    if (!this.paused) this.readInboxSoon();
  }

  private readInboxSoon(): void {
    if (this.willReadInbox) return;
    this.willReadInbox = true;
    this.parts.scheduler.yieldThen(() => {
      this.willReadInbox = false;
      this.turnMs = 0;
      this.readInbox();
    });
  }

  private readInbox(): void {
    while (!this.paused && this.inbox.length > 0) {
      const item = this.inbox.shift()!;
      if ('kind' in item) this.handle(item);
      else {
        const count = this.deliver(item, 0, item.length);
        if (count === item.length) continue;
        this.inbox.unshift(item.subarray(count));
        if (!this.paused) this.readInboxSoon();
        return;
      }
    }
  }

  /** Returns where the bytes begin that have to wait. */
  private deliver(bytes: Buffer, start: number, end: number): number {
    const { channel, area } = this.parts;
    if (this.turn !== channel.turn) this.turnMs = 0;
    this.turn = channel.turn;
    let at = start;
    while (at < end && !this.paused && this.turnMs < turnMsMax && this.state === 'open') {
      const count = Math.min(end - at, this.readSize.target.length, area.capacity);
      if (this.returnsInput) channel.sendSplit(frames.unread, this.id, bytes, at, at + count);
      else {
        copyShared(area.buffer, area.headroom, bytes, at, at + count);
        this.read(count);
      }
      at += count;
    }
    if (this.state !== 'open') return end;
    this.credit(at - start);
    return at;
  }

  private read(count: number): void {
    const { scheduler } = this.parts;
    const isTimed = count >= timedBytesMin;
    if (isTimed)
      noteWork(() => `handling data from ${this.remoteAddress}, port ${this.remotePort}`);
    const beganMs = isTimed ? (scheduler.fineMs?.() ?? 0) : 0;
    activity.reads++;
    try {
      this.handler.onBytes(count);
    } catch (error) {
      passFault(this, error);
    }
    if (!isTimed) return;
    const tookMs = (scheduler.fineMs?.() ?? 0) - beganMs;
    this.readSize.note(count, tookMs);
    this.turnMs += tookMs;
  }

  private credit(count: number): void {
    this.uncredited += count;
    if (this.uncredited < this.parts.sizes.inbound.creditAfter) return;
    sendCredit(this.parts.channel, this.id, this.uncredited);
    this.uncredited = 0;
  }

  private handle(event: StreamEvent): void {
    guardStream(this, () => {
      if (event.kind === 'fault') throw decodeError(event.error);
      if (event.kind === 'violation') this.layerEvents?.onViolation(event.text);
      else if (event.kind === 'messageTooBig') this.layerEvents?.onMessageTooBig();
      else if (event.kind === 'layerMoved') {
        this.returnsInput = false;
        this.parts.channel.send(frames.startLayer, this.id);
      } else if (!this.returnsInput) {
        // During a move, the worker reports the end again when the layer has read the returned bytes.
        this.handler.onClose(event.error && decodeError(event.error));
        if (!this.halfOpen) this.end();
      }
    });
  }

  /** The worker has secured the socket. Nothing that was read in the clear may count as part of the TLS connection. */
  onSecured(): void {
    this.started = false;
    this.paused = true;
    this.inbox = [];
    this.uncredited = 0;
  }

  moveLayer(settings: LayerSettings, events?: LayerEvents): void {
    this.returnsInput = true;
    this.layerEvents = events;
    this.parts.calls.notify('moveLayer', this.id, settings);
  }

  updateLayer(update: LayerUpdate): void {
    this.parts.calls.notify('updateLayer', this.id, update);
  }

  // ---- the end ----

  allowHalfOpen(): void {
    this.halfOpen = true;
  }

  end(): void {
    if (this.state !== 'open') return;
    this.state = 'ending';
    this.handler = idleHandler;
    this.inbox = [];
    if (this.pendingBytes === 0) this.leave(frames.end);
  }

  /** Also after `end`, when the worker may still be trying to send the rest. */
  destroy(): void {
    this.handler = idleHandler;
    this.inbox = [];
    this.unsent = [];
    this.pendingBytes = 0;
    this.leave(frames.destroy);
  }

  private leave(frame: number): void {
    this.parts.channel.send(frame, this.id);
    if (this.state === 'gone') return;
    this.state = 'gone';
    this.parts.forget(this.id);
    this.parts.scheduler.endOfTurn(() => guardStream(this, () => this.onReleased?.()));
  }
}
