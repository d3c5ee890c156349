/**
 * The files of one Raft group, in nats-server's formats, so that either server can open what the other has left:
 *
 * | File | Has |
 * | --- | --- |
 * | `msgs/` | the log (raft-log.ts) |
 * | `tav.idx` | term and vote |
 * | `peers.idx` | who is a member |
 * | `snapshots/snap.<term>.<index>` | the state that the log begins behind |
 * | `commit.idx` | how far the log was committed; only of `_meta_` |
 * | `tnatsd.idx` | what only tnatsd knows of itself (`MemberMarks`) |
 *
 * All changes are staged: they reach the disk together, and in order, with those of other groups.
 */

import { errorText } from '../../base/error-text.ts';
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import {
  namesIn,
  readIfThere,
  removeIfThere,
  removeTree,
} from '../../platform/files/read-if-there.ts';
import { type AppendEntry, decodeAppendEntry } from '../../raft/append-entry.ts';
import { decodePeerState, encodePeerState, type PeerState } from '../../raft/peer-state.ts';
import { decodeSnapshot, encodeSnapshot, type Snapshot } from '../../raft/snapshot-file.ts';
import {
  type PeerId,
  peerIdBytes,
  RaftFormatError,
  readCount,
  readPeer,
  writeCount,
  writePeer,
} from '../../raft/words.ts';
import { keepDamaged, reportRebuilt } from '../file/quarantine.ts';
import { leaveDirectory } from '../file/removal.ts';
import { StoreKeys } from '../file/store-keys.ts';
import { withoutTrailer, withTrailer } from '../format/checksum-trailer.ts';
import { raftGroupCipher } from '../format/cipher.ts';
import { encodeMeta, storeNames } from '../format/meta-files.ts';
import { SmallFile } from '../small-file.ts';
import { MemoryLog } from './memory-log.ts';
import type { RaftGroupParts } from './raft-group-parts.ts';
import { type FoundEntry, type Judgement, RaftLog } from './raft-log.ts';

const names = {
  vote: 'tav.idx',
  peers: 'peers.idx',
  commit: 'commit.idx',
  snapshots: 'snapshots',
} as const;

interface Position {
  readonly term: number;
  readonly index: number;
}

const start: Position = { term: 0, index: 0 };

/** See `RestoredGroup`. */
export interface MemberMarks {
  readonly isJoining: boolean;
  readonly isInDoubt: boolean;
  /** The era in which it confirms entries before it has synced them (early-format.ts). With one, the file says that it is in doubt. */
  readonly early?: string | undefined;
}

const noMarks: MemberMarks = { isJoining: false, isInDoubt: false };

export const marksFile = new SmallFile<MemberMarks>({
  name: 'tnatsd.idx',
  ifMissing: noMarks,
  // It may have said that the member is in doubt.
  ifDamaged: { isJoining: false, isInDoubt: true },
  decode({ isJoining, isInDoubt, early }) {
    const marks = { isJoining: isJoining === true, isInDoubt: isInDoubt !== false };
    return typeof early === 'string' ? { ...marks, early } : marks;
  },
});

/** The state of a group as it is read from disk at a start. */
export interface FoundGroup extends MemberMarks {
  readonly term: number;
  readonly vote: PeerId;
  readonly snapshot: Snapshot | undefined;
  /** The content of `peers.idx`; the snapshot's peers take precedence. Undefined if the group is new on this server. */
  readonly peers: PeerState | undefined;
  readonly log: readonly AppendEntry[];
  readonly commit: number;
  /** Something could not be read, and was quarantined. */
  readonly isDamaged: boolean;
  /** The files can be read, and have less than this member has promised (promise-ledger.ts). */
  readonly hasForgotten?: boolean;
}

const nothingFound: FoundGroup = {
  ...noMarks,
  term: 0,
  vote: '',
  snapshot: undefined,
  peers: undefined,
  log: [],
  commit: 0,
  isDamaged: false,
};

export class GroupFiles {
  readonly log: RaftLog | MemoryLog;
  private readonly parts: RaftGroupParts;
  private knownKey: HighwayKey | undefined;
  /** What `peers.idx` has, as latin1 text. */
  private savedPeers = '';
  private readonly keys: StoreKeys;
  private marks = noMarks;
  private snapshotName = '';
  /** The snapshot is kept here while it is being written, or has no file. */
  private snapshot: Snapshot | undefined;
  private isDestroyed = false;

