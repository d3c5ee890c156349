/**
 * What a server writes into the metadata of streams and consumers: the API level that the configuration needs
 * is stored (`_nats.req.level`); its own version and level, and the features that it has switched on, are only told.
 */

import type { Feature } from '../../base/features.ts';
import { zeroTimeText } from '../../base/rfc3339.ts';
import { apiLevel, natsVersion } from '../../base/version.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { featuresOf, isOffloaded } from './feature-keys.ts';
import { offloadIdKey, offloadLevel, requiredLevelKey } from './offload-keys.ts';
import type { StreamConfig } from './stream-config.ts';

const versionKey = '_nats.ver';
const levelKey = '_nats.level';
const activeKey = '_nats.tnatsd.active';

interface ReportedStream {
  readonly config: StreamConfig;
  readonly offload?: { readonly lineage: { readonly history: string } } | undefined;
  readonly replica:
    | { hasMemberWithout(feature: Feature, evenSilent: boolean): boolean }
    | undefined;
}

type Metadata = Map<string, string> | undefined;

function withLevel(metadata: Metadata, level: number): Map<string, string> {
  const set = withoutDynamic(metadata);
  set.set(requiredLevelKey, String(level));
  return set;
}

function withoutDynamic(metadata: Metadata): Map<string, string> {
  const copy = new Map(metadata);
  copy.delete(versionKey);
  copy.delete(levelKey);
  copy.delete(activeKey);
  return copy;
}

/** The level that a stream's configuration needs. */
export function requiredStreamLevel(config: StreamConfig): number {
  if (config.allow_batched) return 4;
  const { allow_msg_counter, allow_atomic, allow_msg_schedules, persist_mode } = config;
  if (allow_msg_counter || allow_atomic || allow_msg_schedules || persist_mode === 'async')
    return 2;
  return config.allow_msg_ttl || (config.subject_delete_marker_ttl ?? 0n) > 0n ? 1 : 0;
}

export function setStreamLevel(config: StreamConfig): void {
  config.metadata = withLevel(config.metadata, requiredStreamLevel(config));
}

/** The configuration with this id and its level, or without both. */
export function withOffloadId(config: StreamConfig, id: string | undefined): StreamConfig {
  const hasEither =
    config.metadata?.has(offloadIdKey) || config.metadata?.get(requiredLevelKey) === offloadLevel;
  if (id === undefined && !hasEither) return config;
  const metadata = withLevel(config.metadata, requiredStreamLevel(config));
  if (id === undefined) metadata.delete(offloadIdKey);
  else metadata.set(offloadIdKey, id).set(requiredLevelKey, offloadLevel);
  return { ...config, metadata };
}

export function requiredConsumerLevel(config: ConsumerConfig): number {
  if (config.ack_policy === 'flow_control') return 4;
  const { pause_until, priority_policy, priority_timeout, priority_groups } = config;
  const paused = pause_until !== undefined && pause_until !== zeroTimeText;
  const grouped =
    (priority_policy ?? 'none') !== 'none' ||
    (priority_timeout ?? 0n) !== 0n ||
    (priority_groups ?? []).length > 0;
  return paused || grouped ? 1 : 0;
}

export function setConsumerLevel(config: ConsumerConfig): void {
  config.metadata = withLevel(config.metadata, requiredConsumerLevel(config));
}

/** The same with what is only told. `isVoid`: the promise of that feature does not hold now. */
export function reported<Config extends StreamConfig | ConsumerConfig>(
  config: Config,
  isVoid: (feature: Feature) => boolean = () => false,
): Config {
  const metadata = new Map(config.metadata);
  const active = featuresOf(config)
    .filter((feature) => !isVoid(feature))
    .join();
  if (active === '') metadata.delete(activeKey);
  else metadata.set(activeKey, active);
  metadata.set(versionKey, natsVersion);
  metadata.set(levelKey, String(apiLevel));
  return { ...config, metadata };
}

/** Any member answers reads, so a stream keeps a promise only if all its members have the feature. */
export function reportedOfStream({ config, replica, offload }: ReportedStream): StreamConfig {
  const shown = reported(config, (feature) => replica?.hasMemberWithout(feature, false) === true);
  // Operators and backups need the id under which the stream is in the bucket now.
  if (offload !== undefined) shown.metadata?.set(offloadIdKey, offload.lineage.history);
  return shown;
}

/** Takes over what another configuration says of levels, to compare the two without it. */
export function copyLevel<Config extends { metadata?: Metadata }>(
  config: Config,
  from: Config,
): Config {
  const metadata = withoutDynamic(config.metadata);
  const level = from.metadata?.get(requiredLevelKey);
  if (level === undefined) metadata.delete(requiredLevelKey);
  else metadata.set(requiredLevelKey, level);
  return { ...config, metadata: metadata.size === 0 ? undefined : metadata };
}

/** False: this server is too old for what is stored. */
export function supportsRequiredLevel(config: StreamConfig | ConsumerConfig): boolean {
  const level = config.metadata?.get(requiredLevelKey);
  if (level === undefined || level === '' || isOffloaded(config)) return true;
  return /^[+-]?\d+$/.test(level) && Number(level) <= apiLevel;
}
