/** The settings with which its owner starts a Raft group, and how the group communicates. */

import type { PeerState } from '../../../raft/peer-state.ts';
import type { RaftRules } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftTransport } from './raft-transport.ts';

/** From this many groups on, a server saves work that is negligible for a few. Tests lower it. */
export const manyGroups = { from: 100 };

export interface RaftGroupRules extends RaftRules {
  readonly name: string;
  /**
   * The group was just created, and no server has any data of it. Never true for a group found by a start or a catch-up.
   */
  readonly isNew: boolean;
  /** The members, unless a file names them. If this server is not among them, it begins as a learner. */
  readonly peers: PeerState;
  /** For a new group: this server is to be its first leader. */
  readonly isPreferred?: boolean;
  /** Log and snapshot end with the process. */
  readonly inMemory?: boolean;
  /** The member remembers whom it has copied data from (`CopySources`). */
  readonly notesSources?: boolean;
  /**
   * Whether these members are all the peers that must hear the leader. A learner knows of it only through real
   * heartbeats.
   */
  readonly areAll?: (members: readonly PeerId[]) => boolean;
  /** Whether it may acknowledge before a sync, if the server has `durability: replicated`. Missing: never. */
  readonly allowsEarly?: () => boolean;
  /** Whether the server that is to be the first leader is stopping, or has stopped. */
  readonly hasLostPreferred?: () => boolean;
  /** The peers that a leader prefers as its successor. Leaf nodes do not lead the meta group. */
  readonly mayLead?: (peer: PeerId) => boolean;
  /** It is to have one member. A server that is leaving leads it until it stops, because only a leader can move it. */
  readonly isSingle?: () => boolean;
  /**
   * Called when this member was elected by a majority that was in doubt. `hasHistory` is false if nothing in its files shows that
   * the group has ever stored anything, as in the first election of a new group.
   */
  readonly onElectedInDoubt?: (hasHistory: boolean) => void;
  /** Replaces the transport of the system account. */
  readonly transport?: RaftTransport;
  /**
   * For a group that begins with several voters, of which one has data already (`meta/place/peer-sets.ts`). The log of
   * the `source` begins with a snapshot, so that no empty member is elected, and each is sent the data. The others do
   * not campaign before they have it.
   */
  readonly origin?: 'source' | 'empty' | undefined;
}
