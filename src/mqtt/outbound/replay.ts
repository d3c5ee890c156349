/**
 * Sends the retained messages for new subscriptions, and then lets through what has arrived for them meanwhile. It
 * goes at the pace of the client, one SUBSCRIBE after the other.
 */

import { pause } from '../mqtt-host.ts';
import type { Retained } from '../stored/retained.ts';
import { Span } from '../wire/span.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import type { Receiver } from './receiver.ts';

const lookAgainMs = 5;

export class Replay {
  private readonly receiver: Receiver;
  private readonly retained: Retained;
  private readonly due = new Set<MqttSubscription>();
  private isRunning = false;

  constructor(receiver: Receiver, retained: Retained) {
    this.receiver = receiver;
    this.retained = retained;
  }

  /** Resolves when all is sent, or the client has to read and acknowledge first. */
  send(subscriptions: readonly MqttSubscription[]): Promise<void> {
    for (const subscription of subscriptions) this.due.add(subscription);
    if (this.isRunning) return Promise.resolve();
    return new Promise((resolve) => {
      this.run(resolve).then(resolve, (error: unknown) =>
        this.receiver.window.parts.channel.fail(error),
      );
    });
  }

  private async run(onWaiting: () => void): Promise<void> {
    this.isRunning = true;
    for (const subscription of this.due) {
      this.due.delete(subscription);
      await this.sendTo(subscription, onWaiting);
      if (this.receiver.window.parts.channel.connection.closed) return;
      this.receiver.window.open(subscription);
    }
    this.isRunning = false;
  }

  private async sendTo(subscription: MqttSubscription, onWaiting: () => void): Promise<void> {
    const { window } = this.receiver;
    const { connection, host } = window.parts.channel;
    const wants = (subject: string): boolean => subscription.wants(Span.of(subject));
    for await (const { message } of this.retained.matching(subscription.part.subject, wants)) {
      while (window.isBusy && !connection.closed && !subscription.closed) {
        onWaiting();
        await pause(host, lookAgainMs);
      }
      if (connection.closed || subscription.closed) return;
      if (
        Math.min(message.qos, subscription.filter.qos) === 2 &&
        host.options.mqtt.rejectQoS2Publish
      )
        continue;
      this.receiver.deliverRetained(subscription, message);
    }
  }
}