  private constructor(parts: RaftGroupParts, keys: StoreKeys) {
    this.parts = parts;
    this.log = parts.inMemory ? new MemoryLog() : new RaftLog(parts, keys);
    this.keys = keys;
  }

  /** Opens what is there, or makes the group's directory. Rejects with the error of the disk. */
  static async open(parts: RaftGroupParts): Promise<{ files: GroupFiles; found: FoundGroup }> {
    const { committer } = parts.writes;
    const listed = await namesIn(parts.disk, parts.directory);
    const isDefined = listed.includes(storeNames.meta);
    // The folders were durable before the definition was written.
    const isNew = !isDefined && (await committer.makeDirectory(parts.path));
    const folders = [storeNames.messages, names.snapshots].filter(
      (name) => !isDefined || !listed.includes(name),
    );
    await Promise.all(folders.map((name) => committer.makeDirectory(`${parts.path}/${name}`)));
    const encryption = parts.encryption && { ...parts.encryption, cipher: raftGroupCipher };
    const keys = new StoreKeys(encryption ? { ...parts, encryption } : parts);
    if (keys.encrypted || listed.some((name) => name.startsWith(storeNames.key)))
      await keys.open(true);
    const files = new GroupFiles(parts, keys);
    if (!isDefined) files.define(keys);
    return { files, found: isNew ? nothingFound : await files.read() };
  }

  private get key(): HighwayKey {
    return (this.knownKey ??= HighwayKey.from(this.parts.name));
  }

  get directory(): string {
    return this.parts.directory;
  }

  /** nats-server expects a definition file like that of a stream. */
  private define(keys: StoreKeys): void {
    const { name, clock, random, writes, path } = this.parts;
    const json = Buffer.from(JSON.stringify(definition(name, new Date(clock.nowMs()))));
    const sealing = keys.meta && { key: keys.meta, random };
    const { meta, sum } = encodeMeta(name, json, sealing);
    writes.add((batch) => {
      batch.replace(`${path}/${storeNames.meta}`, meta);
      batch.replace(`${path}/${storeNames.sum}`, sum);
    });
  }

  /** Encrypts an entry for the early log, if the store is encrypted. */
  seal(entry: Buffer): Buffer {
    return this.keys.meta?.seal(entry, this.parts.random) ?? entry;
  }

  /** Throws StoreFormatError if it was sealed with another key. */
  unseal(sealed: Buffer): Buffer {
    return this.keys.meta?.open(sealed) ?? sealed;
  }

  // ---- reading ----

  private async read(): Promise<FoundGroup> {
    const { disk, directory } = this.parts;
    const fileOf = (name: string): Promise<Buffer | undefined> =>
      readIfThere(disk, `${directory}/${name}`);
    const snapshot = this.parts.inMemory ? undefined : await this.readSnapshot();
    const [voteFile, peersFile, commitFile] = await Promise.all(
      [names.vote, names.peers, names.commit].map(fileOf),
    );
    const marks = await this.readSmallFile(marksFile);
    const { log, isDamaged } = await this.readLog(snapshot);
    const hardState = decodeVote(voteFile);
    this.marks = marks;
    this.savedPeers = peersFile?.latin1Slice() ?? '';
    const known = snapshot === 'damaged' ? undefined : snapshot;
    return {
      ...marks,
      isDamaged: isDamaged || snapshot === 'damaged',
      isInDoubt: marks.isInDoubt || isDamaged || snapshot === 'damaged',
      vote: hardState.vote,
      term: Math.max(hardState.term, known?.term ?? 0, log.at(-1)?.term ?? 0),
      snapshot: known,
      peers: peersFile && (await this.decodePeers(peersFile)),
      log,
      commit: this.decodeCommit(commitFile),
    };
  }

  /** With a wrong size of the group, a member could take itself for a majority. */
  private async decodePeers(file: Buffer): Promise<PeerState | undefined> {
    const content = withoutTrailer(file);
    const peers = decodeOr(content, decodePeerState, undefined);
    const surplus = peers && content!.length - encodePeerState(peers).length;
    // Older servers leave out the last two bytes.
    if (surplus === 0 || surplus === -2) return peers;
    await reportRebuilt(this.parts, names.peers, file);
    return undefined;
  }

  /** The ledger knows which files said more than a missing one would, so that their loss counts as damage. */
  async readSmallFile<T>(file: SmallFile<T>): Promise<T> {
    const { disk, directory, ledger, name } = this.parts;
    const value = await file.read(disk, directory, await ledger?.requires(name, file.name));
    ledger?.require(name, file.name, !file.isDefault(value));
    return value;
  }

