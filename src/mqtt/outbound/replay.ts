/**
 * Sends the retained messages for new subscriptions, and then lets through what has arrived for them meanwhile. It
 * goes at the pace of the client, one SUBSCRIBE after the other.
 */

import { pause } from '../mqtt-host.ts';
import type { Retained } from '../stored/retained.ts';
import { Span } from '../wire/span.ts';
import type { Receiver } from './receiver.ts';
import type { Tap } from './taps.ts';

const lookAgainMs = 5;

export class Replay {
  private readonly receiver: Receiver;
  private readonly retained: Retained;
  private readonly due = new Set<Tap>();
  private isRunning = false;

  constructor(receiver: Receiver, retained: Retained) {
    this.receiver = receiver;
    this.retained = retained;
  }

  /** Resolves when all is sent, or the client has to read and acknowledge first. */
  send(taps: readonly Tap[]): Promise<void> {
    for (const tap of taps) this.due.add(tap);
    if (this.isRunning) return Promise.resolve();
    return new Promise((resolve) => {
      this.run(resolve).then(resolve, (error: unknown) =>
        this.receiver.window.parts.channel.fail(error),
      );
    });
  }

  private async run(onWaiting: () => void): Promise<void> {
    this.isRunning = true;
    for (const tap of this.due) {
      this.due.delete(tap);
      await this.sendTo(tap, onWaiting);
      if (this.receiver.window.parts.channel.connection.closed) return;
      this.receiver.window.open(tap);
    }
    this.isRunning = false;
  }

  private async sendTo(tap: Tap, onWaiting: () => void): Promise<void> {
    const { window } = this.receiver;
    const { connection, host } = window.parts.channel;
    const wants = (subject: string): boolean => tap.wants(Span.of(subject));
    for await (const { message } of this.retained.matching(tap.part.subject, wants)) {
      while (window.isBusy && !connection.closed && !tap.closed) {
        onWaiting();
        await pause(host, lookAgainMs);
      }
      if (connection.closed || tap.closed) return;
      if (Math.min(message.qos, tap.filter.qos) === 2 && host.options.mqtt.rejectQoS2Publish)
        continue;
      this.receiver.deliverRetained(tap, message);
    }
  }
}
