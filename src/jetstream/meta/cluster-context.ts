/**
 * The interface through which the parts of clustered JetStream see the whole (jetstream-cluster.ts). Each
 * picks the members that it needs.
 */

import type { InternalClient } from '../../deliver/internal-client.ts';
import type { Waits } from '../../platform/waits.ts';
import type { PeerId } from '../../raft/words.ts';
import type { Listed } from '../api/catalog.ts';
import type { Neighbour } from '../config/check-consumer-capacity.ts';
import type { Condition } from '../context/condition.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { Stream } from '../local/stream.ts';
import type { CheckExchange } from '../replication/check/check-exchange.ts';
import type { AccountTransports } from '../replication/driver/account-transports.ts';
import type { RaftGroup } from '../replication/driver/raft-group.ts';
import type { RaftGroups } from '../replication/driver/raft-groups.ts';
import type { Handover } from '../replication/replica.ts';
import type { AssetInfos } from './assets/asset-infos.ts';
import type { JetStreamClusterHost } from './cluster-host.ts';
import type { ClusterPart, LocalAsset } from './cluster-part.ts';
import type { ClusterResponses } from './cluster-responses.ts';
import type { Assignment, StreamAssignment } from './group/assignment.ts';
import type { MetaGroup } from './group/meta-group.ts';
import type { PossibleLosses } from './loss/possible-losses.ts';
import type { Peers } from './place/peer-sets.ts';
import type { PeerTable } from './place/peer-table.ts';
import type { Planner } from './place/place-group.ts';
import type { RememberedPeers } from './place/remembered-peers.ts';
import type { Questions } from './questions.ts';
import type { Tenure } from './reconcile/facts.ts';
import type { GroupFolders } from './reconcile/group-folders.ts';
import type { ClusterInfo } from './status/cluster-info.ts';

export interface ClusterContext {
  readonly js: JetStream;
  readonly host: JetStreamClusterHost;
  /** The name of the cluster. */
  readonly name: string;
  /** The id of this server in all groups. */
  readonly self: PeerId;
  /** A client in the system account. */
  readonly system: InternalClient;
  readonly groups: RaftGroups;
  /** The folder of all Raft groups, below the store directory. */
  readonly groupsPath: string;
  readonly transports: AccountTransports;
  readonly meta: MetaGroup;
  readonly assets: AssetDirectory;
  readonly peers: PeerDirectory;
  readonly readers: ReaderList;
  readonly remembered: RememberedPeers;
  readonly infos: AssetInfos;
  readonly responses: ClusterResponses;
  readonly questions: Questions;
  readonly delays: Waits;
  /** Notified when the assignments, or what runs on this server, may have changed. */
  readonly changes: Condition;
  readonly checks: CheckExchange;
  /** See clock/clock-watch.ts. */
  readonly clockWatch: { readonly allowsStreams: boolean; isWrongOn(peer: PeerId): boolean };
  /** See group/unknown-streams.ts. */
  readonly unknownStreams: { readonly hasOtherHistory: boolean };
  /** See loss/stream-creations.ts. */
  readonly creations: {
    isKnownAsCreated(stream: StreamAssignment): boolean;
    mayBeUncreated(stream: StreamAssignment, tenure: Tenure | undefined): boolean;
    beginAgain(stream: StreamAssignment): Promise<void>;
  };
  readonly losses: PossibleLosses;
  /** See loss/store-progress.ts. */
  readonly progress: {
    readonly isFirstRun: boolean;
    mayHaveHadFiles(consumer: Assignment): boolean;
  };
  /** See handovers.ts. */
  readonly handovers: {
    of(asset: LocalAsset): Handover;
    handOver(group: RaftGroup, candidates: Peers, asset?: LocalAsset): Promise<string | undefined>;
    endReads(streams: readonly Stream[]): Promise<void>;
    onStreamDeleted(assignment: Assignment): void;
  };
  readonly isStopped: boolean;
  /** Registers a part, which is notified of events from now on. */
  add<Part extends ClusterPart>(part: Part): Part;
  notify(event: (part: ClusterPart) => void): void;
  /** This server was removed from the cluster. */
  leave(): void;
}

/** The streams and consumers that run on this server (assets/local-assets.ts). */
export interface AssetDirectory {
  readonly adoptionError: string | undefined;
  readonly groupFolders: GroupFolders;
  /** No reconciliation is due or under way. */
  readonly isIdle: boolean;
  /** The streams that are offline because only this server had them, and their files are gone. */
  missingStreams(): Iterable<StreamAssignment>;
  of(assignment: Assignment): LocalAsset | undefined;
  all(): Iterable<LocalAsset>;
  /** Why this server has failed to follow the assignment. */
  errorOf(assignment: Assignment): string | undefined;
  /** Why it does not run here, and will not in a moment. */
  offlineReasonOf(assignment: Assignment): string | undefined;
  /** That reason, if it is that the files of its stream are gone. */
  missingReasonOf(assignment: Assignment): string | undefined;
  /** This server is taking the backup from which its stream is made. */
  awaitsBackup(assignment: Assignment): boolean;
  /** Its newest assignment is not followed yet. */
  isChanging(assignment: Assignment): boolean;
  /**
   * For an asset that this server leads: whether a client that requests it again may be told that it exists.
   */
  isInEffect(assignment: Assignment): Promise<boolean>;
  /** Has a stream and its consumers reconciled again. */
  revisit(account: string, stream: string): void;
  /** Begins the work that is due. */
  proceed(): void;
}

/** The consumers of a stream that have no assignment, on whatever servers (readers/readers.ts). */
export interface ReaderList {
  count(account: string, stream: string): number;
  of(account: string, stream: string): Iterable<Neighbour>;
  listed(account: string, stream: string): Listed[];
}

/** The servers of the cluster, and which of them are to run what (peers/cluster-peers.ts). */
export interface PeerDirectory {
  readonly table: PeerTable;
  /** Only the meta leader knows enough to plan. */
  readonly planner: Planner;
  clusterInfo(assignment: Assignment): ClusterInfo;
  /** Whether the group's peers are changing, and this one is not known to have the stream's messages. Only the leader knows. */
  isBeingFilled(asset: LocalAsset, peer: PeerId): boolean;
}
