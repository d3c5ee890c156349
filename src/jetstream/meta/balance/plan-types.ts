/** What the planner takes and returns. */
import type { PeerId } from '../../../raft/words.ts';
import type { PeerRequirements } from '../place/choose-peers.ts';
import type { Peers } from '../place/peer-sets.ts';

/** A stream or a consumer. One that is moving is listed on the servers that it moves to. */
export interface LoadedGroup {
  readonly account: string;
  readonly stream: string;
  readonly consumer: string | undefined;
  readonly peers: Peers;
  readonly leader: PeerId;
  readonly leaderLoad: number;
  readonly followerLoad: number;
  /** The followers that may become its leader now. */
  readonly successors: Peers;
}

export interface LoadedStream {
  /** The stream itself comes first, and then its consumers. */
  readonly groups: readonly LoadedGroup[];
  readonly bytes: number;
  /** Why it cannot begin a move now. Undefined: it can. */
  readonly obstacle: string | undefined;
  /** The server that is getting a replica of it now. */
  readonly movingTo: PeerId | undefined;
  /** The servers that have lately gained or lost its replica. */
  readonly resting: Peers;
  readonly requirements: Pick<PeerRequirements, 'config' | 'features' | 'ignored'>;
}

export interface BalanceStep {
  /** `lead` changes the leader of a group. `move` moves one replica of a stream, with the consumers on it. */
  readonly act: 'lead' | 'move';
  readonly group: LoadedGroup;
  readonly from: PeerId;
  readonly to: PeerId;
  /** The load of `from` as a multiple of the average. Undefined: `from` is being drained. */
  readonly ratio: number | undefined;
}

export function loadOn(groups: readonly LoadedGroup[], peer: PeerId): number {
  let load = 0;
  for (const { leader, peers, leaderLoad, followerLoad } of groups) {
    if (leader === peer) load += leaderLoad;
    else if (peers.includes(peer)) load += followerLoad;
  }
  return load;
}

/** As the log names it. */
export function nameOfGroup({ account, stream, consumer }: LoadedGroup): string {
  return consumer === undefined
    ? `stream '${account} > ${stream}'`
    : `consumer '${account} > ${stream} > ${consumer}'`;
}