  private async readLog(
    snapshot: Snapshot | 'damaged' | undefined,
  ): Promise<{ log: AppendEntry[]; isDamaged: boolean }> {
    const log: AppendEntry[] = [];
    if (this.log instanceof MemoryLog) return { log, isDamaged: false };
    // A log is useless without its snapshot.
    const base = snapshot === 'damaged' ? undefined : (snapshot ?? start);
    let last = base ?? start;
    const judge = ({ index, bytes }: FoundEntry): Judgement => {
      if (base === undefined) return 'wrong';
      if (index <= base.index) return 'covered';
      const entry = decodeOr(bytes, decodeAppendEntry, undefined);
      const { previousIndex, previousTerm } = entry ?? { previousIndex: -1, previousTerm: 0 };
      const follows = previousIndex === last.index && previousTerm === last.term;
      if (entry === undefined || index !== last.index + 1 || !follows) return 'wrong';
      log.push(entry);
      last = { index, term: entry.term };
      return 'kept';
    };
    return { isDamaged: await this.log.open(base?.index ?? 0, judge), log };
  }

  /** Reads the newest snapshot. An unreadable one is quarantined, and the member starts from scratch. */
  private async readSnapshot(): Promise<Snapshot | 'damaged' | undefined> {
    const { disk, directory } = this.parts;
    const folder = `${directory}/${names.snapshots}`;
    const found = (await disk.readdir(folder)).flatMap((name) => {
      const [, term, index] = /^snap\.(\d+)\.(\d+)$/.exec(name) ?? [];
      return term === undefined ? [] : [{ name, term: Number(term), index: Number(index) }];
    });
    found.sort((a, b) => b.term - a.term || b.index - a.index);
    const [newest, ...older] = found;
    for (const { name } of older) await removeIfThere(disk, `${folder}/${name}`);
    if (newest === undefined) return undefined;
    const bytes = await disk.readFile(`${folder}/${newest.name}`);
    this.snapshotName = newest.name;
    const snapshot = decodeOr(bytes, (file) => decodeSnapshot(this.key, file), undefined);
    if (snapshot !== undefined) return snapshot;
    await keepDamaged(this.parts, `${this.parts.name}-${newest.name}`, bytes);
    this.removeSnapshot();
    return 'damaged';
  }

  private decodeCommit(file: Buffer | undefined): number {
    const content = file && hashedContent(this.key, file);
    return content?.length === 8
      ? decodeOr(content, (from) => readCount(from, 0, names.commit), 0)
      : 0;
  }

  // ---- changes ----

  private replace(name: string, bytes: Buffer): void {
    const path = `${this.parts.path}/${name}`;
    this.parts.writes.add((batch) => {
      if (this.isDestroyed) return;
      // Most are replaced again within a moment.
      this.parts.writes.committer.file(path).writeLazily?.();
      batch.replace(path, bytes);
    });
  }

  /** Frees memory while the group sleeps. */
  rest(): void {
    if (this.log instanceof RaftLog) this.log.rest();
  }

  saveSmallFile<T>(file: SmallFile<T>, value: T): void {
    this.replace(file.name, file.encode(value));
    this.parts.ledger?.require(this.parts.name, file.name, !file.isDefault(value));
  }

  saveVote({ term, vote }: { readonly term: number; readonly vote: PeerId }): void {
    const bytes = Buffer.alloc(vote === '' ? 8 : 8 + peerIdBytes);
    writeCount(bytes, 0, term);
    if (vote !== '') writePeer(bytes, 8, vote);
    this.replace(names.vote, bytes);
  }

  savePeers(peers: PeerState): void {
    const file = withTrailer(encodePeerState(peers));
    if (file.latin1Slice() === this.savedPeers) return;
    this.savedPeers = file.latin1Slice();
    this.replace(names.peers, file);
  }

  saveMarks(marks: MemberMarks): void {
    const { isJoining, early } = marks;
    const isInDoubt = marks.isInDoubt || early !== undefined;
    const known = this.marks;
    if (isJoining === known.isJoining && isInDoubt === known.isInDoubt && early === known.early)
      return;
    this.marks = { isJoining, isInDoubt, early };
    this.saveSmallFile(marksFile, this.marks);
  }

  saveCommit(index: number): void {
    const bytes = Buffer.alloc(8);
    writeCount(bytes, 0, index);
    this.replace(names.commit, Buffer.concat(withHash(this.key, [bytes])));
  }

