/**
 * Deletes ephemeral consumers whose only server is gone, while their stream goes on elsewhere. Their clients then get "consumer not
 * found", on which they create a new one. They would wait for that server as long as it is away if they got "consumer is offline".
 */
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { accountOf } from '../group/assignment.ts';
import { involvedPeers } from '../place/peer-sets.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'meta'>;

const lookMs = 1000;
/** Before a client that has missed two heartbeats asks for its consumer. */
export const strandedMs = 5000;

/** How long the server of the consumer may be silent. */
function patienceMs(config: ConsumerConfig, stream: StreamConfig): number {
  if (config.durable_name) return Number.POSITIVE_INFINITY;
  const inactiveMs = Math.max(strandedMs, Number(config.inactive_threshold ?? 0n) / 1e6);
  // Its end would remove the messages that wait for it.
  if (stream.retention === 'interest') return inactiveMs;
  // A client replaces a watch without asking, and it goes on sooner if its server comes back with its files.
  const isStoredWatch =
    config.deliver_subject && config.ack_policy === 'none' && !config.mem_storage;
  return isStoredWatch ? inactiveMs : strandedMs;
}

export class StrandedConsumers implements ClusterPart {
  private readonly cluster: ClusterView;
  private timer: Timer | undefined;
  /** Counted in looks, so that a meta leader which was paused does not blame the others. */
  private readonly silentMs = new Map<PeerId, number>();

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  onMetaLeader(leads: boolean): void {
    this.stop();
    if (leads) this.timer = this.cluster.js.host.timers.every(lookMs, () => this.look());
  }

  stop(): void {
    this.timer?.clear();
    this.silentMs.clear();
  }

  private look(): void {
    const { js, self, meta } = this.cluster;
    const { core } = meta.group;
    const nowMs = js.host.clock.monotonicMs();
    const before = new Map(this.silentMs);
    this.silentMs.clear();
    for (const peer of core.members.peers) {
      const heardMs = core.progressOf(peer)?.lastContactMs ?? Number.NEGATIVE_INFINITY;
      if (peer !== self && nowMs - heardMs > 2 * lookMs)
        this.silentMs.set(peer, (before.get(peer) ?? lookMs) + lookMs);
    }
    if ([...this.silentMs.values()].some((ms) => ms >= strandedMs)) this.deleteStranded();
  }

  private deleteStranded(): void {
    const { js, meta } = this.cluster;
    const { silentMs } = this;
    const stranded = [...meta.proposed.all()].filter((one) => {
      if (one.kind !== 'consumer' || one.unsupported !== undefined) return false;
      const peers = involvedPeers(one.group);
      if (peers.length !== 1 || !silentMs.has(peers[0]!)) return false;
      const stream = meta.proposed.stream(accountOf(one), one.stream);
      // MQTT looks after its own consumers.
      if (stream === undefined || stream.stream.startsWith('$MQTT')) return false;
      const goesOn = stream.group.peers.some((peer) => !silentMs.has(peer));
      return goesOn && silentMs.get(peers[0]!)! >= patienceMs(one.config, stream.config);
    });
    for (const one of stranded)
      meta.propose({ op: 'remove', assignment: { ...one, subject: undefined, reply: undefined } });
    if (stranded.length === 0) return;
    js.host.logger.notice(
      `JetStream cluster deletes ephemeral consumers whose server is gone, so that their clients create new ones: ${stranded.length}`,
    );
  }
}
