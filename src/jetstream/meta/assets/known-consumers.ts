/**
 * Whether this server knows all consumers of a stream. Only then may it skip or remove a message for lack of interest.
 *
 * Silence of the meta leader proves nothing, so the stream's own log decides. Each time a consumer of an interest stream is
 * assigned, the stream's leader proposes there the position that it has reached in the meta group's log. The consumer is confirmed
 * when that entry is committed (consumer-in-effect.ts). Every later leader has the entry, and knows all consumers only once its
 * own assignments have reached that position and it has followed them.
 */

import { settingsOf } from '../../config/consumer-settings.ts';
import { isBefore, type MetaPosition, noPosition } from '../../replication/replica.ts';
import { StreamReplica } from '../../replication/stream/stream-replica.ts';
import type { StreamContext } from '../../stream/stream-context.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { AssetRecord } from './asset-record.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'meta'>;

/** The position in the log of a stream, as far as this server has applied it. */
export function loggedPosition({ replica }: StreamContext): MetaPosition {
  return replica instanceof StreamReplica ? replica.config.position : noPosition;
}

/** While its retention changes, one of its members may have the old one and another the new one. */
export function mayGoByInterest(
  { meta }: Pick<ClusterView, 'meta'>,
  stream: StreamContext,
): boolean {
  const assigned = meta.applied.stream(stream.account.name, stream.name);
  return stream.config.retention === 'interest' || assigned?.config.retention === 'interest';
}

export class KnownConsumers {
  /** Streams of which every assigned consumer is open here. Their reconcilers add and delete them. */
  readonly complete = new WeakSet<StreamContext>();
  private readonly cluster: ClusterView;
  /** Those that were told to wait for the meta group. */
  private readonly doubting = new Set<StreamContext>();
  /** Streams of which a consumer was assigned since `proceed`. */
  private readonly changed = new Set<AssetRecord>();

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  /** Hot: asked for each message of an interest stream. */
  knowsAll(stream: StreamContext): boolean {
    const { meta } = this.cluster;
    if (meta.state === 'current' && !isBefore(meta.position, loggedPosition(stream)))
      return this.complete.has(stream);
    this.doubting.add(stream);
    return false;
  }

  /** A consumer of this stream has another assignment. */
  onAssigned(stream: AssetRecord): void {
    this.changed.add(stream);
  }

  /** The meta group has applied what it can, and the assignments can be followed. */
  proceed(): void {
    const { js, meta } = this.cluster;
    for (const { running } of this.changed) {
      if (
        running?.replica instanceof StreamReplica &&
        mayGoByInterest(this.cluster, running.stream)
      )
        running.replica.config.proposePosition();
    }
    this.changed.clear();
    if (meta.state !== 'current') return;
    for (const { account, name, closed } of this.doubting)
      if (!closed) js.account(account.name)?.streams.get(name)?.consumers.onKnown();
    this.doubting.clear();
  }

  /** Filters that this server has failed to take over may be confirmed by another one. */
  onReconciled(records: readonly AssetRecord[]): void {
    for (const record of records) {
      if (record.error === undefined) continue;
      const { running, wanted } = record;
      if (wanted?.kind !== 'consumer') continue;
      if (running?.consumer === undefined || running.stream.replica === undefined) continue;
      if (settingsOf(wanted.config).filters.join() !== running.consumer.settings.filters.join())
        this.complete.delete(running.stream);
    }
  }
}
