/** The retained messages of an account, in nats-server's form. Memory holds their subjects; the stream has the rest. */

import { bytesOf, countOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { hasWildcard, wireSubject } from '../../subject/tokens.ts';
import { isSendable, line, lineValue, storedLines, storedMessage } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { percentEncoded, secondsLeft } from '../message/property-lines.ts';
import { Span } from '../wire/span.ts';
import { topicOfSubject } from '../wire/topic.ts';
import type { JsClient, Loaded } from './js-client.ts';
import { prefixes, streams } from './names.ts';
import { RecentlyLoaded } from './recently-loaded.ts';
import { RetainedIndex } from './retained-index.ts';

export interface RetainedMessage {
  readonly message: Message;
  readonly sequence: number;
  /** The hash of the server that stored it. */
  readonly origin: string;
  /** Who published it; may be empty. */
  readonly user: string;
}

const loadedAtOnce = 32;

export class Retained {
  readonly index: RetainedIndex;
  private readonly js: JsClient;
  private readonly recent: RecentlyLoaded<RetainedMessage>;
  /** The stream answers in order: when the last is stored, all are. */
  private lastStore: Promise<unknown> | undefined;

  constructor(js: JsClient) {
    this.js = js;
    this.recent = new RecentlyLoaded(js.host.clock);
    this.index = new RetainedIndex(js);
  }

  /** An empty payload removes what is retained. The message is not used after this returns. */
  store(message: Message, user: string): Promise<void> {
    const { js } = this;
    const subject = message.subject.text();
    const removes = message.payload.length === 0;
    const lines =
      line('Nmqtt-RTopic', topicOfSubject(subject)?.replace(/[\r\n]/g, percentEncoded) ?? '') +
      line('Nmqtt-RFlags', `${removes ? '-' : ''}${message.flags | 1}`) +
      line('Nmqtt-ROrigin', js.host.serverHash) +
      (/^[^\r\n]+$/.test(user) ? line('Nmqtt-RSource', wireSubject(user)) : '') +
      storedLines(message);
    const known = removes ? this.index.subjects.sequenceOf(subject) : 0;
    const stored = js
      .put(prefixes.retained + subject, lines, message.payload)
      .then(async (sequence) => {
        if (removes) await this.remove(subject, sequence, known);
        else this.index.subjects.add(subject, sequence);
      });
    this.lastStore = stored.catch(() => {});
    return stored;
  }

  /** Those that match and are wanted, loaded a few at a time. */
  async *matching(
    filter: string,
    wants: (subject: string) => boolean,
  ): AsyncGenerator<RetainedMessage, void> {
    await this.lastStore;
    await this.index.current();
    for (const batch of inBatches(this.index.subjects.matching(filter))) {
      const loads = batch.filter(([subject]) => wants(subject)).map((entry) => this.load(...entry));
      for (const found of await Promise.all(loads)) if (found !== undefined) yield found;
      if (batch.length === loadedAtOnce) await workTurns(this.js.host.scheduler).next();
    }
  }

  /** Removes what this server stored for users who may not publish it any more. */
  async removeForbidden(mayPublish: (user: string, subject: string) => boolean): Promise<void> {
    for await (const { message, sequence, origin, user } of this.matching('>', () => true)) {
      const subject = message.subject.text();
      if (origin !== this.js.host.serverHash || user === '' || mayPublish(user, subject)) continue;
      await this.remove(subject, sequence, sequence);
    }
  }

  /** `known` is the sequence by which other servers know the message. */
  private async remove(subject: string, sequence: number, known: number): Promise<void> {
    const { js } = this;
    const seq = this.index.subjects.remove(subject, sequence) || known;
    const notice = goJson({ subject: utf8FromLatin1(subject), seq });
    if (seq > 0) js.tell(`$MQTT.JSA.${js.host.serverHash}.RD`, Span.of(Buffer.from(notice)));
    await js.remove(streams.retained, sequence);
  }

  private async fetch(subject: string, sequence: number): Promise<RetainedMessage | undefined> {
    const { js } = this;
    // A topic may have `*` or `>` as a level, which a request would take for a wildcard.
    const loaded = await (hasWildcard(subject)
      ? js.load(streams.retained, { seq: sequence })
      : js.loadLast(streams.retained, prefixes.retained + subject));
    const found =
      loaded?.subject === prefixes.retained + subject ? decodeRetained(subject, loaded) : undefined;
    if (found !== undefined) this.recent.add(found.sequence, found, found.message.weight);
    return found;
  }

  private async load(subject: string, sequence: number): Promise<RetainedMessage | undefined> {
    const { js } = this;
    const recent = this.recent.get(sequence);
    const found =
      recent?.message.subject.text() === subject ? recent : await this.fetch(subject, sequence);
    if (found === undefined) this.index.subjects.remove(subject, sequence);
    else if (secondsLeft(found.message.lines, js.host.clock.nowMs()) !== 0) return found;
    else await this.remove(subject, found.sequence, found.sequence);
    return undefined;
  }
}

function* inBatches<T>(items: Iterable<T>): Generator<T[], void> {
  const batch: T[] = [];
  for (const item of items) if (batch.push(item) === loadedAtOnce) yield batch.splice(0);
  yield batch;
}

/** Without the header of flags it is in the older form, JSON. */
function decodeRetained(
  subject: string,
  { lines, payload, sequence }: Loaded,
): RetainedMessage | undefined {
  const hex = lineValue(lines, 'Nmqtt-RFlags');
  const old = hex === undefined ? (parseObject(payload.toString()) ?? {}) : undefined;
  const flags = old === undefined ? Number(`0x${hex}`) : countOf(old.flags);
  const message = storedMessage(subject, lines, old === undefined ? payload : bytesOf(old.msg));
  message.qos = (flags >> 1) & 3;
  message.retain = true;
  if (!(flags < 16) || message.qos === 3 || message.payload.length === 0 || !isSendable(subject))
    return undefined;
  const origin = lineValue(lines, 'Nmqtt-ROrigin') ?? textOf(old?.origin);
  const user = utf8FromLatin1(lineValue(lines, 'Nmqtt-RSource') ?? '') || textOf(old?.source);
  return { message, sequence, origin, user };
}
