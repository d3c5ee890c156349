/**
 * Replicas find damage when they read their messages to compare them (replication/check/). This reads the streams that have no
 * replicas in the same way and at the same pace: soon after a start, and then once a day. The store reports what it finds.
 */
import type { Timer } from '../../platform/clock.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { Stream } from '../local/stream.ts';
import { CheckPace } from '../replication/check/check-pace.ts';
import { readRange } from '../replication/check/message-digest.ts';
import { passEveryMs } from '../replication/check/stream-plan.ts';

const firstPassAfterMs = 15_000;

export class DamageScan {
  private readonly js: JetStream;
  private readonly pace: CheckPace;
  private timer: Timer | undefined;

  constructor(js: JetStream) {
    this.js = js;
    this.pace = new CheckPace(js.host.timers);
    this.schedule(firstPassAfterMs);
  }

  stop(): void {
    this.timer?.clear();
    this.pace.close();
  }

  private schedule(ms: number): void {
    if (!this.js.closing) this.timer = this.js.host.timers.after(ms, () => void this.pass());
  }

  private async pass(): Promise<void> {
    const { clock } = this.js.host;
    const dueMs = clock.monotonicMs() + passEveryMs;
    const streams = [...this.js.accounts.values()].flatMap((one) => [...one.streams.values()]);
    for (const stream of streams) {
      const { msgs, lastSequence } = stream.store.state();
      if (stream.config.storage !== 'file' || msgs === 0) continue;
      for (let next = 1; next <= lastSequence && !stream.closed && stream.replica === undefined;)
        next = await this.readInTurn(stream, next, lastSequence);
    }
    this.schedule(Math.max(firstPassAfterMs, dueMs - clock.monotonicMs()));
  }

  /** Resolves with the sequence at which to go on. */
  private readInTurn(stream: Stream, first: number, last: number): Promise<number> {
    return new Promise((resolve) =>
      this.pace.ask('pass', async () => {
        const reading = stream.closed ? undefined : await readRange(stream.store, first, last);
        this.pace.spend(0, reading?.messages ?? 0, reading?.bytes ?? 0);
        if (reading === undefined && !stream.closed)
          stream.host.logger.error(
            `JetStream stream ${stream.label} cannot be read from sequence ${first} on: check the disk`,
          );
        resolve((reading?.last ?? last) + 1);
      }),
    );
  }
}
