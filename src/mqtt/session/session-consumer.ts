/** A consumer of a session, and how the record names it. */

import { type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { widestFilters } from '../../subject/widest-filters.ts';
import type { ConsumerConfig } from '../stored/consumer-requests.ts';
import { prefixes } from '../stored/names.ts';
import { widened } from './filter.ts';

export class SessionConsumer {
  /** Where it has `parts`, they say what it filters. */
  config: ConsumerConfig;
  /**
   * The sids of its filter parts, each with the last sequence that the stream had before. A consumer that gets one more
   * filter delivers older messages too, if other sessions have kept them in the stream.
   */
  readonly parts = new Map<string, number>();
  /** The request that gives JetStream the parts of now; undefined: it is still to be made. */
  applied: Promise<unknown> | undefined = undefined;

  constructor(config: ConsumerConfig) {
    this.config = config;
  }

  /** As JetStream wants them: none is a subset of another. */
  get filters(): string[] {
    const subjects = [...this.parts.keys()].map((sid) => widened(sid.split(' ', 1)[0]!));
    return widestFilters(subjects).map((subject) => utf8FromLatin1(prefixes.messages + subject));
  }

  /** With the filters of its parts. */
  completed(config = this.config): ConsumerConfig {
    const { filters } = this;
    if (filters.length === 0) return config;
    return filters.length === 1
      ? { ...config, filter_subject: filters[0] }
      : { ...config, filter_subject: undefined, filter_subjects: filters };
  }

  /**
   * What the record has for one of its parts. nats-server takes a consumer with several for one of each, and listens on
   * its deliver subject; so it gets the messages.
   */
  entryFor(sid: string): Json {
    if (this.parts.size === 1) return this.completed();
    const { durable_name, deliver_subject } = this.config;
    const isFirst = sid === this.parts.keys().next().value;
    return isFirst
      ? { ...this.config, filter_subject: undefined }
      : { durable_name, deliver_subject };
  }
}

/** Without lists. Undefined unless it is a consumer of the session with that hash. */
export function decodeConsumer(value: unknown, hash: string): ConsumerConfig | undefined {
  const flat = Object.entries(objectOf(value)).filter(([, member]) => typeof member !== 'object');
  const config: Json = Object.fromEntries(flat);
  const name = textOf(config.durable_name);
  const isOwn = /^[\w$]{1,64}$/.test(name) && name.includes(hash);
  return isOwn && isDeliverSubject(textOf(config.deliver_subject))
    ? (config as ConsumerConfig)
    : undefined;
}

const isDeliverSubject = (subject: string): boolean =>
  /^\$MQTT\.(?:sub|deliver\.pubrel)\.\w{1,64}$/.test(subject);

/** False: the record has only the names. */
export const isComplete = (config: ConsumerConfig): boolean => config.ack_policy === 'explicit';
