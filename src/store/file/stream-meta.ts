/** `meta.inf`, `meta.sum` and `meta.key` of a stream. The JSON is the stream layer's. */

import { parseJson } from '../../base/foreign-json.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { commitAlone } from '../commit/commit-alone.ts';
import type { CommitBatch } from '../committer.ts';
import { decodeMeta, encodeMeta, storeNames } from '../format/meta-files.ts';
import { StoreKeys } from './store-keys.ts';
import type { FileStoreParts } from './store-parts.ts';

/** Adds the definition to a batch: both files or none. */
export type WriteMeta = (batch: CommitBatch) => void;

/** Replaces the definition, durably. Rejects when the disk fails; then it is as before. */
export async function writeStreamMeta(parts: FileStoreParts, json: Buffer): Promise<void> {
  await commitAlone(parts.committer, await encodeStreamMeta(parts, json));
}

/** The definition, to be written with what belongs to it. The stream's store is, or was, open. */
export async function encodeStreamMeta(
  parts: FileStoreParts,
  json: Buffer,
): Promise<(batch: Pick<CommitBatch, 'replace'>) => void> {
  const { name, random, path } = parts;
  const keys = new StoreKeys(parts);
  if (keys.encrypted) await keys.open(true);
  const hashed = Buffer.from(name, 'utf8').toString();
  const sealing = keys.meta === undefined ? undefined : { key: keys.meta, random };
  const { meta, sum } = encodeMeta(hashed, json, sealing);
  return (batch) => {
    batch.replace(`${path}/${storeNames.meta}`, meta);
    batch.replace(`${path}/${storeNames.sum}`, sum);
  };
}

/**
 * The JSON; undefined when there is none. Rejects when it does not fit its checksum or no key opens it. A crash between
 * the two files of a change leaves a new definition with the old sum: the definition counts when it reads as JSON.
 */
export async function readStreamMeta(parts: FileStoreParts): Promise<Buffer | undefined> {
  const { directory, name } = parts;
  const meta = await readIfThere(parts.disk, `${directory}/${storeNames.meta}`);
  if (meta === undefined) return undefined;
  const sum = await readIfThere(parts.disk, `${directory}/${storeNames.sum}`);
  const keys = new StoreKeys(parts);
  await keys.open(false);
  try {
    return decodeMeta(name, meta, sum, keys.meta);
  } catch (error) {
    const json = readable(decodeAnyway(name, meta, keys));
    if (json === undefined) throw error;
    return json;
  }
}

function decodeAnyway(name: string, meta: Buffer, keys: StoreKeys): Buffer | undefined {
  for (const key of [keys.meta, undefined]) {
    try {
      return decodeMeta(name, meta, undefined, key);
    } catch {}
  }
  return undefined;
}

function readable(json: Buffer | undefined): Buffer | undefined {
  return parseJson(json?.toString('utf8') ?? '') === undefined ? undefined : json;
}
