/** The metadata of a stream whose old messages move to a bucket. */
import type { Random } from '../../platform/clock.ts';
import { isOffloadId } from '../../store/lineage.ts';
import { type FeatureKey, valueIn } from './feature-keys.ts';
import type { StreamConfig } from './stream-config.ts';

export const offloadKey: FeatureKey<'s3'> = {
  name: 'tnatsd.offload',
  takes: '"s3" or "none"',
  off: 'none',
  parse: (text) => (text === 's3' ? text : undefined),
};

export const localBytesKey: FeatureKey<number> = {
  name: 'tnatsd.offload.local_bytes',
  takes: 'a positive size, such as "1048576", "256MB" or "2GB"',
  off: undefined,
  parse(text) {
    // The units are those of the configuration file: 1K is 1000, and 1KB and 1KiB are 1024.
    const [, number, unit = ' ', binary] =
      /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?b?)|b)?$/.exec(text.toLowerCase()) ?? [];
    const bytes = Math.floor(Number(number) * (binary ? 1024 : 1000) ** ' kmgt'.indexOf(unit));
    return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : undefined;
  },
};

/** The server sets it. It names the folder of the stream's objects. */
export const offloadIdKey = '_nats.tnatsd.offload_id';
export const requiredLevelKey = '_nats.req.level';
/** No server without this feature serves a stream that requires this API level, or gives a stream this level. */
export const offloadLevel = '1000';

type WithMetadata = Pick<StreamConfig, 'metadata'>;

export function wantsOffload({ metadata }: WithMetadata): boolean {
  return valueIn(offloadKey, metadata) !== undefined;
}

export function localBytesOf({ metadata }: WithMetadata): number {
  return valueIn(localBytesKey, metadata) ?? 2 ** 30;
}

/** Undefined: the stream has neither stubs nor objects. */
export function offloadIdOf({ metadata }: WithMetadata): string | undefined {
  const id = metadata?.get(offloadIdKey) ?? '';
  return metadata?.get(requiredLevelKey) === offloadLevel && isOffloadId(id) ? id : undefined;
}

/** The id of a stream that is created, or updated from `old`. It never comes from a client, so no two streams share objects. */
export function nextOffloadId(
  config: StreamConfig,
  old: StreamConfig | undefined,
  random: Random,
): string | undefined {
  if (config.metadata?.has(offloadKey.name) !== true) return undefined;
  return (
    (old && offloadIdOf(old)) ??
    (wantsOffload(config) ? random.bytes(16).toString('hex') : undefined)
  );
}

/** What `max_bytes` reserves of a server's storage. */
export function reservedBytesOf(config: Pick<StreamConfig, 'max_bytes' | 'metadata'>): bigint {
  const { max_bytes } = config;
  return wantsOffload(config) && max_bytes > localBytesOf(config)
    ? BigInt(localBytesOf(config))
    : max_bytes;
}
