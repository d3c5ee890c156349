/** A server as placement sees it, and how that is read from its STATSZ. */
import type { Feature } from '../../../base/features.ts';
import { listOf, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { StorageType } from '../../config/stream-config.ts';

export interface Peer {
  readonly name: string;
  readonly cluster: string;
  readonly domain: string;
  /** In lower case. */
  readonly tags: readonly string[];
  /** Bytes that are neither used nor reserved. Undefined: it does not run JetStream. */
  readonly free: Readonly<Record<StorageType, number>> | undefined;
  /** What it may have in all. */
  readonly limits?: Readonly<Record<StorageType, number>>;
  /** What it can do beyond nats-server. Undefined: everything. */
  readonly features?: readonly Feature[];
}

export interface ReportedPeer extends Peer {
  /** Another one after each start. */
  readonly serverId: string;
}

export function hasTag({ tags }: Peer, tag: string): boolean {
  return tags.includes(tag.trim().toLowerCase());
}

export function freeBytes(limit: number, used: number, reserved: number): number {
  return Math.max(0, limit - Math.max(used, reserved));
}

/** Limits may be beyond what is exact. */
const numberOf = (value: unknown): number => (Number.isFinite(value) ? (value as number) : 0);

/** Undefined: it names no server. */
export function decodeStatsz(payload: Buffer): ReportedPeer | undefined {
  const reported = parseObject(payload.toString('utf8')) ?? {};
  const { name, id, cluster, domain, tags } = objectOf(reported.server);
  if (typeof name !== 'string' || typeof id !== 'string') return undefined;
  const { config, stats } = objectOf(objectOf(reported.statsz).jetstream);
  const free = (kind: string): number =>
    freeBytes(
      numberOf(objectOf(config)[`max_${kind}`]),
      numberOf(objectOf(stats)[kind]),
      numberOf(objectOf(stats)[`reserved_${kind}`]),
    );
  return {
    name,
    serverId: id,
    cluster: textOf(cluster),
    domain: textOf(domain),
    tags: listOf(tags).map((tag) => textOf(tag).toLowerCase()),
    free: config && stats ? { file: free('storage'), memory: free('memory') } : undefined,
    limits: {
      file: numberOf(objectOf(config).max_storage),
      memory: numberOf(objectOf(config).max_memory),
    },
  };
}
