/**
 * The settings of a consumer on which its state depends, in order with its deliveries: the leader proposes them when its
 * term begins and when they change. Members give a message up by the `max_deliver` that the leader had. And one that
 * has not heard of other filters yet does not begin to lead with the old ones, which would pass over messages; nor
 * without an order or dead letters that its predecessor had.
 */

import { countOf, parseObject } from '../../../base/foreign-json.ts';
import { keptBytes } from '../../../base/kept-bytes.ts';
import { followsAssigned } from '../../config/check-consumer-update.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { decodeLoggedConfig, encodeLoggedConfig, type LoggedConfig } from '../logged-config.ts';
import { type Assigned, isBefore } from '../replica.ts';

type Configured = Pick<Consumer, 'config' | 'settings'>;

export class LoggedSettings {
  private readonly consumer: Configured;
  private readonly assigned: () => Assigned<ConsumerConfig> | undefined;
  private logged: LoggedConfig | undefined;
  private maxDeliver = 0;
  /** As JSON. */
  private filters: string | undefined;

  constructor(consumer: Configured, assigned: () => Assigned<ConsumerConfig> | undefined) {
    this.consumer = consumer;
    this.assigned = assigned;
  }

  private get json(): Buffer {
    const { filters, maxDeliver, order, deadLetters } = this.consumer.settings;
    const logged = {
      filters,
      max_deliver: Math.max(0, maxDeliver),
      order: order?.source,
      dead_letter: deadLetters,
    };
    return Buffer.from(JSON.stringify(logged));
  }

  /** A leader has had newer settings than this member has. */
  get isOutdated(): boolean {
    const { logged, consumer } = this;
    if (logged === undefined || logged.json.equals(this.json)) return false;
    const assigned = this.assigned();
    if (assigned === undefined || isBefore(assigned.position, logged.position)) return true;
    return !followsAssigned(consumer.config, assigned.config);
  }

  /** The entry that says what this member has now. */
  encodeEntry(term: number): Buffer {
    const position = this.assigned()?.position ?? this.logged?.position ?? { term: 0, index: 0 };
    return encodeLoggedConfig({ term, position, json: this.json });
  }

  /** An entry of the log, or the annex of a snapshot. Returns whether the log had other filters before. */
  apply(bytes: Buffer): boolean {
    const before = this.filters;
    this.logged = decodeLoggedConfig(bytes);
    const settings = parseObject(this.logged?.json.toString('utf8') ?? '');
    this.maxDeliver = countOf(settings?.max_deliver);
    this.filters = JSON.stringify(settings?.filters);
    return before !== undefined && before !== this.filters;
  }

  /** For the deliveries of this term. */
  maxDeliverIn(term: number): number {
    return term === this.logged?.term ? this.maxDeliver : this.consumer.settings.maxDeliver;
  }

  /** The annex has no other place for the pullers that older versions would accept. */
  encodeAnnex(pullers: unknown): Buffer | undefined {
    const { logged } = this;
    if (logged === undefined || pullers === undefined) return logged && encodeLoggedConfig(logged);
    const json = Buffer.from(JSON.stringify({ ...parseObject(logged.json.toString()), pullers }));
    return encodeLoggedConfig({ ...logged, json });
  }

  /** Call it when an annex was applied. */
  takePullers(): unknown {
    const { logged } = this;
    const { pullers, ...settings } = parseObject(logged?.json.toString() ?? '') ?? {};
    if (logged !== undefined && pullers !== undefined)
      this.logged = { ...logged, json: keptBytes(Buffer.from(JSON.stringify(settings))) };
    return pullers;
  }
}
