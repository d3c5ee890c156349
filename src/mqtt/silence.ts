import type { Timer } from '../platform/clock.ts';
import type { MqttHost } from './mqtt-host.ts';

/** Watches for a client that says nothing: one timer, which is not set anew for each read. */
export class Silence {
  private readonly host: MqttHost;
  private timer: Timer | undefined;
  private heardMs = 0;

  constructor(host: MqttHost) {
    this.host = host;
  }

  /** Calls `onSilent` whenever `onHeard` was not called for `limitMs`. */
  watch(limitMs: number, onSilent: () => void): void {
    const { timers, clock } = this.host;
    const look = (): void => {
      const leftMs = this.heardMs + limitMs - clock.monotonicMs();
      this.timer = timers.after(leftMs > 0 ? Math.ceil(leftMs) : limitMs, look);
      if (leftMs <= 0) onSilent();
    };
    this.stop();
    this.onHeard();
    this.timer = timers.after(limitMs, look);
  }

  onHeard(): void {
    this.heardMs = this.host.clock.monotonicMs();
  }

  stop(): void {
    this.timer?.clear();
  }
}
