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

const partKey = '_tnatsd.saved_part';

export interface EarlierCarrier {
  readonly name: string;
  has(entry: ArchiveEntry): boolean;
}

/** `info` is that of the stream. */
export async function carrierMetadataOf({ folder }: Target, { created }: Json): Promise<Json> {
  const { first_seq, last_seq, last_ts } = (await readDescription(folder)).state;
  const part = { from: await readIdentity(folder), to: created, first_seq, last_seq, last_ts };
  return { [partKey]: JSON.stringify(part) };
}

/** Those that have brought messages of the same saved stream into this one, other than `own`. */
export async function earlierCarriersOf(
  { login, stream, folder }: Target,
  { created }: Json,
  own: string,
): Promise<EarlierCarrier[]> {
  const identity = await readIdentity(folder);
  if (identity === '') return [];
  const earlier: EarlierCarrier[] = [];
  for (const name of await login.whenAvailable(() => login.streamNames())) {
    if (name === own || !isCarrierOf(stream, name)) continue;
    const { metadata } = objectOf((await login.streamInfo(name))?.config);
    const part = parseObject(textOf(objectOf(metadata)[partKey]));
    if (part?.from !== identity || part.to !== created) continue;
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
