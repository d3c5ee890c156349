/**
 * What the meta group agrees on: which streams and consumers there are, and on which servers. The wire objects have
 * nats-server's names. They are never changed: a change is a copy that is proposed.
 */

import type { JsonText } from '../../../base/go-json.ts';
import { isAssetName } from '../../config/asset-names.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type {
  Placement,
  RetentionPolicy,
  StorageType,
  StreamConfig,
} from '../../config/stream-config.ts';
import type { Requester } from '../../context/requester.ts';

/** What a cancelled move goes back to. */
export interface GroupOrigin {
  readonly peers: readonly string[];
  readonly cluster?: string | undefined;
  readonly replicas: number;
  readonly placement?: Placement | undefined;
  readonly retention?: RetentionPolicy | undefined;
}

/** Where a group that is scaled or moved shall end. */
export interface DesiredGroup {
  readonly created: string;
  readonly id: string;
  readonly term?: number | undefined;
  readonly peers: readonly string[];
  readonly cluster?: string | undefined;
  readonly preferred?: string | undefined;
  readonly scale_down?: boolean | undefined;
  readonly move?: boolean | undefined;
  readonly cancel_move?: boolean | undefined;
  readonly removed?: readonly string[] | undefined;
  /** Those that are known to hold the data. */
  readonly members?: readonly string[] | undefined;
  readonly origin?: GroupOrigin | undefined;
  /** Of a stream: the server that gets one replica. The old replica stays until this one has everything. */
  readonly tnatsd_to?: string | undefined;
  /** Of a stream with one replica: its old server, until the stream and its consumers have arrived (peers/old-copies.ts). */
  readonly tnatsd_from?: string | undefined;
  /** Of a consumer: its Raft group has only the desired peer left, and the other peers are spares (peers/old-copies.ts). */
  readonly tnatsd_spares?: boolean | undefined;
}

export interface AssignedGroup {
  readonly name: string;
  /** Who must run the stream or consumer now. */
  readonly peers: readonly string[];
  readonly store: StorageType;
  readonly cluster?: string | undefined;
  readonly preferred?: string | undefined;
  readonly scale_up?: boolean | undefined;
  readonly excluded?: readonly string[] | undefined;
  readonly desired?: DesiredGroup | undefined;
}

interface Assigned extends Requester {
  /** Of the stream, also for a consumer. */
  readonly stream: string;
  /** RFC 3339. Tells it from others that had its name. */
  readonly created: string;
  readonly group: AssignedGroup;
  /** Why this server cannot run it. Not on the wire. */
  readonly unsupported?: string | undefined;
}

export interface StreamAssignment extends Assigned {
  readonly kind: 'stream';
  /** One that was decoded is written as it came, with fields that this server does not know. */
  readonly config: StreamConfig;
  /** Where its leader is asked for messages. */
  readonly sync: string;
  /** It is made from a backup. */
  readonly restore_state?: JsonText | undefined;
  /** The server that receives its backup, until the restore has finished (assign/unfinished-restores.ts). */
  readonly tnatsd_restoring?: string | undefined;
  /** No server has reported yet that it runs the stream, so a server without its files has lost nothing (loss/stream-creations.ts). */
  readonly tnatsd_creating?: boolean | undefined;
}

export interface ConsumerAssignment extends Assigned {
  readonly kind: 'consumer';
  readonly name: string;
  readonly config: ConsumerConfig;
  /** Where it stood in a backup. */
  readonly state?: JsonText | undefined;
}

export type Assignment = StreamAssignment | ConsumerAssignment;

/** The account that is meant: the one from which the client's own imports the API, if it does. */
export function accountOf({ client }: Pick<Requester, 'client'>): string {
  return client.svc || client.acc || '';
}

/** For clients, such a stream does not exist yet. */
export function isBeingRestored(assignment: Assignment | undefined): boolean {
  return assignment?.kind === 'stream' && assignment.tnatsd_restoring !== undefined;
}

/** One server that stays where it is needs no Raft group. */
export function isReplicated({ peers, desired }: AssignedGroup): boolean {
  return peers.length > 1 || desired !== undefined;
}

/** The name of its Raft group. Undefined: it has none. */
export function logNameOf(group: AssignedGroup): string | undefined {
  return isReplicated(group) ? group.name : undefined;
}

/** As the log names it: `account > stream > consumer`. */
export function labelOf(assignment: Assignment): string {
  const ofStream = `${accountOf(assignment)} > ${assignment.stream}`;
  return assignment.kind === 'stream' ? ofStream : `${ofStream} > ${assignment.name}`;
}

/** Throws unless its names can be those of folders: they come from another server. */
export function checkNames(assignment: Assignment): void {
  const own = assignment.kind === 'stream' ? assignment.stream : assignment.name;
  if (!isAssetName(own) || !isAssetName(assignment.group.name)) throw new Error('invalid name');
}

/** A change of assignments. Consumers are updated by `assign`. */
export type MetaOp =
  | { readonly op: 'assign' | 'remove'; readonly assignment: Assignment }
  | { readonly op: 'update'; readonly assignment: StreamAssignment };
