/** Finds the saved messages that a stream has neither under their own sequences nor as added ones, by reading that stream. */
import { countOf, type Json, textOf } from '../../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { nanosToBigInt } from '../../../base/nanos.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import { carrierPrefixOf } from '../../../jetstream/config/carriers.ts';
import { restoredHeader } from '../../../jetstream/sourcing/former-position.ts';
import { SequenceSet } from '../../../store/format/sequence-set.ts';
import { type ArchiveEntry, SnapshotReader } from '../../../store/format/snapshot-archive.ts';
import { parseMessageTtl } from '../../../store/message-ttl.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { receiveChunks } from '../../backup/save-archive.ts';
import { readDescription, readIdentity, recordBytesOf } from '../../backup/saved-contents.ts';
import { entriesOf } from '../converted-archive.ts';
import { refusal } from './refusals.ts';
import { isKeyed, presentCounts } from './subject-limits.ts';

export interface Selection {
  /** Has `messages` and `bytes`, like the state of a stream. */
  readonly state: Json;
  has(entry: ArchiveEntry): boolean;
}

/** Every kind of purge removes the oldest messages of a subject, and those are selected. */
export interface Lacking extends Selection {
  readonly state: { messages: number; bytes: number };
  /** How many more are lacking behind those. They were deleted one by one, and stay deleted. */
  readonly deleted: number;
}

type Test = (entry: ArchiveEntry) => boolean;

/** Messages that have expired do not count. `config` is that of the stream. */
export async function lackingMessages(target: Target, config: Json): Promise<Lacking> {
  const isPresent = await presenceIn(target, config);
  const [purged, keptSubjects] = [new SequenceSet(), new Set<string>()];
  const state = { messages: 0, bytes: 0 };
  let deleted = 0;
  for await (const entries of entriesOf(target.folder)) {
    for (const entry of entries.filter((one) => one.sequence > 0 && !hasExpired(one, config))) {
      if (isPresent(entry)) keptSubjects.add(entry.name);
      else if (keptSubjects.has(entry.name)) deleted++;
      else {
        purged.add(entry.sequence);
        state.messages++;
        state.bytes += recordBytesOf(entry);
      }
    }
  }
  return { state, deleted, has: ({ sequence }) => purged.has(sequence) };
}

export const ageMsOf = ({ timeHi, timeLo }: ArchiveEntry): number =>
  Date.now() - Number(nanosToBigInt(timeHi, timeLo) / 1_000_000n);

/** In seconds. 0: it has none. -1: it never expires. */
export const ttlOf = ({ header }: ArchiveEntry): number =>
  parseMessageTtl(headerValue(header, 'Nats-TTL') ?? '') ?? 0;

export function hasExpired(entry: ArchiveEntry, config: Json): boolean {
  const lifeMs = ttlOf(entry) * 1000 || Number(config.max_age ?? 0) / 1e6;
  return lifeMs > 0 && ageMsOf(entry) >= lifeMs;
}

async function presenceIn(target: Target, config: Json): Promise<Test> {
  if (config.allow_msg_counter) {
    // A total names the carriers that it includes.
    const subjects = new Set<string>();
    await readStream(target, ({ name, header }) => {
      if (header.includes(carrierPrefixOf(target.stream))) subjects.add(name);
    });
    return ({ name }) => subjects.has(name);
  }
  if (await isKeyed(target, config)) {
    const counts = await presentCounts(target);
    return ({ name }) => counts.has(utf8FromLatin1(name));
  }
  const { state, created } = await readDescription(target.folder);
  const info = await target.login.insist(`STREAM.INFO.${target.stream}`);
  const identity = await readIdentity(target.folder);
  const [lastNs = 0n, createdNs = 0n] = [state.last_ts, info.created].map((time) =>
    parseRfc3339(textOf(time)),
  );
  const present = new SequenceSet();
  await readStream(target, ({ sequence, timeHi, timeLo, header }) => {
    const timeNs = nanosToBigInt(timeHi, timeLo);
    const isOriginal = created === info.created || timeNs <= lastNs || timeNs < createdNs;
    if (isOriginal && sequence <= countOf(state.last_seq)) present.add(sequence);
    const [, former, of = ''] = headerValue(header, restoredHeader)?.split(' ') ?? [];
    if (of === identity && countOf(Number(former)) > 0) present.add(Number(former));
  });
  return ({ sequence }) => present.has(sequence);
}

async function readStream(target: Target, visit: (entry: ArchiveEntry) => void): Promise<void> {
  const { login, stream } = target;
  const refuse = (): never => {
    throw refusal(target, 'a nats-server before 2.15 cannot say which are missing');
  };
  const reader = new SnapshotReader({
    onEntry: (entry) => entry.sequence > 0 && visit(entry),
    onFile: refuse,
    onFileBytes: refuse,
  });
  const ask = (deliver_subject: string): Promise<Json> =>
    login.api(`STREAM.SNAPSHOT.${stream}`, { deliver_subject, no_consumers: true });
  await receiveChunks(login, ask, (chunk) => reader.push(chunk));
  reader.finish();
}
