/** What a plan is made from: what is stored under one name, what is assigned to it, and what is known of its past. */
import type { AssetId } from '../../context/owner-file.ts';
import type { Departure } from '../group/tombstones.ts';

export interface Stored {
  /** The assignment under which it runs, or what its owner file says. Undefined: there is neither. */
  readonly recorded: AssetId | 'detached' | 'offered' | undefined;
  readonly isRunning: boolean;
  /** Of its definition; 0 if that cannot be read. */
  readonly createdNs: bigint;
  /** Why it cannot be opened. */
  readonly unreadable?: string | undefined;
  /** Its definition cannot be that of what is assigned: somebody made it while the server ran alone. */
  readonly isOtherKind?: boolean;
  /** Of a stream that is offered: some of its consumers have no assignment. */
  readonly hasUnassignedConsumers?: boolean;
  /** A consumer that is not durable. */
  readonly isEphemeral?: boolean;
  /** A consumer that came with the backup which this server is restoring. */
  readonly isFromBackup?: boolean;
}

export interface Assigned {
  readonly id: AssetId;
  /** To this server. */
  readonly isHere: boolean;
  /** Other servers hold its data. */
  readonly isShared: boolean;
  /** The start has found a folder of its Raft group. */
  readonly hasGroupFolder: boolean;
  /** It is a stream or a durable consumer on disk, and only this server holds its data. */
  readonly isOnlyCopy?: boolean;
  /** Of such a stream: as far as anybody knows, no server has created it yet. */
  readonly mayBeUncreated?: boolean;
}

/** The time for which one stream or consumer was assigned to this server. */
export interface Tenure {
  readonly id: AssetId;
  /** The first that was seen; older nats-servers renew it. */
  readonly firstCreatedNs: bigint;
  /** `beforeStart`: the own log had it. `created`: this server saw it made, so it is younger than any files. */
  readonly began: 'beforeStart' | 'afterStart' | 'created';
  /** Its files may have the time of the stream that was backed up. */
  readonly isRestored: boolean;
  /** It was assigned while this process ran, so no earlier process can have had its files. */
  readonly isOfThisRun?: boolean;
  /** `unexplained`: a snapshot lacks it, or it has lost all who held its data. */
  readonly end?: {
    readonly how: Departure | 'unexplained';
    readonly isBeforeStart: boolean;
    /** The server had already caught up with a meta leader since its start. */
    readonly isAfterConfirmed: boolean;
  };
}

export interface Facts {
  readonly kind: 'stream' | 'consumer';
  readonly stored: Stored | undefined;
  readonly assigned: Assigned | undefined;
  /** Oldest first, since the name was reconciled last. */
  readonly tenures: readonly Tenure[];
  /** This server has been as far as a meta leader since its start. */
  readonly isCaughtUp: boolean;
  /** Own ones, and those that other servers have told. */
  tombstoneOf(id: AssetId): Departure | undefined;
  readonly hasAskedForTombstones: boolean;
  /** Another holder runs what is assigned. Undefined: nobody was asked. */
  readonly runsElsewhere: boolean | undefined;
}
