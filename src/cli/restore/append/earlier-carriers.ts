/**
 * Two backups of one stream, or a backup and its copy in the quarantine, have messages in common. So each carrier notes in its metadata
 * which part of which stream it has brought, and a later one leaves that part out.
 */
import { countOf, type Json, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { nanosToBigInt } from '../../../base/nanos.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { isCarrierOf } from '../../../jetstream/config/carriers.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readDescription, readIdentity } from '../../backup/saved-contents.ts';
import type { NamedStream } from '../../client/named-stream.ts';

const partKey = '_tnatsd.saved_part';
/** The result of `settledDeliveries` before the carrier has brought anything. */
export const settledKey = '_tnatsd.settled';
/** The same for `unsettledRemovals`. A carrier of 0.10.0 has neither. */
export const removedKey = '_tnatsd.removed';

export interface EarlierCarrier {
  readonly name: string;
  has(entry: ArchiveEntry): boolean;
}

/** The deliveries of the stream's consumers that are no longer pending. */
export async function settledDeliveries({ login, stream }: NamedStream): Promise<number> {
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  return infos.reduce(
    (sum, { delivered, num_ack_pending }) =>
      sum + countOf(objectOf(delivered).consumer_seq) - countOf(num_ack_pending),
    0,
  );
}

/** How many messages have left a stream with this state although no consumer has done them, as by a purge. */
export const unsettledRemovals = (state: Json, settled: number): number =>
  countOf(state.last_seq) - countOf(state.messages) - settled;

/** The infos of the carriers that were made for the stream with this info. */
export async function carriersOf({ login, stream }: Target, { created }: Json): Promise<Json[]> {
  const infos: Json[] = [];
  for (const name of await login.whenAvailable(() => login.streamNames())) {
    const info = isCarrierOf(stream, name) ? await login.streamInfo(name) : undefined;
    if (info && Date.parse(textOf(info.created)) >= Date.parse(textOf(created))) infos.push(info);
  }
  return infos;
}

/** `info` is that of the stream. */
export async function carrierMetadataOf({ folder }: Target, { created }: Json): Promise<Json> {
  const { first_seq, last_seq, last_ts } = (await readDescription(folder)).state;
  const part = { from: await readIdentity(folder), to: created, first_seq, last_seq, last_ts };
  return { [partKey]: JSON.stringify(part) };
}

/** Those that have brought messages of the same saved stream into this one, other than `own`. */
export async function earlierCarriersOf(
  target: Target,
  info: Json,
  own: string,
): Promise<EarlierCarrier[]> {
  const identity = await readIdentity(target.folder);
  if (identity === '') return [];
  const earlier: EarlierCarrier[] = [];
  for (const { config } of await carriersOf(target, info)) {
    const [name, { metadata }] = [textOf(objectOf(config).name), objectOf(config)];
    if (name === own) continue;
    const part = parseObject(textOf(objectOf(metadata)[partKey]));
    if (part?.from !== identity || part.to !== info.created) continue;
    // A stream that has come back from the bucket may have used its sequences again.
    const lastNs = parseRfc3339(textOf(part.last_ts)) ?? 0n;
    const has = ({ sequence, timeHi, timeLo }: ArchiveEntry): boolean =>
      sequence >= countOf(part.first_seq) &&
      sequence <= countOf(part.last_seq) &&
      nanosToBigInt(timeHi, timeLo) <= lastNs;
    earlier.push({ name, has });
  }
  return earlier;
}
