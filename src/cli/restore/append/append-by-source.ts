/**
 * Adds saved messages through a _carrier_: they are restored as a work queue of their own, which the stream gets as a source until
 * that queue is empty. So the servers remember what is copied, also when the command is killed or the copies are consumed, and no
 * subscriber sees an old message being published again.
 */
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { countOf, type Json, listOf, objectOf } from '../../../base/foreign-json.ts';
import { carrierPrefixOf } from '../../../jetstream/config/carriers.ts';
import { restoredHeader } from '../../../jetstream/sourcing/former-position.ts';
import { withHeaderSet } from '../../../jetstream/stream/header-edit.ts';
import { counted } from '../../../monitor/findings/wording.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readDescription, readIdentity } from '../../backup/saved-contents.ts';
import { waitFor } from '../../client/wait-for.ts';
import type { OnProgress } from '../../terminal.ts';
import { bringStream } from '../bring-stream.ts';
import { type Conversion, originOf } from '../converted-archive.ts';
import { archiveSource } from '../send-archive.ts';
import {
  carrierMetadataOf,
  type EarlierCarrier,
  earlierCarriersOf,
  removedKey,
  settledDeliveries,
  settledKey,
  unsettledRemovals,
} from './earlier-carriers.ts';
import type { Selection } from './lacking-messages.ts';
import { refusal } from './refusals.ts';
import { checkRoomPerSubject } from './subject-limits.ts';
import { preimagesOf } from './subject-preimages.ts';

/** A copied message gets headers with its subject, the name of the carrier and its former place. This is an estimate of their size. */
const addedHeaderBytes = 260;
const removalMs = 100;

export const carrierName = (stream: string, identity: readonly unknown[]): string =>
  carrierPrefixOf(stream) + createHash('sha256').update(identity.join()).digest('hex').slice(0, 12);

/** A repeated command finds the same name. `info` is that of the stream. */
export async function carrierOf({ stream, folder }: Target, { created }: Json): Promise<string> {
  const { state } = await readDescription(folder);
  return carrierName(stream, [created, state.first_seq, state.last_seq, state.last_ts]);
}

/** The empty carrier stays, because it is the proof that a repetition has nothing to add. */
export const carrierAdvice = (name: string): string =>
  `The empty stream ${name} records that, so delete it when you will not repeat this restore.`;

/** Resolves with a sentence for the operator. */
export async function appendBySource(
  target: Target,
  info: Json,
  wanted: Selection,
  onProgress: OnProgress,
): Promise<string> {
  const name = await carrierOf(target, info);
  const carrier = await target.login.streamInfo(name);
  const earlier = await earlierCarriersOf(target, info, name);
  for (const one of earlier) await drainCarrier(target, one.name, onProgress);
  if (carrier === undefined) await fillOwnCarrier(target, info, name, earlier, wanted);
  else checkRoom(info, objectOf(carrier.state));
  await drainCarrier(target, name, onProgress);
  const leftOut = 'Those that an earlier restore of that stream has covered were left out. ';
  return (earlier.length > 0 ? leftOut : '') + carrierAdvice(name);
}

export async function fillOwnCarrier(
  target: Target,
  info: Json,
  name: string,
  earlier: readonly EarlierCarrier[],
  wanted: Selection,
): Promise<void> {
  const config = objectOf(info.config);
  const isCounter = config.allow_msg_counter === true;
  if (isCounter && earlier.length > 0)
    throw refusal(target, 'an earlier restore has added the totals of that stream');
  checkRoom(info, wanted.state);
  // The last message of a counter includes all that it pushes out.
  if (!isCounter || config.discard_new_per_subject) await checkRoomPerSubject(target, config);
  const preimageOf = preimagesOf(config);
  const identity = await readIdentity(target.folder);
  const message = (entry: ArchiveEntry): ArchiveEntry | undefined => {
    if (!wanted.has(entry) || earlier.some((one) => one.has(entry))) return undefined;
    // A stream that sums up this counter must not pass over the new totals.
    const marked = isCounter ? entry : withOrigin(entry, identity);
    return { ...marked, name: preimageOf(entry.name) ?? entry.name };
  };
  // A later restore must not leave out messages that this one does not bring.
  const isWhole = wanted.state.messages === (await readDescription(target.folder)).state.messages;
  const part = isWhole ? await carrierMetadataOf(target, info) : undefined;
  const settled = await settledDeliveries(target);
  // A message is removed a moment after its acknowledgement.
  if (settled > 0 && config.retention !== 'limits') await delay(removalMs);
  const { state } = await target.login.insist(`STREAM.INFO.${target.stream}`);
  const removed = unsettledRemovals(objectOf(state), settled);
  const metadata = { ...part, [settledKey]: String(settled), [removedKey]: String(removed) };
  await fillCarrier(target, name, config, message, metadata);
}

