/**
 * The names and features that the members of the meta group last told, kept across a restart. A member that is down can then
 * be named, and does not count as one that lacks every feature. The file is only a hint: one that cannot be read says nothing.
 *
 *     JSON { "<name>": ["<feature>", …] }
 */
import { type Feature, knownFeatures } from '../../../base/features.ts';
import { parseObject } from '../../../base/foreign-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { Disk } from '../../../platform/disk.ts';
import { readIfThere } from '../../../platform/files/read-if-there.ts';
import { replaceFile } from '../../../platform/files/replace-file.ts';
import type { PeerId } from '../../../raft/words.ts';
import { filePermissions } from '../../../store/file/store-parts.ts';

export interface RememberedPeer {
  readonly name: string;
  readonly features: readonly Feature[];
}

export class RememberedPeers {
  private readonly disk: Disk;
  private readonly path: string;
  private peers = new Map<PeerId, RememberedPeer>();
  private written = '{}';
  private writing: Promise<void> = Promise.resolve();

  /** `directory`: that of the system account. */
  constructor(disk: Disk, directory: string) {
    this.disk = disk;
    this.path = `${directory}/members.tnatsd`;
  }

  async open(): Promise<void> {
    const file = await readIfThere(this.disk, this.path).catch(() => undefined);
    this.written = file?.toString() ?? this.written;
    for (const [name, named] of Object.entries(parseObject(this.written) ?? {})) {
      if (Array.isArray(named))
        this.peers.set(nameHash(name), { name, features: knownFeatures(named) });
    }
  }

  get(id: PeerId): RememberedPeer | undefined {
    return this.peers.get(id);
  }

  /** Keeps these and no others. It writes only what has changed. */
  keep(members: readonly RememberedPeer[]): void {
    const sorted = members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const text = JSON.stringify(Object.fromEntries(sorted.map((one) => [one.name, one.features])));
    if (text === this.written) return;
    this.written = text;
    this.peers = new Map(sorted.map((one) => [nameHash(one.name), one]));
    this.writing = this.writing.then(() => this.write(text));
  }

  private async write(text: string): Promise<void> {
    if (text !== this.written) return;
    await replaceFile(this.disk, this.path, Buffer.from(text), filePermissions).catch(() => {
      // The next change of the meta group tries again.
      if (text === this.written) this.written = '';
    });
  }

  idle(): Promise<void> {
    return this.writing;
  }
}
