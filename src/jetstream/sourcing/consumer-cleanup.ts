/**
 * Deletes the consumer of a mirror or source that is no more. On an interest stream or a work queue that consumer is
 * durable, and would make its stream keep every message. One that the configuration names is the user's, and stays.
 *
 * The origin may be out of reach for a while, so the request is repeated, unless the stream wants that consumer again.
 */

import { parseObject } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { Timer } from '../../platform/clock.ts';
import { isClosedSubject } from '../../subject/find-internal.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { StreamConfig, StreamSource } from '../config/stream-config.ts';
import type { AccountContext } from '../context/account-context.ts';
import { decodeApiError } from '../errors/api-error.ts';
import { emptyPayload } from '../stream/candidate.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import { mirrorConsumerName, type Reader, sourceConsumerName } from './consumer-names.ts';
import { apiSubject, replyFor } from './upstream-request.ts';

/** After each request: about ten minutes in all. */
const waitsMs = [2000, 2000, 4000, 8000, 15_000, 30_000, 60_000, 120_000, 180_000, 180_000];
/** Cleanups of an account that wait; more are asked for once. */
const waitingMax = 10_000;
/** There is no such consumer, or no such stream. */
const goneCodes = [10_014, 10_059];

/** Who reads with each consumer, by the request that deletes it. */
type Consumers = ReadonlyMap<string, StreamSource>;

/** Every request of every cleanup asks, and a stream may have thousands of sources. */
const consumersByConfig = new WeakMap<StreamConfig, Consumers>();

/** Those that a configuration makes. */
function consumersOf(reader: Reader, config: StreamConfig | undefined): Consumers {
  if (config === undefined) return new Map();
  const known = consumersByConfig.get(config);
  if (known !== undefined) return known;
  const { mirror, sources = [] } = config;
  const found = new Map<string, StreamSource>();
  consumersByConfig.set(config, found);
  const add = (source: StreamSource, name: string): void => {
    if (source.consumer !== undefined) return;
    found.set(apiSubject(source, `CONSUMER.DELETE.${source.name}.${name}`), source);
  };
  if (mirror !== undefined) add(mirror, mirrorConsumerName(reader));
  for (const source of sources) add(source, sourceConsumerName(reader, source, sources));
  return found;
}

interface CleanedStream extends Pick<StreamContext, 'name' | 'config' | 'replica' | 'closed'> {
  readonly account: AccountContext & { readonly cleanups: ConsumerCleanups };
  readonly sources: { whenReading(source: StreamSource, then: () => void): boolean };
}

/**
 * Call it before a stream is changed or deleted, and what it returns afterwards. Of a group only the leader cleans up,
 * or everybody who has none.
 */
export function prepareCleanup(stream: CleanedStream): () => void {
  const { account, config, replica } = stream;
  if (replica?.group.leads === false && replica.group.isCurrent) return () => {};
  return () => {
    const wanted = consumersOf(stream, account.configOf(stream.name));
    for (const [subject, source] of consumersOf(stream, config)) {
      if (wanted.has(subject) || isClosedSubject(subject)) continue;
      const clean = (): void => account.cleanups.add(stream, source, subject);
      // A source that stays may get a consumer of another name. Until then the old one keeps its messages.
      if (stream.closed || !stream.sources.whenReading(source, clean)) clean();
    }
  };
}

export class ConsumerCleanups {
  private readonly waiting = new Set<Cleanup>();

  /** `subject`: the request that deletes the consumer. */
  add({ name, account }: Reader, source: StreamSource, subject: string): void {
    const cleanup = new Cleanup({ name, account }, source, subject, () =>
      this.waiting.delete(cleanup),
    );
    const waits = this.waiting.size < waitingMax ? waitsMs : [];
    this.waiting.add(cleanup);
    cleanup.ask(waits);
  }

  close(): void {
    for (const cleanup of this.waiting) cleanup.end();
  }
}

class Cleanup {
  private readonly reader: Reader;
  private readonly subject: string;
  private readonly onEnd: () => void;
  private readonly sub: Subscription;
  private timer: Timer | undefined;
  private error = 'no response';

  constructor(reader: Reader, source: StreamSource, subject: string, onEnd: () => void) {
    const { client } = reader.account;
    this.reader = reader;
    this.subject = subject;
    this.onEnd = onEnd;
    this.sub = client.subscribe(
      replyFor(reader.account, source, subject.split('.').slice(-2).join('.')),
      (_subject, _reply, _header, payload) => this.onResponse(payload),
    );
  }

  ask([waitMs, ...later]: readonly number[]): void {
    const { account, name } = this.reader;
    if (consumersOf(this.reader, account.configOf(name)).has(this.subject)) {
      this.end();
      return;
    }
    this.timer = account.host.timers.after(waitMs ?? waitsMs[0]!, () =>
      waitMs === undefined ? this.giveUp() : this.ask(later),
    );
    account.publish(this.subject, emptyPayload, undefined, this.sub.subject);
  }

  private onResponse(payload: Buffer): void {
    const response = parseObject(payload.toString('utf8'));
    const error = decodeApiError(response?.error);
    if (response?.success === true || goneCodes.includes(error?.err_code ?? 0)) this.end();
    else this.error = error?.description ?? 'the response cannot be read';
  }

  private giveUp(): void {
    const { account, name } = this.reader;
    this.end();
    account.js.warnOfLimits(
      `JetStream could not delete a consumer that stream '${account.name} > ${name}' used to read from its origin ` +
        `(${utf8FromLatin1(this.subject)}): ${this.error}. If the origin stream has work queue or ` +
        'interest retention, delete the consumer there',
    );
  }

  end(): void {
    this.timer?.clear();
    this.reader.account.client.unsubscribe(this.sub);
    this.onEnd();
  }
}
