/** How one Raft group is to begin and to talk, as its owner says. */

import type { PeerState } from '../../../raft/peer-state.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftTransport } from './raft-transport.ts';

export interface RaftGroupRules {
  readonly name: string;
  readonly isManaged: boolean;
  /** It was made a moment ago, and nobody has anything of it. Never of one that a start or a catch-up learns of. */
  readonly isNew: boolean;
  /** Who is a member where no file says so. Without this server it begins as a learner. */
  readonly peers: PeerState;
  /** Of a new group: this server is to lead it first. */
  readonly isPreferred?: boolean;
  /** Log and snapshot end with the process. */
  readonly inMemory?: boolean;
  /** The member remembers whom it has copied data from (`CopySources`). */
  readonly notesSources?: boolean;
  /** Whether these are all who are to hear the leader: a learner knows of it only by real heartbeats. */
  readonly areAll?: (members: readonly PeerId[]) => boolean;
  /** Whether it may acknowledge before a sync, if the server has `durability: replicated`. Missing: never. */
  readonly allowsEarly?: () => boolean;
  /** Whom a leader hands over to if it can. Leaf nodes do not lead the meta group. */
  readonly mayLead?: (peer: PeerId) => boolean;
  /** Instead of that of the system account. */
  readonly transport?: RaftTransport;
  /**
   * Of a group that begins with several voters of which one has data already (`meta/place/peer-sets.ts`). The log of the
   * `source` begins with a snapshot, so that no empty member is elected, and each is sent the data. The others do not
   * campaign before they have it.
   */
  readonly origin?: 'source' | 'empty' | undefined;
}
