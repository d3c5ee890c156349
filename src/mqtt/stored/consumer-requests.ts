/** The requests about the consumers of sessions and shared subscriptions. Promises reject with a JsError. */

import type { Json } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { sleep } from '../../platform/waits.ts';
import { ackWaitNs, maxAckPending } from '../mqtt-host.ts';
import type { JsClient } from './js-client.ts';
import { errorCodes, JsError, tolerate } from './js-error.ts';
import { prefixes, streams } from './names.ts';
import { allowMoreConsumers } from './streams.ts';

export interface ConsumerConfig extends Json {
  readonly durable_name: string;
  readonly deliver_subject: string;
}

export type NewConsumerConfig = (
  name: string,
  deliverSubject: string,
  filter?: string,
) => ConsumerConfig;

/** The subscription of the last connection may take a moment to leave the consumer's server. */
const redirecting = { triesMax: 5, pauseMs: 20 };

export class ConsumerRequests {
  private readonly js: JsClient;
  /** By the name of the stream, while they are under way. */
  private readonly widenings = new Map<string, Promise<boolean>>();

  constructor(js: JsClient) {
    this.js = js;
  }

  newInbox(): string {
    return prefixes.deliveries + this.js.nuid.next();
  }

  /** In nats-server's form, by the options of now. */
  newConfig(name: string, deliverSubject: string, filter?: string): ConsumerConfig {
    const { options } = this.js.host;
    return {
      durable_name: name,
      deliver_policy: 'new',
      ack_policy: 'explicit',
      ack_wait: ackWaitNs(options),
      filter_subject: filter && utf8FromLatin1(filter),
      replay_policy: 'instant',
      max_ack_pending: maxAckPending(options),
      deliver_subject: deliverSubject,
      inactive_threshold: Number(options.mqtt.consumerInactiveThresholdNs) || undefined,
      num_replicas: 0,
      mem_storage: options.mqtt.consumerMemoryStorage || undefined,
    };
  }

  /** Undefined: there is none. */
  info(config: ConsumerConfig): Promise<Json | undefined> {
    return this.js
      .api('CONSUMER.INFO', namesOf(config))
      .catch(tolerate(errorCodes.consumerNotFound));
  }

  /** Makes or changes it; resolves with its info. */
  async put(config: ConsumerConfig): Promise<Json> {
    const stream = streamOf(config);
    const request = (): Promise<Json> =>
      this.js.api('CONSUMER.DURABLE.CREATE', namesOf(config), { stream_name: stream, config });
    try {
      return await request();
    } catch (error) {
      tolerate(errorCodes.tooManyConsumers)(error);
      if (!(await this.widen(stream))) throw error;
    }
    return await request();
  }

  /**
   * A consumer that gets another deliver subject sends what is pending at once, and not after `ack_wait`. False: it
   * keeps the one that it has.
   */
  async redirect(config: ConsumerConfig, inbox: string): Promise<boolean> {
    for (let tries = 0; tries < redirecting.triesMax; tries++) {
      try {
        await this.put({ ...config, deliver_subject: inbox });
        return true;
      } catch (error) {
        // Without an answer nobody knows where it delivers.
        if (!(error instanceof JsError) || error.code === 0) throw error;
        await sleep(this.js.host.timers, redirecting.pauseMs);
      }
    }
    return false;
  }

  async delete(config: ConsumerConfig): Promise<void> {
    await this.js
      .api('CONSUMER.DELETE', namesOf(config))
      .catch(tolerate(errorCodes.consumerNotFound, errorCodes.streamNotFound));
  }

  private widen(stream: string): Promise<boolean> {
    const widening =
      this.widenings.get(stream) ??
      allowMoreConsumers(this.js, stream).finally(() => this.widenings.delete(stream));
    this.widenings.set(stream, widening);
    return widening;
  }
}

export function streamOf({ durable_name: name }: ConsumerConfig): string {
  return name.startsWith('$MQTT_PUBREL_') ? streams.releases : streams.messages;
}

const namesOf = (config: ConsumerConfig): string => `${streamOf(config)}.${config.durable_name}`;
