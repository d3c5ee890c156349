/**
 * Messages of one client above `max_payload`. MQTT 3 has no refusal, and an acknowledgement would make the client forget the
 * message, so it gets none. The connection is not closed at once, because a bridge would send the same message again and never
 * the next one. It is closed after `ack_wait`: the client learns of the failure, and tries again when it has reconnected.
 */

import { goQuote } from '../../base/go-quote.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Channel } from '../channel.ts';
import type { DropCount } from '../drop-count.ts';
import { ackWaitNs } from '../mqtt-host.ts';
import { Refusal, reasons } from '../wire/codes.ts';

const logEveryMs = 10_000;

export class OversizedMessages {
  private readonly channel: Channel;
  private readonly drops: DropCount;
  private readonly clientId: string;
  private loggedMs = Number.NEGATIVE_INFINITY;
  private timer: Timer | undefined = undefined;

  constructor(channel: Channel, drops: DropCount, clientId: string) {
    this.channel = channel;
    this.drops = drops;
    this.clientId = clientId;
  }

  refuse(topic: string, size: number, qos: number): void {
    const { connection, host, v5 } = this.channel;
    const nowMs = host.clock.monotonicMs();
    this.drops.add(1, `client ${goQuote(this.clientId)}`, host.clock.nowMs());
    if (qos > 0 && !v5)
      this.timer ??= host.timers.after(ackWaitNs(host.options) / 1e6, () => this.disconnect());
    if (nowMs - this.loggedMs < logEveryMs) return;
    this.loggedMs = nowMs;
    connection.logError(
      `dropped a message of ${size} bytes for ${JSON.stringify(topic.slice(0, 200))}, because max_payload is ` +
        `${connection.maxPayload}. Raise max_payload, or send smaller messages`,
    );
  }

  close(): void {
    this.timer?.clear();
  }

  private disconnect(): void {
    const text = 'a message above max_payload cannot be acknowledged';
    this.channel.fail(new Refusal(reasons.packetTooLarge, text));
  }
}
