/** The consumers that the stored sessions rely on. A stream of queues that lacks one acknowledges messages that nobody gets. */

import {
  type ConsumerConfig,
  type NewConsumerConfig,
  streamOf,
} from '../stored/consumer-requests.ts';
import { streams } from '../stored/names.ts';
import { sharedPartsOf } from './filter.ts';
import { decodeRecord } from './record.ts';
import { isComplete } from './session-consumer.ts';
import { sharedConfigOf } from './shares.ts';

export class RecordedConsumers {
  /** Sessions pass over messages up to this sequence, so a stream that replaces theirs must go on behind it. */
  lastSequence = 0;
  private readonly byName = new Map<string, ConsumerConfig>();
  private readonly stream: string;
  private readonly newConfig: NewConsumerConfig;

  /** `newConfig` makes the configurations that a record does not have. */
  constructor(stream: string, newConfig: NewConsumerConfig) {
    this.stream = stream;
    this.newConfig = newConfig;
  }

  get configs(): ConsumerConfig[] {
    return [...this.byName.values()];
  }

  /** Takes a message of `$MQTT_sess`. */
  add(payload: Buffer): void {
    const record = decodeRecord(payload, 0);
    if (record === undefined) return;
    const configs = sharedPartsOf(record.filters.values()).map((part) =>
      sharedConfigOf(part, this.newConfig),
    );
    for (const consumer of new Set(record.consumers.values())) {
      const { config, parts } = consumer;
      const { durable_name, deliver_subject } = config;
      const whole = isComplete(config) ? config : this.newConfig(durable_name, deliver_subject);
      configs.push(consumer.completed(whole));
      if (this.stream !== streams.messages) continue;
      for (const since of parts.values()) this.lastSequence = Math.max(this.lastSequence, since);
    }
    if (record.releases !== undefined) configs.push(record.releases.config);
    for (const config of configs)
      if (streamOf(config) === this.stream) this.byName.set(config.durable_name, config);
  }
}
