/**
 * Deletes the consumer of a mirror or source that is no more. On an interest stream or a work queue that consumer is
 * durable, and would make its stream keep every message. One that the configuration names is the user's, and stays.
 *
 * The origin may be out of reach for a while, so the request is repeated, unless the stream wants that consumer again.
 * A server goes on with that after a crash. A server that is stopped names the remaining consumers in its log.
 */

import { parseObject } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { Timer } from '../../platform/clock.ts';
import { isOutOfSpace } from '../../store/commit/write-all.ts';
import { isClosedSubject } from '../../subject/find-internal.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { sourceName } from '../config/source-name.ts';
import type { StreamConfig, StreamSource } from '../config/stream-config.ts';
import type { AccountContext } from '../context/account-context.ts';
import { decodeApiError } from '../errors/api-error.ts';
import { emptyPayload } from '../stream/candidate.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import {
  countCleanups,
  type DueCleanup,
  dropCleanups,
  noteCleanups,
  readCleanups,
} from './cleanup-notes.ts';
import { mirrorConsumerName, type Reader, sourceConsumerName } from './consumer-names.ts';
import { apiSubject, type Origin, replyFor } from './upstream-request.ts';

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

/** The consumers of the mirror and the sources that `next` does not have. That of a source which stays may still hold messages for it. */
function dueWith(stream: CleanedStream, next: StreamConfig | undefined): DueCleanup[] {
  const wanted = consumersOf(stream, next);
  const staying = new Set(next?.sources?.map(sourceName));
  return [...consumersOf(stream, stream.config)]
    .filter(
      ([subject, source]) =>
        !wanted.has(subject) && !isClosedSubject(subject) && !staying.has(sourceName(source)),
    )
    .map(([subject, { external }]) => ({
      stream: stream.name,
      subject,
      isExternal: external !== undefined,
    }));
}

export class ConsumerCleanups {
  private readonly account: AccountContext;
  private readonly waiting = new Set<Cleanup>();
  /** The number of changes under way whose cleanups are noted. */
  private notedChanges = 0;

  constructor(account: AccountContext) {
    this.account = account;
  }

  /** Runs the change to the configuration `next`, or the deletion, so that a crash does not lose its cleanups. */
  withNote(
    stream: CleanedStream,
    next: StreamConfig | undefined,
    change: () => Promise<void>,
  ): Promise<void> {
    return this.noting(this.account.js.isClustered ? [] : dueWith(stream, next), change);
  }

  private async noting(due: readonly DueCleanup[], change: () => Promise<void>): Promise<void> {
    const { account } = this;
    if (due.length === 0 || countCleanups(account) >= waitingMax) return change();
    this.notedChanges++;
    try {
      await noteCleanups(account, due).catch((error: unknown) => {
        // A full disk must not prevent a deletion.
        if (!isOutOfSpace(error)) throw error;
      });
      await change();
    } finally {
      this.notedChanges--;
      this.dropNotesIfDone();
    }
  }

  /** Call this when the streams have begun, or the assignments are current. A stream that is offline may still want its consumers. */
  resume({ offline }: { readonly offline: ReadonlyMap<string, string> }): void {
    const { account } = this;
    this.notedChanges++;
    for (const { stream: name, subject, isExternal } of readCleanups(account))
      if (!offline.has(name))
        this.begin({ name, account }, isExternal ? { external: {} } : {}, subject);
    this.notedChanges--;
    this.dropNotesIfDone();
  }

  private dropNotesIfDone(): void {
    if (this.notedChanges + this.waiting.size === 0) dropCleanups(this.account);
  }

  /** `subject`: the request that deletes the consumer. */
  add(reader: Reader, source: Origin, subject: string): void {
    this.begin(reader, source, subject);
    // In a cluster it is only known now which server cleans up. If the note fails, the cleanup still goes on in memory.
    if (!this.account.js.isClustered) return;
    const due = { stream: reader.name, subject, isExternal: source.external !== undefined };
    this.noting([due], async () => {}).catch(() => {});
  }

  private begin({ name, account }: Reader, source: Origin, subject: string): void {
    const cleanup = new Cleanup({ name, account }, source, subject, () => {
      this.waiting.delete(cleanup);
      this.dropNotesIfDone();
    });
    const waits = this.waiting.size < waitingMax ? waitsMs : [];
    this.waiting.add(cleanup);
    cleanup.ask(waits);
  }

  close(): void {
    for (const cleanup of this.waiting)
      cleanup.giveUp('JetStream was stopped before a confirmation came');
  }
}

class Cleanup {
  private readonly reader: Reader;
  private readonly subject: string;
  private readonly onEnd: () => void;
  private readonly sub: Subscription;
  private timer: Timer | undefined;
  private error = 'no response';

  constructor(reader: Reader, source: Origin, subject: string, onEnd: () => void) {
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

  giveUp(error = this.error): void {
    const { account, name } = this.reader;
    this.end();
    account.js.warnOfLimits(
      `JetStream could not delete a consumer that stream '${account.name} > ${name}' used to read from its origin ` +
        `(${utf8FromLatin1(this.subject)}): ${error}. If the origin stream has work queue or ` +
        'interest retention, delete the consumer there',
    );
  }

  private end(): void {
    this.timer?.clear();
    this.reader.account.client.unsubscribe(this.sub);
    this.onEnd();
  }
}
