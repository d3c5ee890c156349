/**
 * The members from which this one has copied data, by a snapshot or by fetching messages, since all members were last found
 * equal. A copy repeats the losses of its source, so the comparison of replicas must not count the two as independent
 * (check/verdict.ts). A file in the group's folder keeps the list across a restart. There is no file before the first copy,
 * and nats-server ignores it.
 *
 *     JSON { "peers": ["<peer>", …] }, or {} if the sources are unknown
 */

import { listOf } from '../../../base/foreign-json.ts';
import { isPeerId, type PeerId } from '../../../raft/words.ts';
import type { GroupFiles } from '../../../store/raft/group-files.ts';
import { SmallFile } from '../../../store/small-file.ts';
import type { RaftGroupRules } from './group-rules.ts';

/** A longer list counts as unknown. */
export const sourcesMax = 8;

type Peers = readonly PeerId[] | undefined;

export const sourcesFile = new SmallFile<Peers>({
  name: 'copied.tnatsd',
  ifMissing: [],
  ifDamaged: undefined,
  decode: ({ peers }) => decodeSources(peers),
  encode: (peers) => ({ peers }),
});

/** Reads a list that a file or another server has supplied. Anything else than a short list of peers is unknown. */
export function decodeSources(value: unknown): Peers {
  const peers = listOf(value);
  return Array.isArray(value) && peers.length <= sourcesMax && peers.every(isPeerId)
    ? peers
    : undefined;
}

export class CopySources {
  /** Empty: its data has come from its own log. Undefined: it was in doubt, or nobody knows whom it has copied. */
  peers: Peers;
  /** Changes whenever the member copies, also from a source that is known already. */
  version = 0;
  private readonly files: GroupFiles | undefined;

  /** Without files, the list ends with the process. */
  constructor(peers: Peers, files?: GroupFiles) {
    this.peers = peers;
    this.files = files;
  }

  /** Rejects with the error of the disk. */
  static async open(rules: RaftGroupRules, files: GroupFiles): Promise<CopySources> {
    if (rules.notesSources !== true) return new CopySources(undefined);
    if (rules.inMemory === true) return new CopySources([]);
    return new CopySources(await files.readSmallFile(sourcesFile), files);
  }

  /** Call it before the copied data is staged. `source` is empty if it is unknown. */
  note(source: PeerId): void {
    const { peers } = this;
    this.version++;
    if (peers === undefined || peers.includes(source)) return;
    this.peers = source === '' || peers.length === sourcesMax ? undefined : [...peers, source];
    this.files?.saveSmallFile(sourcesFile, this.peers);
  }

  /** All members had the same data when this one had `version`. */
  clear(version: number): void {
    if (version !== this.version || this.peers?.length === 0) return;
    this.peers = [];
    this.files?.saveSmallFile(sourcesFile, this.peers);
  }
}
