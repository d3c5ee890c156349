/**
 * The messages of mirrors and sources that wait for offloading. They have a queue and a pace of their own, because their order among
 * the messages of clients does not matter, and their flow control lets megabytes wait. They can wait for any time.
 */
import { Fifo } from '../../base/fifo.ts';
import type { DeferredMsg } from './deferred-msgs.ts';
import { OffloadPace, type PacedStream } from './offload-pace.ts';

export class PacedInflows {
  private readonly stream: PacedStream;
  private readonly pace: OffloadPace;
  private readonly passOn: (msg: DeferredMsg) => void;
  private msgs = new Fifo<DeferredMsg>();

  constructor(stream: PacedStream, passOn: (msg: DeferredMsg) => void) {
    this.stream = stream;
    this.pace = new OffloadPace(stream);
    this.passOn = passOn;
  }

  /** Hot. */
  add(msg: DeferredMsg): void {
    if (this.msgs.length === 0 && this.restMs() === 0) {
      this.take(msg);
      return;
    }
    this.msgs.push(msg);
    if (this.msgs.length === 1) void this.run(this.msgs);
  }

  private restMs(): number {
    return this.pace.isActive ? this.pace.restMs() : 0;
  }

  private take(msg: DeferredMsg): void {
    const { offload } = this.stream;
    const bytes = msg.subject.length + (msg.header?.length ?? 0) + msg.payload.length;
    if (offload !== undefined) this.pace.onTaken(bytes, offload);
    this.passOn(msg);
  }

  private async run(msgs: Fifo<DeferredMsg>): Promise<void> {
    while (msgs === this.msgs && msgs.length > 0) {
      const msg = msgs.first!;
      const restMs = msg.inflow?.open ? this.restMs() : 0;
      if (restMs > 0) await this.pace.rest(restMs);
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