function withOrigin(entry: ArchiveEntry, identity: string): ArchiveEntry {
  const header = entry.header.length > 0 ? entry.header : undefined;
  return { ...entry, header: withHeaderSet(header, restoredHeader, originOf(entry, identity)) };
}

/** Throws if the limits of the stream would remove its newer messages, or refuse the added ones. */
export function checkRoom(info: Json, added: Json): void {
  const [config, state] = [objectOf(info.config), objectOf(info.state)];
  const count = countOf(added.messages);
  const needed = {
    max_msgs: countOf(state.messages) + count,
    max_bytes: countOf(state.bytes) + countOf(added.bytes) + count * addedHeaderBytes,
  };
  for (const [limit, total] of Object.entries(needed)) {
    if (count > 0 && total > (countOf(config[limit]) || total))
      throw new Error(
        `the saved messages do not fit beside the new ones: raise its ${limit} to at least ${total}`,
      );
  }
}

/** `live` is the configuration of the stream. */
export async function fillCarrier(
  { login, folder }: Target,
  name: string,
  live: Json,
  message: Conversion['message'],
  metadata?: Json,
): Promise<void> {
  const { storage, num_replicas, placement, compression, max_age, max_bytes, allow_msg_ttl } = live;
  const inherited = {
    storage,
    num_replicas,
    placement,
    compression,
    max_age,
    max_bytes,
    allow_msg_ttl,
  };
  const conversion: Conversion = {
    config: () => ({ ...inherited, name, metadata, retention: 'workqueue', discard: 'new' }),
    keepsConsumer: () => false,
    message,
  };
  await bringStream(
    { login, stream: name, replicas: undefined },
    archiveSource(folder, conversion),
  );
}

export async function drainCarrier(
  target: Target,
  name: string,
  onProgress: OnProgress,
): Promise<void> {
  const { login } = target;
  const ask = async (): Promise<string | undefined> => {
    await purgeCopied(target, name);
    const left = countOf(objectOf((await login.insist(`STREAM.INFO.${name}`)).state).messages);
    // An application that updates the stream removes the source, so it is checked each time.
    await setSource(target, name, left > 0);
    return left > 0 ? `${counted(left, 'message')} left in ${name}` : undefined;
  };
  await waitFor(ask, 2 * login.timeoutMs, onProgress);
}

/** A source that was removed and added again continues behind its last copy, and never acknowledges the messages before that. */
async function purgeCopied({ login, stream }: Target, name: string): Promise<void> {
  const { sources } = await login.insist(`STREAM.INFO.${stream}`);
  const source = listOf(sources)
    .map(objectOf)
    .find((one) => one.name === name);
  const copied = countOf(source?.seq);
  if (copied > 0) await login.insist(`STREAM.PURGE.${name}`, { seq: copied + 1 });
}

export async function setSource(
  { login, stream }: Target,
  name: string,
  isWanted: boolean,
): Promise<void> {
  const config = objectOf((await login.insist(`STREAM.INFO.${stream}`)).config);
  const present = listOf(config.sources);
  const others = present.filter((one) => objectOf(one).name !== name);
  // Without a start, a stream that has removed messages would skip all that are older than its last one.
  const sources = isWanted ? [...others, { name, opt_start_seq: 1 }] : others;
  if (sources.length === present.length) return;
  await login.updateStream({ ...config, sources: sources.length > 0 ? sources : undefined });
}
