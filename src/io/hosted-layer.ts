/** A WebSocket or S2 layer that has moved from the main thread to an I/O worker; see transport/movable-layer.ts. */
import { s2StreamIdentifier } from '../codec/s2-stream.ts';
import type { Scheduler } from '../platform/clock.ts';
import type { Stream } from '../platform/network.ts';
import type { ReadTarget } from '../platform/read-target.ts';
import { workTurns } from '../platform/work-turns.ts';
import type { LayerSettings, LayerUpdate } from '../transport/movable-layer.ts';
import { S2Link } from '../transport/s2-link.ts';
import { closeStatuses } from '../transport/websocket/close-frame.ts';
import { WebSocketStream } from '../transport/websocket/websocket-stream.ts';
import type { StreamEvent } from './protocol.ts';

interface LayerParts {
  readonly area: ReadTarget;
  readonly scheduler: Scheduler;
}

export class HostedLayer {
  readonly stream: S2Link | WebSocketStream;
  private readonly below: Stream;
  private readonly area: ReadTarget;
  private inflatedMax = 0;
  private closing = { status: closeStatuses.goingAway as number, reason: '' };
  /** The input that the layer gets at `start`, in this order. */
  private readonly returned: Buffer[] = [];
  private readonly late: Buffer[] = [];
  private closedWith: { error: Error | undefined } | undefined;

  /** `below` is paused. */
  constructor(
    below: Stream,
    settings: LayerSettings,
    { area, scheduler }: LayerParts,
    report: (event: StreamEvent) => void,
    closedWith: { error: Error | undefined } | undefined,
  ) {
    this.below = below;
    this.area = area;
    this.closedWith = closedWith;
    if (settings.kind === 's2') {
      this.stream = new S2Link(below, area, workTurns(scheduler).of(Symbol('link')), settings.mode);
      // A new decoder expects the identifier of a stream first.
      this.returned.push(Buffer.from(s2StreamIdentifier));
    } else {
      this.inflatedMax = settings.inflatedMax;
      const limit = (): number => this.inflatedMax;
      this.stream = new WebSocketStream(below, area, scheduler, settings.settings, {
        get inflatedMax() {
          return limit();
        },
        closing: () => this.closing,
        onViolation: (text) => report({ kind: 'violation', text }),
        onMessageTooBig: () => report({ kind: 'messageTooBig' }),
      });
      this.stream.allowHalfOpen();
    }
    this.deferInput();
  }

  /** A paused socket can still fail, or hand over the rest of a read. That belongs after the returned bytes. */
  private deferInput(): void {
    const { buffer, headroom } = this.area;
    this.below.handler = {
      onBytes: (count) => this.late.push(Buffer.from(buffer.subarray(headroom, headroom + count))),
      onDrain: () => this.stream.onDrain(),
      onClose: (error) => (this.closedWith = { error }),
    };
  }

  unread(bytes: Buffer): void {
    this.returned.push(Buffer.from(bytes));
  }

  start(): void {
    const { stream, area, closedWith } = this;
    this.below.handler = stream;
    stream.resume();
    for (const bytes of [...this.returned.splice(0), ...this.late.splice(0)]) {
      stream.onBytes(bytes.copy(area.buffer, area.headroom));
    }
    if (closedWith !== undefined) stream.onClose(closedWith.error);
  }

  update({ mode, inflatedMax, closing }: LayerUpdate): void {
    if (mode !== undefined && this.stream instanceof S2Link) this.stream.mode = mode;
    this.inflatedMax = inflatedMax ?? this.inflatedMax;
    this.closing = closing ?? this.closing;
  }
}
