/**
 * Names below `<store_dir>/jetstream`, and the three files of a definition: meta.inf (JSON,
 * perhaps sealed), meta.sum (the hash of meta.inf as it is stored) and meta.key. What the JSON says is not
 * known here.
 */

import { HighwayKey, hash64 } from '../../codec/highway-hash.ts';
import type { Random } from '../../platform/clock.ts';
import type { StoreKey } from './cipher.ts';
import { StoreFormatError } from './format-error.ts';

/** The folder of the quarantine with the streams that can be restored. */
export const orphansFolder = 'strays';

export const storeNames = {
  root: 'jetstream',
  streams: 'streams',
  /** Beside `streams`, where no other server looks: the streams that may have stubs. */
  offloaded: 'offloaded.tnatsd',
  consumers: 'obs',
  messages: 'msgs',
  /** The blocks of a replica while it is being repaired. */
  damagedMessages: 'damaged.msgs',
  batches: 'batches',
  /** Raft groups, in the system account. */
  groups: '_js_',
  metaGroup: '_meta_',
  meta: 'meta.inf',
  sum: 'meta.sum',
  key: 'meta.key',
  index: 'index.db',
  ttls: 'thw.db',
  schedules: 'sched.db',
  sources: 'sources.db',
  /** Only here: what is being restored; a restart removes the directory. */
  unfinished: 'restore.unfinished',
  consumerState: 'o.dat',
  /** Only here: what a cluster knows of a stream or consumer. */
  owner: 'owner.tnatsd',
  /** A full purge is under way (III.1). */
  newMessages: '__new_msgs__',
  oldMessages: '__msgs__',
} as const;

export const temporarySuffix = '.tmp';
/** Of a compacted block, and of a definition or key that nats-server has staged. */
export const newSuffix = '.new';
/** Of a file with the next key, until what belongs to it has that key too (store/keys). */
export const stagedSuffix = '.next';

export const blockFileName = (block: number) => `${block}.blk`;
export const blockKeyFileName = (block: number) => `${block}.key`;

/** The number of a block by the name of its file; undefined: it is none. */
export function blockNumber(name: string): number | undefined {
  const digits = /^([1-9]\d{0,9})\.blk$/.exec(name)?.[1];
  const number = digits === undefined ? 0 : Number(digits);
  return number > 0 && number <= 0xffffffff ? number : undefined;
}

/** What a stream's hash is bound to; consumers have both names. A renamed directory is found out. */
export const metaHashNames = {
  stream: (stream: string) => stream,
  consumer: (stream: string, consumer: string) => `${stream}/${consumer}`,
} as const;

export interface MetaFiles {
  readonly meta: Buffer;
  readonly sum: Buffer;
}

/** `hashName`: of `metaHashNames`, as UTF-8. `sealing` when the store is encrypted. */
export function encodeMeta(
  hashName: string,
  json: Buffer,
  sealing?: { readonly key: StoreKey; readonly random: Random },
): MetaFiles {
  const meta = sealing === undefined ? json : sealing.key.seal(json, sealing.random);
  return { meta, sum: metaSum(hashName, meta) };
}

/** 16 hexadecimal digits. */
export function metaSum(hashName: string, meta: Buffer): Buffer {
  return Buffer.from(hash64(HighwayKey.from(hashName), meta).toString('hex'), 'latin1');
}

/**
 * The JSON of a meta.inf. Throws StoreFormatError when the sum does not match or `key` does not open it. nats-server
 * compares the sum of streams only: `sum` undefined takes the file as it is.
 */
export function decodeMeta(
  hashName: string,
  meta: Buffer,
  sum: Buffer | undefined,
  key?: StoreKey,
): Buffer {
  if (sum !== undefined && !sum.equals(metaSum(hashName, meta))) {
    throw new StoreFormatError('meta.inf: checksums do not match');
  }
  return key === undefined ? meta : key.open(meta);
}

/** The folders of an account that have streams. */
export const streamFolders: readonly string[] = [storeNames.streams, storeNames.offloaded];
