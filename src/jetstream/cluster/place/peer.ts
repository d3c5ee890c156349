/** A server as placement sees it, and how that is read from its STATSZ. */
import type { StorageType } from '../../stream/stream-config.ts';

export interface Peer {
  readonly name: string;
  readonly cluster: string;
  readonly domain: string;
  /** In lower case. */
  readonly tags: readonly string[];
  /** Bytes that are neither used nor reserved. Undefined: it does not run JetStream. */
  readonly free: Readonly<Record<StorageType, number>> | undefined;
}

export interface ToldPeer extends Peer {
  /** Another one after each start. */
  readonly serverId: string;
}

export function hasTag({ tags }: Peer, tag: string): boolean {
  return tags.includes(tag.trim().toLowerCase());
}

export function freeBytes(limit: number, used: number, reserved: number): number {
  return Math.max(0, limit - Math.max(used, reserved));
}

type Members = Record<string, unknown>;

const membersOf = (value: unknown): Members => Object(value) as Members;
const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');
const numberOf = (value: unknown): number => (typeof value === 'number' ? value : 0);

/** Undefined: it names no server. */
export function decodeStatsz(payload: Buffer): ToldPeer | undefined {
  let told: Members;
  try {
    told = membersOf(JSON.parse(payload.toString('utf8')));
  } catch {
    return undefined;
  }
  const { name, id, cluster, domain, tags } = membersOf(told.server);
  if (typeof name !== 'string' || typeof id !== 'string') return undefined;
  const { config, stats } = membersOf(membersOf(told.statsz).jetstream);
  const free = (kind: string): number =>
    freeBytes(
      numberOf(membersOf(config)[`max_${kind}`]),
      numberOf(membersOf(stats)[kind]),
      numberOf(membersOf(stats)[`reserved_${kind}`]),
    );
  return {
    name,
    serverId: id,
    cluster: textOf(cluster),
    domain: textOf(domain),
    tags: Array.isArray(tags) ? tags.map((tag) => textOf(tag).toLowerCase()) : [],
    free: config && stats ? { file: free('storage'), memory: free('memory') } : undefined,
  };
}
