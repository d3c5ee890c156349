/**
 * The messages of mirrors and sources that wait for offloading or for compaction. They have a queue and a pace of their own, because their order among
 * the messages of clients does not matter, and their flow control lets megabytes wait. They can wait for any time.
 */
import { Fifo } from '../../base/fifo.ts';
import { storeSizes } from '../../store/sizes.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { DeferredMsg } from './deferred-msgs.ts';
import { OffloadPace, type PacedStream } from './offload-pace.ts';

interface StreamView extends PacedStream {
  readonly store: Pick<StreamStore, 'isOutpaced' | 'stagedBytes' | 'confirmed'>;
}

/** Messages that wait for compaction look at the store this often. */
const outpacedRestMs = 5;

export class PacedInflows {
  private readonly stream: StreamView;
  private readonly pace: OffloadPace;
  private readonly passOn: (msg: DeferredMsg) => void;
  private msgs = new Fifo<DeferredMsg>();
  /** At most so much of what was passed on is still staged. */
  private passedBytes = 0;

  constructor(stream: StreamView, passOn: (msg: DeferredMsg) => void) {
    this.stream = stream;
    this.pace = new OffloadPace(stream);
    this.passOn = passOn;
  }

  /** Hot. */
  add(msg: DeferredMsg): void {
    if (this.msgs.length === 0 && this.restMs() === 0 && !this.isPortionFull()) {
      this.take(msg);
      return;
    }
    this.msgs.push(msg);
    if (this.msgs.length === 1) void this.run(this.msgs);
  }

  private restMs(): number {
    if (this.stream.store.isOutpaced === true) return outpacedRestMs;
    return this.pace.isActive ? this.pace.restMs() : 0;
  }

  /** Only a commit shows that compaction is behind, so a burst goes into the store in portions. */
  private isPortionFull(): boolean {
    const portionBytes = storeSizes.deadBytesBehind / 4;
    if (this.passedBytes < portionBytes) return false;
    this.passedBytes = Math.min(this.passedBytes, this.stream.store.stagedBytes);
    return this.passedBytes >= portionBytes;
  }

  private async endPortion(): Promise<void> {
    this.passedBytes = 0;
    // After a failure, the inflows end and begin again.
    await this.stream.store.confirmed().catch(() => {});
  }

  private take(msg: DeferredMsg): void {
    const { offload } = this.stream;
    const bytes = msg.subject.length + (msg.header?.length ?? 0) + msg.payload.length;
    if (offload !== undefined) this.pace.onTaken(bytes, offload);
    this.passedBytes += bytes;
    this.passOn(msg);
  }

  private async run(msgs: Fifo<DeferredMsg>): Promise<void> {
    while (msgs === this.msgs && msgs.length > 0) {
      const msg = msgs.first!;
      const restMs = msg.inflow?.open ? this.restMs() : 0;
      if (restMs > 0) await this.pace.rest(restMs);
      else if (this.isPortionFull()) await this.endPortion();
      else {
        if (msg.inflow?.open) this.take(msg);
        msgs.shift();
      }
    }
  }

  /** Call it when the inflows end. Their successors ask for these messages again. */
  clear(): void {
    this.msgs = new Fifo();
  }
}
