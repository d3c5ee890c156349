/**
 * The advisories and the acknowledgement metric of a consumer. They are built only if there is a
 * subscriber. Field order and subjects are those of nats-server.
 */

import { omitEmpty } from '../../base/omit-empty.ts';
import { rfc3339, zeroTimeText } from '../../base/rfc3339.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { oldNames } from './leader/subject-names.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'account' | 'stream' | 'name' | 'isLeader' | 'marks' | 'nowMs'
>;

const advisory = '$JS.EVENT.ADVISORY.CONSUMER';
const advisoryType = 'io.nats.jetstream.advisory.v1.';

interface Delivered {
  readonly sequence: number;
  /** The consumer's sequence. */
  readonly delivery: number;
  readonly deliveries: number;
}

export class ConsumerEvents {
  private readonly consumer: ConsumerView;

  constructor(consumer: ConsumerView) {
    this.consumer = consumer;
  }

  created(): void {
    this.notify('CREATED', 'consumer_action', () => ({ ...this.names(), action: 'create' }));
  }

  deleted(): void {
    this.notify('DELETED', 'consumer_action', () => ({ ...this.names(), action: 'delete' }));
  }

  paused(paused: boolean, until: string | undefined): void {
    this.notify('PAUSE', 'consumer_pause', () => ({
      ...this.names(),
      paused,
      pause_until: until ?? zeroTimeText,
    }));
  }

  exceeded(sequence: number, deliveries: number): void {
    this.consumer.marks.onGivenUp(this.consumer.nowMs);
    this.notify('MAX_DELIVERIES', 'max_deliver', () => ({
      ...this.names(),
      stream_seq: sequence,
      deliveries,
    }));
  }

  naked(of: Delivered): void {
    this.notify('MSG_NAKED', 'nak', () => ({ ...this.names(), ...sequences(of) }));
  }

  terminated(of: Delivered, reason: string): void {
    this.consumer.marks.totals.terminated++;
    this.notify('MSG_TERMINATED', 'terminated', () => ({
      ...this.names(),
      ...sequences(of),
      reason: omitEmpty(reason),
    }));
  }

  acknowledged(of: Delivered, ackMs: number): void {
    const subject = `$JS.EVENT.METRIC.CONSUMER.ACK.${oldNames(this.consumer)}`;
    this.publish(subject, 'io.nats.jetstream.metric.v1.consumer_ack', () => ({
      ...this.names(),
      consumer_seq: of.delivery,
      stream_seq: of.sequence,
      ack_time: Math.round(ackMs * 1e6),
      deliveries: of.deliveries,
    }));
  }

  pinned(group: string, id: string): void {
    const what = { group, pinned_id: id };
    this.notify('PINNED', 'consumer_group_pinned', () => ({ ...this.inAccount(), ...what }), true);
  }

  unpinned(group: string, reason: 'admin' | 'timeout'): void {
    const what = { group, reason };
    this.notify(
      'UNPINNED',
      'consumer_group_unpinned',
      () => ({ ...this.inAccount(), ...what }),
      true,
    );
  }

  private names(): { stream: string; consumer: string } {
    return { stream: this.consumer.stream.name, consumer: this.consumer.name };
  }

  private inAccount(): object {
    return {
      account: this.consumer.account.name,
      ...this.names(),
      domain: omitEmpty(this.domain),
    };
  }

  private get domain(): string {
    return this.consumer.account.js.domain;
  }

  private notify(kind: string, type: string, build: () => object, withDomain = false): void {
    const subject = `${advisory}.${kind}.${oldNames(this.consumer)}`;
    this.publish(subject, advisoryType + type, build, withDomain);
  }

  private publish(subject: string, type: string, build: () => object, withDomain = false): void {
    const { account } = this.consumer;
    const { host } = account.js;
    const hasInterest =
      host.deliverer.isTapped ||
      account.client.hasInterest(subject) ||
      host.deliverer.beyond?.wants(account.account, subject);
    if (!this.consumer.isLeader || !hasInterest) return;
    const timestamp = rfc3339(host.clock.nowNs());
    const document = { type, id: account.ids.next(), timestamp, ...build() };
    const domain = withDomain ? {} : { domain: omitEmpty(this.domain) };
    // Acknowledgements arrive in the middle of a delivery, where nothing may be published.
    host.deliverer.afterwards(() => account.publishJson(subject, { ...document, ...domain }));
  }
}

function sequences(of: Delivered): object {
  return {
    consumer_seq: of.delivery,
    stream_seq: of.sequence,
    deliveries: of.deliveries,
  };
}
