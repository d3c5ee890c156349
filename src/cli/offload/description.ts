/** The description that ends each object: the account and the definition of its stream at the time of the upload. */

import { errorText } from '../../base/error-text.ts';
import { countOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { decodeStrictly, rawMembers } from '../../base/go-struct-decode.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { isAssetName } from '../../jetstream/config/asset-names.ts';
import { streamConfigShape } from '../../jetstream/config/config-shapes.ts';
import { streamConfigOf } from '../../jetstream/config/decode-config.ts';
import type { StreamConfig } from '../../jetstream/config/stream-config.ts';
import { BadObjectError } from '../../store/offload/bad-object.ts';
import type { HistoryRecord } from '../../store/offload/record-format.ts';
import { Fault, orFault, type SourceBucket } from './source-bucket.ts';
import { lastOf, type SourceObject } from './source-objects.ts';

export interface Description {
  readonly account: string;
  readonly createdNs: bigint;
  readonly config: StreamConfig;
  /** Only in the objects that a restore has written: the id that it copies, and the last message that it will have. */
  readonly restore: { readonly from: string; readonly through: number } | undefined;
}

export class NewerStreamError extends Error {}

export function encodeDescription({ account, createdNs, config, restore }: Description): Buffer {
  return Buffer.from(goJson({ account, created: rfc3339(createdNs), config, restore }));
}

/** Throws for a configuration with unknown fields, because a restore would lose them. */
export function decodeDescription(json: Buffer): Description {
  const { account, created, restore } = parseObject(json.toString()) ?? {};
  const createdNs = parseRfc3339(textOf(created));
  const config = decodeConfig(json);
  if (textOf(account) === '' || createdNs === undefined || !isAssetName(config.name))
    throw new BadObjectError('has an invalid description');
  const { from, through } = objectOf(restore);
  return {
    account: textOf(account),
    createdNs,
    config,
    restore: restore === undefined ? undefined : { from: textOf(from), through: countOf(through) },
  };
}

function decodeConfig(json: Buffer): StreamConfig {
  try {
    const text = rawMembers(json).config?.text ?? '';
    return streamConfigOf(decodeStrictly(Buffer.from(text), streamConfigShape));
  } catch (error) {
    throw new NewerStreamError(`the stream needs a newer version of tnatsd: ${errorText(error)}`);
  }
}

/** Reads it from the record, or from the object with the newest messages that has a readable one. Otherwise it resolves with the first fault. */
export async function newestDescription(
  bucket: SourceBucket,
  objects: readonly SourceObject[],
  record: HistoryRecord | undefined,
  triesMax: number,
): Promise<Description | Fault> {
  if (record !== undefined && record.last >= lastOf(objects))
    return decodeDescription(Buffer.from(record.description));
  let fault: Fault | undefined;
  for (const object of objects.toSorted((a, b) => b.last - a.last).slice(0, triesMax)) {
    const found = await orFault(object, async () => {
      const table = await bucket.tableOf(object);
      const sealed = await bucket.get(object, table.descriptionRange(object.size));
      return decodeDescription(table.decodeDescription(sealed));
    });
    if (!(found instanceof Fault)) return found;
    fault ??= found;
  }
  return fault ?? new Fault('there are no objects');
}

/** Undefined unless these objects are the part that a restore has uploaded so far. */
export function unfinishedText({ restore }: Description, last: number): string | undefined {
  if (restore === undefined || last >= restore.through) return undefined;
  return `it is an unfinished restore of ${restore.from}, which goes on to sequence ${restore.through}`;
}
