/**
 * Sends the retained messages for new subscriptions, and then lets through what has arrived for them meanwhile. It
 * goes at the pace of the client, one SUBSCRIBE after the other.
 */

import { timersOfKind } from '../../platform/timer-kinds.ts';
import { sleep, within } from '../../platform/waits.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { Retained } from '../stored/retained.ts';
import { Span } from '../wire/span.ts';
import type { BrokerTopics } from './broker-topics.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';
import type { Receiver } from './receiver.ts';

const lookAgainMs = 5;
const subscriptionsPerPiece = 16;
/** So long the client's next packets wait for its retained messages. */
const precedenceMs = 500;

export class Replay {
  private readonly receiver: Receiver;
  private readonly retained: Retained;
  private readonly brokerTopics: BrokerTopics;
  private readonly due = new Set<MqttSubscription>();
  private isRunning = false;

  constructor(receiver: Receiver, retained: Retained, brokerTopics: BrokerTopics) {
    this.receiver = receiver;
    this.retained = retained;
    this.brokerTopics = brokerTopics;
  }

  /** Resolves when all is sent, the client has to read and acknowledge first, or it takes long. */
  async send(subscriptions: readonly MqttSubscription[]): Promise<void> {
    const { channel } = this.receiver.window.parts;
    for (const subscription of subscriptions) this.due.add(subscription);
    if (this.isRunning || this.due.size === 0) return;
    const sending = new Promise<void>((resolve) => {
      this.run(resolve).then(resolve, (error: unknown) => channel.fail(error));
    });
    await within(channel.host.timers, precedenceMs, sending);
  }

  private async run(onWaiting: () => void): Promise<void> {
    const { window } = this.receiver;
    this.isRunning = true;
    let count = 0;
    for (const subscription of this.due) {
      if (++count % subscriptionsPerPiece === 0)
        await workTurns(window.parts.channel.host.scheduler).next();
      this.due.delete(subscription);
      await this.sendTo(subscription, onWaiting);
      if (window.parts.channel.connection.closed) return;
      window.open(subscription);
    }
    this.isRunning = false;
  }

  private async sendTo(subscription: MqttSubscription, onWaiting: () => void): Promise<void> {
    const { receiver } = this;
    const { connection, host } = receiver.window.parts.channel;
    const wants = (subject: string): boolean => subscription.wants(Span.of(subject));
    for await (const { message } of this.retained.matching(subscription.part.subject, wants)) {
      while (receiver.window.isBusy && !connection.closed && !subscription.closed) {
        onWaiting();
        await sleep(timersOfKind(host.timers, 'pacing'), lookAgainMs);
      }
      if (connection.closed || subscription.closed) return;
      const qos = Math.min(message.qos, subscription.filter.qos);
      if (qos < 2 || !host.options.mqtt.rejectQoS2Publish)
        receiver.deliverRetained(subscription, message);
    }
    for (const message of await this.brokerTopics.currentFor(subscription))
      receiver.deliverRetained(subscription, message);
  }
}
