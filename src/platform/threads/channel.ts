/**
 * Hot: one thread's end of a connection to another thread: a ring in each direction, and a bell that wakes the other side.
 * Frames arrive in the order in which they were sent. `send` never fails: when the ring is full, frames wait here, and senders of
 * bulk data are expected to look at `isFull` and stop.
 *
 * The reading side is always in one of three states, and each has something that ends it: it sleeps and the other thread will ring, its
 * next turn is scheduled, or a `Congestion` holds it. `interleavings.slow.test.ts` checks this for every order of the threads' steps.
 */
import { invariant } from '../../base/invariant.ts';
import type { Scheduler } from '../clock.ts';
import { turnBudgetsMs } from '../turn-budgets.ts';
import type { Congestion } from './congestion.ts';
import { createRing, frameBytesMaxOf, RingReader, RingWriter } from './ring.ts';

export interface ChannelSizes {
  /** The capacity of each ring, a power of two. */
  readonly ringBytes: number;
  /** The most bytes that one frame may have. With its header it must fit into half a ring. */
  readonly frameBytesMax: number;
  /** One turn of the event loop reads about this much, so that timers, the disk and other workers are served too. */
  readonly turnBytesMax: number;
  /** After this many bytes the other side is woken at once, so that both threads work at the same time. */
  readonly ringEarlyBytes: number;
  /** The limits of a turn are checked after this many bytes. Each frame counts as at least `frameWeight`. */
  readonly timedBytes: number;
}

const turnMsMax = turnBudgetsMs.channelReads;
const frameWeight = 256;

export interface ChannelMemory {
  readonly outbound: SharedArrayBuffer;
  readonly inbound: SharedArrayBuffer;
  readonly sizes: ChannelSizes;
}

/** Returns the memory as each of the two ends sees it. */
export function createChannelMemory(sizes: ChannelSizes): [ChannelMemory, ChannelMemory] {
  invariant(sizes.frameBytesMax <= frameBytesMaxOf(sizes.ringBytes), 'a frame fits into its ring');
  const [a, b] = [createRing(sizes.ringBytes), createRing(sizes.ringBytes)];
  return [
    { outbound: a, inbound: b, sizes },
    { outbound: b, inbound: a, sizes },
  ];
}

export interface ChannelParts {
  readonly memory: ChannelMemory;
  readonly scheduler: Scheduler;
  /** Makes the other side call `wake`. */
  ring(): void;
  /** No frames are read while one of its channels is full. Only one of two ends may have it, or they could wait for each other. */
  readonly congestion?: Congestion | undefined;
  /** The bytes are valid until it returns. */
  onFrame(type: number, id: number, bytes: Buffer, start: number, end: number): void;
}

interface Frame {
  readonly type: number;
  readonly id: number;
  readonly bytes: Buffer;
}

const noBytes = Buffer.alloc(0);

export class Channel {
  /** Counts the turns in which frames were read. */
  turn = 0;
  readonly sizes: ChannelSizes;
  private readonly parts: ChannelParts;
  private readonly writer: RingWriter;
  private readonly reader: RingReader;
  private unsent: Frame[] = [];
  private waitingForSpace: (() => void)[] = [];
  private unannouncedBytes = 0;
  private willAnnounce = false;
  /** A turn is scheduled, or held by the congestion. */
  private willRead = false;

  constructor(parts: ChannelParts) {
    this.parts = parts;
    this.sizes = parts.memory.sizes;
    this.writer = new RingWriter(parts.memory.outbound);
    this.reader = new RingReader(parts.memory.inbound);
  }

  get isFull(): boolean {
    return this.unsent.length > 0;
  }

  /** Copies the bytes, which must not be more than `frameBytesMax`. */
  send(type: number, id: number, bytes: Buffer = noBytes, start = 0, end = bytes.length): void {
    if (!this.isFull) {
      if (this.write(type, id, bytes, start, end)) return;
      this.parts.congestion?.onFull();
    }
    this.unsent.push({ type, id, bytes: Buffer.from(bytes.subarray(start, end)) });
  }

