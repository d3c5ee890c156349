/** The storage faults that a cluster is to survive on one server: which files there are, and what can happen to them. */
import { subjectLengthAt } from '../../../src/codec/highway-hash.ts';
import { plausibleAt, sizeAt, viewOf } from '../../../src/store/file/record.ts';
import { kindOfPath, patternOf, type StoreFileKind } from '../../../src/store/store-files.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { simStoreDir } from '../../replication/harness/sim-js-node.ts';

/** Only these servers may report damaged messages. */
export const damagedNodes = new WeakSet<SimJsNode>();

/** Files that peers can make up for. */
export const damageable = {
  log: /\/_js_\/[SC]-.*\.blk$/,
  snapshot: /\/_js_\/[SC]-.*\/snap\.[\d.]+$/,
  'meta log': /\/_meta_\/.*\.blk$/,
  'meta snapshot': /\/_meta_\/.*\/snap\.[\d.]+$/,
  block: /\/streams\/.*\.blk$/,
} as const;

/** The kinds that any replicated stream with a consumer has, or gets by encryption. Random faults draw from these. */
const commonKinds = [
  'journal',
  'witness',
  'ledger',
  'remembered peers',
  'Raft log',
  'term and vote',
  'snapshot',
  'members',
  'key of a Raft group',
  'key of a Raft log',
  'commit index',
  'stream definition',
  'stream keys',
  'block',
  'index',
  'index companion',
  'stream owner',
  'consumer definition',
  'consumer state',
] as const satisfies StoreFileKind[];

export const fileKinds = Object.fromEntries(
  commonKinds.map((kind) => [kind, patternOf(kind)]),
) as Record<FileKind, RegExp>;

export const damages = ['bit flip', 'truncated', 'emptied', 'missing', 'older copy'] as const;

export type FileKind = (typeof commonKinds)[number];
export type Damage = (typeof damages)[number];
/** The content of every file of a store. */
export type StoreCopy = ReadonlyMap<string, Buffer>;

const filesOf = ({ disk }: SimJsNode): string[] => disk.filesBelow(`${simStoreDir}/jetstream`);

export function copyStore(node: SimJsNode): StoreCopy {
  return new Map(filesOf(node).map((path) => [path, Buffer.from(node.disk.readFileSync(path))]));
}

/** The files of a store that src/store/store-files.ts has no row for. */
export const unknownFilesOf = (node: SimJsNode): string[] =>
  filesOf(node).filter((path) => kindOfPath(path) === undefined);

/** Segments of the journal are padded with zeros, where damage does no harm. */
const usedBytesOf = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

export function filesOfKind(node: SimJsNode, kind: StoreFileKind): string[] {
  const isUsed = (path: string): boolean => usedBytesOf(node.disk.readFileSync(path)) > 0;
  return filesOf(node).filter((path) => kindOfPath(path) === kind && isUsed(path));
}

/** What version 0.7.0 would have written in the place of a small file (src/store/small-file.ts). */
export const withoutChecksum = (file: Buffer): string =>
  file.toString().replace(/\n?\t"checksum":\t"[0-9a-f]{8}",?/, '');

/** The positions of the two lengths in each record of an unencrypted block that nats-server's checksum leaves out. */
export function uncheckedLengths(block: Buffer): { subject: number; header?: number }[] {
  const view = viewOf(block);
  const found = [];
  for (let at = 0; plausibleAt(view, at, block.length); at += sizeAt(view, at)) {
    const subject = at + subjectLengthAt;
    const header = subject + 2 + view.getUint16(subject, true);
    found.push(block[at + 3]! >= 0x80 ? { subject, header } : { subject });
  }
  return found;
}

/**
 * A server has to find these flips by itself. It cannot find a small change of an unchecked length (docs/SAFETY.md), so those
 * have a test of their own, test/replication/repair/unchecked-lengths.sim.test.ts.
 */
function drawBit(disk: SimJsNode['disk'], path: string, bytes: number): number {
  const lengths = damageable.block.test(path) ? uncheckedLengths(disk.readFileSync(path)) : [];
  for (;;) {
    const bit = disk.random.below(8 * bytes);
    if (!lengths.some(({ subject, header }) => (header ?? subject) === bit >> 3)) return bit;
  }
}

/** The server is down. A file that `older` does not have yet is missing in that copy. */
export function damageFile(node: SimJsNode, path: string, damage: Damage, older: StoreCopy): void {
  const { disk } = node;
  damagedNodes.add(node);
  const usedBytes = usedBytesOf(disk.readFileSync(path));
  const before = older.get(path);
  if (damage === 'bit flip') disk.flipBit(path, drawBit(disk, path, usedBytes));
  else if (damage === 'truncated') disk.cutFile(path, disk.random.below(usedBytes));
  else if (damage === 'emptied') disk.cutFile(path, 0);
  else if (damage === 'older copy' && before !== undefined) disk.writeFileSync(path, before);
  else disk.unlinkSync(path);
}

/** Flips a bit in one such file of a server that is down. Returns where; undefined: it has none. */
export function flipBit(node: SimJsNode, kind: keyof typeof damageable): string | undefined {
  const { disk } = node;
  const sizeOf = (path: string): number => disk.readFileSync(path).length;
  const paths = disk
    .filesBelow(`${simStoreDir}/jetstream`)
    .filter((path) => damageable[kind].test(path) && sizeOf(path) > 0);
  if (paths.length === 0) return undefined;
  const path = disk.random.pick(paths);
  const bit = drawBit(disk, path, sizeOf(path));
  damagedNodes.add(node);
  disk.flipBit(path, bit);
  return `byte ${bit >> 3} of ${sizeOf(path)} in ${path}`;
}
