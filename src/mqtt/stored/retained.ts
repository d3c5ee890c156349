/** The retained messages of an account, in nats-server's form. Memory holds their subjects; the stream has the rest. */

import { FewAtATime } from '../../base/few-at-a-time.ts';
import { bytesOf, countOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { hasWildcard, wireSubject } from '../../subject/tokens.ts';
import { isSendable, line, lineValue, storedLines, storedMessage } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { percentEncoded, secondsLeft } from '../message/property-lines.ts';
import { Span } from '../wire/span.ts';
import { topicOfSubject } from '../wire/topic.ts';
import type { JsClient, Loaded } from './js-client.ts';
import { JsError } from './js-error.ts';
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

interface Load {
  readonly bytes: number;
  readonly found: Promise<RetainedMessage | undefined>;
  isDone: boolean;
}

/** What one subscription has asked for and not got: enough for a link with long round trips. */
const ahead = { countMax: 1024, bytesMax: 1024 * 1024 };
/** Of all subscriptions together: JetStream drops requests when they are too many. */
const fetchingMax = 2048;
const stepsPerPiece = 32;
/** A stream takes 64 KiB of headers. Servers make the topic from the subject, and do without this one. */
const topicLineMax = 16 * 1024;

export class Retained {
  readonly index: RetainedIndex;
  private readonly js: JsClient;
  private readonly recent: RecentlyLoaded<RetainedMessage>;
  private readonly fetching = new FewAtATime(fetchingMax);
  /** The stream answers in order: when the last is stored, all are. */
  private lastStore: Promise<unknown> | undefined;

  constructor(js: JsClient) {
    this.js = js;
    this.recent = new RecentlyLoaded(js.host.clock);
    this.index = new RetainedIndex(js);
  }

  /** An empty payload removes what is retained. The message is not used after this returns. `condition` is a header line. */
  store(message: Message, user: string, condition = ''): Promise<void> {
    const { js } = this;
    const subject = message.subject.text();
    const removes = message.payload.length === 0;
    const topic = subject.length > topicLineMax ? '' : (topicOfSubject(subject) ?? '');
    const lines =
      condition +
      line('Nmqtt-RTopic', topic.replace(/[\r\n]/g, percentEncoded)) +
      line('Nmqtt-RFlags', `${removes ? '-' : ''}${message.flags | 1}`) +
      line('Nmqtt-ROrigin', js.host.serverHash) +
      (/^[^\r\n]+$/.test(user) ? line('Nmqtt-RSource', wireSubject(user)) : '') +
      storedLines(message);
    const known = removes ? this.index.subjects.sequenceOf(subject) : 0;
    const bytes = lines.length + message.payload.length;
    const stored = js.put(prefixes.retained + subject, lines, message.payload).then(
      async (sequence) => {
        if (removes) await this.remove(subject, sequence, known);
        else this.index.subjects.add(subject, sequence, bytes);
      },
      async (error: unknown) => {
        // A full store takes no marker, but can be emptied.
        if (!(removes && error instanceof JsError && error.isLimit)) throw error;
        if (known > 0) await this.remove(subject, known, known);
      },
    );
    this.lastStore = stored.catch(() => {});
    return stored;
  }

  /** Resolves when `matching` finds all that was published before. */
  async catchUp(): Promise<void> {
    await this.lastStore;
    if (!isAlone(this.js.host.options)) await this.index.catchUp();
  }

  /** Those that match and are wanted. */
  async *matching(
    filter: string,
    wants: (subject: string) => boolean,
  ): AsyncGenerator<RetainedMessage, void> {
    await this.index.current();
    const { subjects } = this.index;
    const loads: Load[] = [];
    let bytes = 0;
    let count = 0;
    for (const match of subjects.matching(filter)) {
      if (++count % stepsPerPiece === 0) await workTurns(this.js.host.scheduler).next();
      if (match === undefined) continue;
      const [subject, sequence] = match;
      if (!wants(subject)) continue;
      loads.push(this.beginLoad(subject, sequence));
      bytes += loads.at(-1)!.bytes;
      while (loads[0]?.isDone || loads.length >= ahead.countMax || bytes >= ahead.bytesMax) {
        bytes -= loads[0]!.bytes;
        const found = await loads.shift()!.found;
        if (found !== undefined) yield found;
      }
    }
    for (const load of loads) {
      const found = await load.found;
      if (found !== undefined) yield found;
    }
  }

  private beginLoad(subject: string, sequence: number): Load {
    const bytes = subject.length + this.index.subjects.bytesOf(subject);
    const load = { bytes, found: this.load(subject, sequence), isDone: false };
    const onDone = (): boolean => (load.isDone = true);
    load.found.then(onDone, onDone);
    return load;
  }

  /** Removes what this server stored for users who may not publish it any more. */
  async removeForbidden(mayPublish: (user: string, subject: string) => boolean): Promise<void> {
    await this.catchUp();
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

  /** Removes it if it has expired. */
  async load(subject: string, sequence: number): Promise<RetainedMessage | undefined> {
    const { js } = this;
    const recent = this.recent.get(sequence);
    const found =
      recent?.message.subject.text() === subject
        ? recent
        : await this.fetching.run(() => this.fetch(subject, sequence));
    if (found === undefined) this.index.subjects.remove(subject, sequence);
    else if (secondsLeft(found.message.lines, js.host.expiryClock) !== 0) return found;
    else await this.remove(subject, found.sequence, found.sequence);
    return undefined;
  }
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