  /** Sends any number of bytes, in as many frames as they need. */
  sendSplit(type: number, id: number, bytes: Buffer, start: number, end: number): void {
    const { frameBytesMax } = this.sizes;
    for (let at = start; at < end; at += frameBytesMax) {
      this.send(type, id, bytes, at, Math.min(end, at + frameBytesMax));
    }
  }

  /** Calls back once, when the channel is not full any more. Callers are served in order. */
  whenSpace(callback: () => void): void {
    this.waitingForSpace.push(callback);
  }

  /** The other side has rung the bell. */
  wake(): void {
    if (this.unsent.length > 0) this.sendWaiting();
    if (!this.willRead) this.readTurn();
  }

  /** Reads every frame that was sent so far. This orders the frames before something that came by another way. */
  catchUp(): void {
    this.reader.look();
    while (this.readFrame() >= 0);
    if (this.reader.release()) this.parts.ring();
  }

  private write(type: number, id: number, bytes: Buffer, start: number, end: number): boolean {
    const { writer } = this;
    if (!writer.write(type, id, bytes, start, end)) {
      writer.wait();
      if (!writer.write(type, id, bytes, start, end)) return false;
    }
    this.unannouncedBytes += end - start;
    if (this.unannouncedBytes >= this.sizes.ringEarlyBytes) this.announce();
    else if (!this.willAnnounce) {
      this.willAnnounce = true;
      this.parts.scheduler.endOfTurn(this.announceAtEnd);
    }
    return true;
  }

  private readonly announceAtEnd = (): void => {
    this.willAnnounce = false;
    this.announce();
  };

  private announce(): void {
    this.unannouncedBytes = 0;
    if (this.writer.takeSleeper()) this.parts.ring();
  }

  private sendWaiting(): void {
    const stuck = this.unsent.findIndex(
      ({ type, id, bytes }) => !this.write(type, id, bytes, 0, bytes.length),
    );
    this.unsent = stuck < 0 ? [] : this.unsent.slice(stuck);
    if (this.isFull) return;
    // Output that waits goes before new input. If it fills the channel again, `send` reports that first, and the congestion goes on.
    this.serveWaiting();
    this.parts.congestion?.onSpace();
  }

  private serveWaiting(): void {
    const waiting = this.waitingForSpace;
    this.waitingForSpace = [];
    let served = 0;
    while (served < waiting.length && !this.isFull) waiting[served++]!();
    this.waitingForSpace = waiting.slice(served).concat(this.waitingForSpace);
  }

  private readonly readTurn = (): void => {
    const { reader, parts } = this;
    this.willRead = true;
    if (parts.congestion?.isOn) {
      parts.congestion.hold(this.readTurn);
      return;
    }
    this.turn++;
    const hadFrames = reader.look();
    if (hadFrames) {
      this.readFrames();
      if (reader.release()) parts.ring();
    }
    // After work it looks again before it sleeps: a look is cheaper than a bell.
    this.willRead = hadFrames || !reader.sleep();
    if (this.willRead) parts.scheduler.yieldThen(this.readTurn);
  };

  private readFrames(): void {
    const { scheduler, congestion } = this.parts;
    const { timedBytes, turnBytesMax } = this.sizes;
    const untilMs = (scheduler.fineMs?.() ?? 0) + turnMsMax;
    let bytes = 0;
    let untimed = 0;
    for (let count = this.readFrame(); count >= 0; count = this.readFrame()) {
      if (congestion?.isOn) return;
      bytes += count;
      untimed += Math.max(count, frameWeight);
      if (untimed < timedBytes) continue;
      untimed = 0;
      if (bytes >= turnBytesMax || (scheduler.fineMs?.() ?? 0) >= untilMs) return;
    }
  }

  /** Returns its length, or -1 if there was none. */
  private readFrame(): number {
    const { reader } = this;
    if (!reader.next()) return -1;
    const { type, id, bytes, start, end } = reader;
    this.parts.onFrame(type, id, bytes, start, end);
    return end - start;
  }
}
