/** Whether the members of a group can do what its stream or consumer has switched on. A nats-server that places it does not ask. */
import type { Feature } from '../../base/features.ts';
import type { Timer } from '../../platform/clock.ts';
import type { RaftCore } from '../../raft/raft-core.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { featurePrefix, featuresOf } from '../config/feature-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { ReplicaParts } from './replica.ts';

type KnownPeers = Pick<ReplicaParts, 'hasFeature' | 'isKnown'>;

interface ConfiguredAsset {
  readonly host: JetStreamHost;
  readonly config: StreamConfig | ConsumerConfig;
}

/** Every server has said what it can do by then. */
const knownAfterMs = 15_000;

export class MemberFeatures {
  private readonly core: () => RaftCore;
  private readonly peers: KnownPeers;
  private timer: Timer | undefined;
  private hasWarned = false;

  constructor(core: () => RaftCore, peers: KnownPeers) {
    this.core = core;
    this.peers = peers;
  }

  /** See `GroupMembership.hasMemberWithout`. */
  isLacking(feature: Feature, evenSilent: boolean): boolean {
    const core = this.core();
    return core.members.peers.some(
      (peer) =>
        !this.peers.hasFeature(peer, feature) &&
        (evenSilent || this.peers.isKnown(peer) || core.progressOf(peer) !== undefined),
    );
  }

  /** This member leads: warns once if another one lacks what is switched on. */
  watch(asset: ConfiguredAsset, label: string): void {
    const { timers, logger } = asset.host;
    if (this.hasWarned || featuresOf(asset.config).length === 0) return;
    this.timer ??= timers.after(knownAfterMs, () => {
      this.timer = undefined;
      const lacking = featuresOf(asset.config).find((feature) => this.isLacking(feature, false));
      if (lacking === undefined) return;
      this.hasWarned = true;
      logger.warn(
        `JetStream ${label} has a replica on a server that does not support ${featurePrefix}${lacking}, so that feature is not guaranteed: ` +
          'upgrade that server, or move the stream to other servers',
      );
    });
  }

  close(): void {
    this.timer?.clear();
  }
}