  /** Removes the log and the snapshot. */
  clear(): void {
    this.log.clear();
    this.snapshot = undefined;
    this.removeSnapshot();
    this.saveCommit(0);
  }

  /** A leader's state takes the place of the log. */
  install(snapshot: Snapshot): void {
    this.log.clear();
    this.saveSnapshot(snapshot);
  }

  /** Saves a snapshot. Only the log after it is still needed. After an InvariantError nothing has changed. */
  saveSnapshot(snapshot: Snapshot): void {
    const { term, index } = snapshot;
    this.checkSnapshot(index);
    this.snapshot = snapshot;
    if (this.parts.inMemory) {
      this.log.compact(index);
      return;
    }
    const name = `snap.${term}.${index}`;
    if (name !== this.snapshotName) this.removeSnapshot();
    this.snapshotName = name;
    this.replace(`${names.snapshots}/${name}`, encodeSnapshot(this.key, snapshot));
    this.parts.writes.whenStored(() => {
      // The log may have begun again meanwhile, with entries that this snapshot does not cover.
      if (this.snapshot !== snapshot) return;
      this.snapshot = undefined;
      this.log.compact(index);
    });
  }

  /** Callers take any error for one of the disk, which is logged elsewhere. So this logs its own. */
  private checkSnapshot(index: number): void {
    try {
      if (this.log instanceof RaftLog) this.log.onSnapshot(index);
    } catch (error) {
      this.parts.logger?.error(`Raft group ${this.parts.name} keeps its log: ${errorText(error)}`);
      throw error;
    }
  }

  /** Removes the snapshot's file when the writes that are staged next are durable. */
  private removeSnapshot(): void {
    const { disk, directory, path, writes } = this.parts;
    const name = `${names.snapshots}/${this.snapshotName}`;
    if (this.snapshotName === '') return;
    this.snapshotName = '';
    const leave = async (): Promise<void> => {
      await removeIfThere(disk, `${directory}/${name}`);
      await disk.syncDirectory(`${directory}/${names.snapshots}`);
    };
    // If this fails, the next start sees that the snapshot is outdated.
    writes.whenStored(
      () => void writes.committer.remove([`${path}/${name}`], leave).catch(() => {}),
    );
  }

  /** Removes everything. Rejects with the error of the disk. */
  async destroy(): Promise<void> {
    const { parts } = this;
    const { committer } = parts.writes;
    this.isDestroyed = true;
    await committer.settled().catch(() => {});
    const left = await leaveDirectory({ ...parts, committer });
    if (left !== undefined) await removeTree(parts.disk, left);
  }

  async readSnapshotFile(): Promise<Snapshot | undefined> {
    if (this.snapshot !== undefined || this.snapshotName === '') return this.snapshot;
    const { path, writes } = this.parts;
    const file = writes.committer.file(`${path}/${names.snapshots}/${this.snapshotName}`);
    const bytes = Buffer.allocUnsafeSlow(await file.size());
    const length = await file.read(bytes, 0, bytes.length, 0);
    return decodeOr(bytes.subarray(0, length), (from) => decodeSnapshot(this.key, from), undefined);
  }
}

/** Returns `otherwise` if the file cannot be decoded. */
function decodeOr<T, E>(
  file: Buffer | undefined,
  decode: (from: Buffer) => T,
  otherwise: E,
): T | E {
  if (file === undefined) return otherwise;
  try {
    return decode(file);
  } catch (error) {
    if (error instanceof RaftFormatError || error instanceof SyntaxError) return otherwise;
    throw error;
  }
}

/** A file that is too short for a term means no term. One without a name means no vote. */
function decodeVote(file: Buffer | undefined): { readonly term: number; readonly vote: PeerId } {
  if (file === undefined || file.length < 8) return { term: 0, vote: '' };
  const vote = file.length < 8 + peerIdBytes ? '' : readPeer(file, 8);
  return { term: decodeOr(file, (from) => readCount(from, 0, names.vote), 0), vote };
}

function definition(name: string, created: Date): object {
  return {
    Created: created.toISOString(),
    name,
    retention: 'limits',
    max_consumers: 0,
    max_msgs: 0,
    max_bytes: 0,
    max_age: 0,
    max_msgs_per_subject: 0,
    discard: 'old',
    storage: 'file',
    num_replicas: 0,
    compression: 'none',
    allow_direct: false,
    mirror_direct: false,
    sealed: false,
    deny_delete: false,
    deny_purge: false,
    allow_rollup_hdrs: false,
    consumer_limits: {},
    allow_msg_ttl: false,
  };
}
