/**
 * What one consumer delivers, on its way into the stream. Messages may have to wait (deferred-msgs.ts). If one is refused,
 * or the consumer is given up, those behind it are discarded and requested again.
 */
import type { Inflow, InternalMsg } from '../stream/internal-msg.ts';
import type { StreamContext } from '../stream/stream-context.ts';

type StreamView = Pick<StreamContext, 'store' | 'publishInternal'>;

/** A message as the stream is to store it. */
export type SourcedMsg = InternalMsg & { readonly inflow: SourceInflow; readonly origin: number };

interface InflowEvents {
  /** `origin`: its sequence in the stream that it comes from; `sequence`: in this one, 0 when there was no need for it. */
  onTaken(origin: number, sequence: number, originTime: string): void;
  onRefused(error: Error): void;
}

export class SourceInflow implements Inflow {
  open = true;
  private readonly stream: StreamView;
  private readonly events: InflowEvents;
  private handed = 0;
  private validated = 0;
  /** Who wants to know when the first `after` messages are durable. */
  private readonly waiting: { readonly after: number; readonly then: () => void }[] = [];

  constructor(stream: StreamView, events: InflowEvents) {
    this.stream = stream;
    this.events = events;
  }

  /** Messages that were handed over, and not taken. */
  get untaken(): number {
    return this.handed - this.validated;
  }

  close(): void {
    this.open = false;
    this.waiting.length = 0;
  }

  hand(msg: SourcedMsg): void {
    this.handed++;
    this.stream.publishInternal(msg);
  }

  onTaken({ origin, originTime }: InternalMsg, sequence: number): void {
    this.validated++;
    this.events.onTaken(origin!, sequence, originTime!);
    while (this.waiting[0] !== undefined && this.waiting[0].after <= this.validated) {
      this.confirm(this.waiting.shift()!.then);
    }
  }

  onRefused(_msg: InternalMsg, error: Error): void {
    this.events.onRefused(error);
  }

  /** Runs `then` once all that was handed over so far is durable; never when some of it will not be. */
  whenDurable(then: () => void): void {
    if (this.validated === this.handed) this.confirm(then);
    else this.waiting.push({ after: this.handed, then });
  }

  private confirm(then: () => void): void {
    this.stream.store.confirmed().then(
      () => {
        if (this.open) then();
      },
      () => {
        // The stream hears of the failure and begins again.
      },
    );
  }
}
