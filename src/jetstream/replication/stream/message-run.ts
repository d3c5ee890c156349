/** One answer to `$JSC.SYNC`: a range of messages as the store has them now, with gaps for what is gone. */

import { countOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Clock, Scheduler, Timers } from '../../../platform/clock.ts';
import { Waits } from '../../../platform/waits.ts';
import { replication, workTurns } from '../../../platform/work-turns.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything, type StreamStore } from '../../../store/stream-store.ts';
import { PackWriter, unpack } from './op-pack.ts';
import { SendWindow } from './send-window.ts';
import { encodeGap, encodeSkip } from './stream-op.ts';
import { type SyncRequest, syncSilenceMs } from './sync-request.ts';

export interface MessageRunParts {
  readonly store: Pick<StreamStore, 'readNext' | 'warmNext'>;
  readonly system: InternalClient;
  readonly time: { readonly clock: Clock; readonly timers: Timers; readonly scheduler: Scheduler };
  /** The inbox for confirmations. Each names the bytes that it confirms, and when they were sent. */
  readonly inbox: string;
  readonly windowBytesMax: () => number;
}

/** This many bytes are sent at once, and confirmed together. */
const pieceBytesMax = 256 << 10;
const piecesPerWindowMin = 4;

export class MessageRun {
  private readonly parts: MessageRunParts;
  private readonly request: SyncRequest;
  private readonly to: string;
  private readonly window: SendWindow;
  private readonly wakeup: Waits;
  private readonly msg = new StoredMsg();
  private readonly piece = new PackWriter();
  private next: number;
  private isOver = false;

  constructor(parts: MessageRunParts, request: SyncRequest, to: string) {
    this.parts = parts;
    this.request = request;
    this.to = to;
    this.window = new SendWindow(parts.windowBytesMax);
    this.wakeup = new Waits(parts.time.timers);
    this.next = Math.max(request.first_seq, 1);
  }

  /** Sequences that are still to be sent. */
  get lag(): number {
    return this.request.last_seq - this.next + 1;
  }

  end(): void {
    this.isOver = true;
    this.wakeup.wake();
  }

  /** Resolves with whether everything was sent. Rejects with the error of the disk. */
  async sendAll(): Promise<boolean> {
    const { system, inbox, time } = this.parts;
    const sub = system.subscribe(`${inbox}.*.*`, (subject, _reply, _header, complaint) => {
      const [bytes, sentMs] = subject.slice(inbox.length + 1).split('.');
      const tookMs = time.clock.monotonicMs() - countOf(Number(sentMs));
      this.window.onConfirmed(countOf(Number(bytes)), tookMs);
      if (complaint.length > 0) this.end();
      else this.wakeup.wake();
    });
    try {
      while (this.lag > 0 && !this.isOver) await this.step();
      return this.lag <= 0;
    } finally {
      system.unsubscribe(sub);
    }
  }

  private async step(): Promise<void> {
    const { store, time } = this.parts;
    if (this.window.isFull) {
      if (!(await this.wakeup.untilWoken(syncSilenceMs))) this.end();
      return;
    }
    const isCold = this.read();
    if (this.piece.bytes > 0) this.send(this.piece.take());
    if (isCold) await store.warmNext(this.next, everything);
    else await workTurns(time.scheduler).nextOf(replication);
  }

  /** Fills the next piece. True: it ends before a message that has to be loaded. */
  private read(): boolean {
    const { msg, piece } = this;
    const last = this.request.last_seq;
    const { bytes, unconfirmedBytes } = this.window;
    const capacity = Math.min(pieceBytesMax, bytes / piecesPerWindowMin, bytes - unconfirmedBytes);
    while (this.next <= last && piece.bytes < capacity) {
      const read = this.parts.store.readNext(this.next, everything, msg);
      if (read === 'damaged') this.end();
      if (read === 'damaged' || read === 'cold') return read === 'cold';
      const sequence = read === 'ok' ? Math.min(msg.sequence, last + 1) : last + 1;
      if (sequence > this.next) piece.add(gapOf(this.next, sequence - 1));
      if (sequence <= last) piece.addMessage(msg);
      this.next = Math.min(sequence, last) + 1;
    }
    return false;
  }

  private send(pack: Buffer): void {
    const { system, inbox, time } = this.parts;
    const messages = this.request.packs ? [pack] : [];
    if (!this.request.packs) unpack(pack, (op) => messages.push(op) > 0);
    const reply = `${inbox}.${pack.length}.${Math.floor(time.clock.monotonicMs())}`;
    this.window.unconfirmedBytes += pack.length;
    messages.forEach((message, i) => {
      system.publish(this.to, message, i === messages.length - 1 ? { reply } : undefined);
    });
  }
}

const gapOf = (first: number, last: number): Buffer =>
  first === last ? encodeSkip(last) : encodeGap(first, last);
