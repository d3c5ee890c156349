/**
 * The names and features that the members of the meta group last told, kept across a restart. A member that is down can then
 * be named, and does not count as one that lacks every feature. The file is only a hint: one that cannot be read says nothing.
 *
 *     JSON { "<name>": ["<feature>", …] }
 */

import { type Feature, knownFeatures } from '../../../base/features.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Committer } from '../../../store/committer.ts';
import { SmallFile } from '../../../store/small-file.ts';

export interface RememberedPeer {
  readonly name: string;
  readonly features: readonly Feature[];
}

const file = new SmallFile<readonly RememberedPeer[]>({
  name: 'members.tnatsd',
  ifMissing: [],
  ifDamaged: [],
  decode: (json) =>
    Object.entries(json).flatMap(([name, named]) =>
      Array.isArray(named) ? [{ name, features: knownFeatures(named) }] : [],
    ),
  encode: (peers) => Object.fromEntries(peers.map(({ name, features }) => [name, features])),
});

export class RememberedPeers {
  private readonly committer: Committer;
  private readonly folder: string;
  private peers = new Map<PeerId, RememberedPeer>();
  /** The last write has succeeded, or is under way. */
  private isSaved = true;

  /** `folder`: that of the system account, below the store directory. */
  constructor(committer: Committer, folder: string) {
    this.committer = committer;
    this.folder = folder;
  }

  async open(disk: Disk, storeDir: string): Promise<void> {
    const peers = await file.read(disk, `${storeDir}/${this.folder}`).catch(() => []);
    this.peers = new Map(peers.map((one) => [nameHash(one.name), one]));
  }

  get(id: PeerId): RememberedPeer | undefined {
    return this.peers.get(id);
  }

  /** Keeps these and no others. It writes only after a change or a failed write, and never rejects. */
  async keep(members: readonly RememberedPeer[]): Promise<void> {
    const sorted = members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    if (this.isSaved && file.encode(sorted).equals(file.encode([...this.peers.values()]))) return;
    this.peers = new Map(sorted.map((one) => [nameHash(one.name), one]));
    this.isSaved = true;
    this.isSaved = await file.commit(this.committer, this.folder, sorted);
  }
}
