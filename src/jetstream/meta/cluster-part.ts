/** How the parts of clustered JetStream hear of what happens. */
import type { Consumer } from '../consumer/consumer.ts';
import type { Stream } from '../local/stream.ts';
import type { Replica } from '../replication/replica.ts';
import type { Assignment, MetaOp } from './group/assignment.ts';

/** A stream or consumer that runs on this server: the same object for as long as it does. */
export interface LocalAsset {
  /** The one that it was last brought in line with. */
  readonly assignment: Assignment;
  readonly stream: Stream;
  readonly consumer: Consumer | undefined;
  /** Undefined while it runs alone. Another one with each new group name. */
  readonly replica: Replica | undefined;
  /** It existed before, and was not created empty for its assignment. */
  readonly wasThere: boolean;
  /** It serves clients: alone, or as the leader of its group. */
  readonly leads: boolean;
  /** It replaced another leader a moment ago, so other servers may not know its subscriptions yet. */
  readonly hasJustTakenOver: boolean;
}

/** All optional. */
export interface ClusterPart {
  /** This server has become the meta leader, with everything applied, or is it no more. */
  onMetaLeader?(leads: boolean): void;
  /** The meta group has another leader, or none, or other members. */
  onMetaChange?(): void;
  /** A change of the meta group's members is applied. `isNews`: not by a start or a catch-up. */
  onMetaPeer?(change: 'add' | 'remove', peer: string, isNews: boolean): void;
  /** A server with JetStream is there that was unknown, offline, or another process. */
  onPeerArrived?(): void;
  /** On the meta leader: an operator has asked to move everything off this server. */
  onEvacuate?(peer: string): void;
  /** A connection to a hub works, in the system account. */
  onHubConnected?(): void;
  /** Of a remote with `jetstream_cluster_migrate`. */
  onHubReach?(account: string, isCutOff: boolean): void;
  /** On the meta leader. `before`: what had the name in `meta.proposed`. */
  onProposed?(op: MetaOp, before: Assignment | undefined): void;
  /** It follows a new assignment, or its group has another leader or other members. */
  onAssetChange?(asset: LocalAsset): void;
  onAssetLeader?(asset: LocalAsset, leads: boolean): void;
  /** It does not run here any more. */
  onAssetGone?(asset: LocalAsset): void;
  stop?(): void;
}
