/**
 * The members from which this one has copied data, by a snapshot or by fetching messages, since all members were last found
 * equal. A copy repeats the losses of its source, so the comparison of replicas must not count the two as independent
 * (check/verdict.ts). A file in the group's folder keeps the list across a restart. There is no file while the list is empty,
 * and nats-server ignores it.
 *
 *     JSON { "peers": ["<peer>", …] }, or {} if the sources are unknown
 */
import { listOf, parseObject } from '../../../base/foreign-json.ts';
import { readIfThere, removeIfThere } from '../../../platform/files/read-if-there.ts';
import { isPeerId, type PeerId } from '../../../raft/words.ts';
import type { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { type GroupStore, groupPathOf } from './open-group-files.ts';

const fileName = 'copied.tnatsd';
/** A longer list counts as unknown. */
export const sourcesMax = 8;

type Peers = readonly PeerId[] | undefined;

interface SourcesFile {
  write(bytes: Buffer): void;
  remove(): void;
}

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
  private file: SourcesFile | undefined;

  /** Without a file, the list ends with the process. */
  constructor(peers: Peers, file?: SourcesFile) {
    this.peers = peers;
    this.file = file;
  }

  /** Rejects with the error of the disk. */
  static async open(store: GroupStore, group: string, writes: StagedWrites): Promise<CopySources> {
    const { disk, storeDir, committer } = store;
    const path = `${groupPathOf(store, group)}/${fileName}`;
    const found = await readIfThere(disk, `${storeDir}/${path}`);
    const peers =
      found === undefined ? [] : decodeSources(parseObject(found.toString())?.['peers']);
    const unlink = (): Promise<void> => removeIfThere(disk, `${storeDir}/${path}`);
    const sources: CopySources = new CopySources(peers, {
      write: (bytes) => writes.add((batch) => sources.file && batch.replace(path, bytes)),
      // A file that stays only makes the member wait for one more comparison after its next start.
      remove: () =>
        writes.whenStored(() => {
          if (sources.file === undefined || sources.peers?.length !== 0) return;
          committer.remove([path], unlink).catch(() => {});
        }),
    });
    return sources;
  }

  /** Call it before the copied data is staged. `source` is empty if it is unknown. */
  note(source: PeerId): void {
    const { peers } = this;
    this.version++;
    if (peers === undefined || peers.includes(source)) return;
    this.peers = source === '' || peers.length === sourcesMax ? undefined : [...peers, source];
    this.file?.write(Buffer.from(JSON.stringify({ peers: this.peers })));
  }

  /** All members had the same data when this one had `version`. */
  clear(version: number): void {
    if (version !== this.version || this.peers?.length === 0) return;
    this.peers = [];
    this.file?.remove();
  }

  /** The group's folder is about to be removed, so nothing more may be written there. */
  discard(): void {
    this.file = undefined;
  }
}
