/**
 * Adds saved messages to a stream in which a message replaces earlier ones of its subject, such as a bucket. A subject that
 * applications have written since keeps what it has. Each message is published with the sequence that it expects on its subject, so
 * the server decides a race with them. It also names its place in the backup, from where a repeated command goes on.
 */
import { mapConcurrently } from '../../../base/concurrently.ts';
import { countOf, type Json, parseObject, textOf } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { nanosToBigInt } from '../../../base/nanos.ts';
import { headerEntries, headerValue } from '../../../deliver/message-header.ts';
import { restoredHeader } from '../../../jetstream/sourcing/former-position.ts';
import { counted } from '../../../monitor/findings/wording.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readIdentity } from '../../backup/saved-contents.ts';
import { bucketPrefixes } from '../../stream-names.ts';
import type { OnProgress } from '../../terminal.ts';
import { entriesOf, originOf } from '../converted-archive.ts';
import { ageMsOf, hasExpired, ttlOf } from './lacking-messages.ts';
import { type Preimages, preimagesOf } from './subject-preimages.ts';

const subjectsAtOnce = 64;
/** These were instructions for the first time that the message was stored. */
const spentHeader = /^(Nats-(Expected-|Batch-|Msg-Id$|Stream-Source$|TTL$)|Tnatsd-Restored$)/i;

const timeNsOf = ({ timeHi, timeLo }: ArchiveEntry): bigint => nanosToBigInt(timeHi, timeLo);

/** The last message of a subject in the stream. */
interface Last {
  readonly sequence: number;
  /** Undefined: an application has written it. */
  readonly origin: string | undefined;
}

/** Resolves with a sentence for the operator. `config` is that of the stream. */
export async function appendByKey(
  target: Target,
  config: Json,
  onProgress: OnProgress,
): Promise<string> {
  const isWanted = await filterOf(target);
  const identity = await readIdentity(target.folder);
  const appender = new KeyAppender(target, identity, config);
  // An object is described after its chunks, and must not appear before them.
  const atOnce = target.stream.startsWith(bucketPrefixes.objects) ? 1 : subjectsAtOnce;
  for await (const entries of entriesOf(target.folder)) {
    const bySubject = new Map<string, ArchiveEntry[]>();
    for (const entry of entries.filter((one) => one.sequence > 0 && isWanted(one))) {
      if (!bySubject.get(entry.name)?.push(entry)) bySubject.set(entry.name, [entry]);
    }
    await mapConcurrently([...bySubject.values()], atOnce, async (ofSubject) => {
      for (const entry of ofSubject) await appender.add(entry);
      onProgress(counted(appender.added, 'message'));
    });
  }
  const kept = counted(appender.newer.size, 'subject');
  return `${counted(appender.added, 'message')} had been missing, and ${kept} had newer ones, which were kept instead of the saved ones.`;
}

/** Leaves out the earlier values of keys, which a reader would take for current ones, and the chunks of objects that were put again. */
async function filterOf(target: Target): Promise<(entry: ArchiveEntry) => boolean> {
  const isKeyValue = target.stream.startsWith(bucketPrefixes.keyValue);
  if (!isKeyValue && !target.stream.startsWith(bucketPrefixes.objects)) return () => true;
  const latest = new Map<string, number>();
  const replacedChunks = new Set<string>();
  for await (const entries of entriesOf(target.folder)) {
    for (const { name, sequence, payload } of entries) {
      if (isKeyValue) latest.set(name, sequence);
      const [, store] = /^(\$O\.[^.]+)\.M\./.exec(name) ?? [];
      const last = store === undefined ? undefined : await lastOf(target, name);
      if (last !== undefined && last.origin === undefined)
        replacedChunks.add(`${store}.C.${textOf(parseObject(payload.toString())?.nuid)}`);
    }
  }
  return ({ name, sequence }) =>
    isKeyValue ? latest.get(name) === sequence : !replacedChunks.has(name);
}

async function lastOf({ login, stream }: Target, subject: string): Promise<Last | undefined> {
  const last = await login.message(stream, { last_by_subj: utf8FromLatin1(subject) });
  if (last === undefined) return undefined;
  const origin = headerValue(Buffer.from(textOf(last.hdrs), 'base64'), restoredHeader);
  return { sequence: countOf(last.seq), origin };
}

class KeyAppender {
  added = 0;
  /** The subjects whose last message is not from this backup. */
  readonly newer = new Set<string>();
  private readonly last = new Map<string, Last>();
  private readonly target: Target;
  private readonly identity: string;
  private readonly config: Json;
  private readonly preimageOf: Preimages;

  constructor(target: Target, identity: string, config: Json) {
    this.target = target;
    this.identity = identity;
    this.config = config;
    this.preimageOf = preimagesOf(config);
  }

  /** The messages of a subject must come one after the other. */
  async add(entry: ArchiveEntry): Promise<void> {
    const { login, stream } = this.target;
    const headers = this.headersOf(entry);
    if (headers === undefined || !this.isMissing(entry)) return;
    const expected = String(this.last.get(entry.name)?.sequence ?? 0);
    headers.push(
      ['Nats-Expected-Stream', stream],
      ['Nats-Expected-Last-Subject-Sequence', expected],
    );
    try {
      const subject = utf8FromLatin1(this.preimageOf(entry.name) ?? entry.name);
      const { seq } = await login.store(subject, headers, entry.payload);
      this.last.set(entry.name, { sequence: countOf(seq), origin: originOf(entry, this.identity) });
      this.added++;
    } catch (error) {
      if (!/wrong last sequence/.test(String(error))) throw error;
      const last = await lastOf(this.target, entry.name);
      // Then an application's message is on its way, or has removed the subject.
      if (last === undefined || String(last.sequence) === expected) this.newer.add(entry.name);
      else this.last.set(entry.name, last);
      await this.add(entry);
    }
  }

  private isMissing(entry: ArchiveEntry): boolean {
    const last = this.last.get(entry.name);
    const [, timeNs, sequence] = /^(\d+) (\d+)(?: |$)/.exec(last?.origin ?? '') ?? [];
    if (last !== undefined && timeNs === undefined) this.newer.add(entry.name);
    if (this.newer.has(entry.name)) return false;
    if (timeNs === undefined) return true;
    const laterNs = timeNsOf(entry) - BigInt(timeNs);
    return laterNs > 0n || (laterNs === 0n && entry.sequence > Number(sequence));
  }

  /** Undefined: the message has expired. */
  private headersOf(entry: ArchiveEntry): [string, string][] | undefined {
    if (hasExpired(entry, this.config)) return undefined;
    const ttl = ttlOf(entry);
    const secondsLeft = Math.max(1, Math.ceil(ttl - ageMsOf(entry) / 1000));
    const headers = headerEntries(entry.header)
      .filter(
        ([name, value]) =>
          !spentHeader.test(name) && !/^Nats-Rollup:all$/i.test(`${name}:${value}`),
      )
      .map(([name, value]): [string, string] => [name, utf8FromLatin1(value)]);
    if (ttl !== 0) headers.push(['Nats-TTL', ttl < 0 ? 'never' : String(secondsLeft)]);
    return [...headers, [restoredHeader, originOf(entry, this.identity)]];
  }
}
