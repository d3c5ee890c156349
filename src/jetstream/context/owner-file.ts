/**
 * A file beside the definition of a stream says which assignment of a cluster the stream's files belong to. The time in
 * the definition cannot say that: nats-server writes its own clock there, or that of a backup, and its older versions
 * give an assignment a new time with every repeated create. nats-server ignores the file, and removes it with the stream.
 *
 * The file also names the Raft group whose log may be ahead of these files. For that purpose a replicated consumer has one too.
 */

import { Buffer } from 'node:buffer';
import { parseObject, textOf } from '../../base/foreign-json.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { isAssetName } from '../config/asset-names.ts';

export const ownerFileName = storeNames.owner;

/** Tells a stream or consumer from others that had its name. Each part may change in its life, but not all at once. */
export interface AssetId {
  readonly createdNs: bigint;
  /** The name of its Raft group. Empty: unknown. */
  readonly group: string;
  /** The subject on which the leader of a stream is asked for messages. Empty: unknown, or a consumer. */
  readonly sync: string;
}

/**
 * `detached`: they were taken out of their cluster, and may have changed without it. `offered`: the same, or they never
 * had one; and the operator wants the cluster of their server to adopt them.
 */
export type RecordedOwner = (AssetId & { readonly isReplicated: boolean }) | 'detached' | 'offered';

export function encodeOwner(owner: RecordedOwner): Buffer {
  if (owner === 'detached') return Buffer.from('{"detached":true}\n');
  if (owner === 'offered') return Buffer.from('{"detached":true,"offered":true}\n');
  const { createdNs, group, sync, isReplicated: replicated } = owner;
  const json = JSON.stringify({ created: rfc3339(createdNs), group, sync, replicated });
  return Buffer.from(`${json}\n`);
}

/** Undefined: there is no file, or it cannot be understood. */
export function decodeOwner(file: Buffer | undefined): RecordedOwner | undefined {
  const { detached, offered, created, group, sync, replicated } =
    parseObject(file?.toString() ?? '') ?? {};
  if (detached === true) return offered === true ? 'offered' : 'detached';
  const createdNs = parseRfc3339(textOf(created));
  if (createdNs === undefined) return undefined;
  return { createdNs, group: textOf(group), sync: textOf(sync), isReplicated: replicated === true };
}

/** `detached`, of a replica that has not taken the rest of its log yet. */
export function encodeDetached(logName: string | undefined): Buffer {
  if (logName === undefined) return encodeOwner('detached');
  return Buffer.from(`${JSON.stringify({ detached: true, group: logName, replicated: true })}\n`);
}

/** The Raft group whose log may have more than the files. */
export function logNameIn(file: Buffer | undefined): string | undefined {
  const { group, replicated } = parseObject(file?.toString() ?? '') ?? {};
  return replicated === true && isAssetName(textOf(group)) ? textOf(group) : undefined;
}
