/** The storage faults that a cluster is to survive on one server: which files there are, and what can happen to them. */
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { simStoreDir } from '../../replication/harness/sim-js-node.ts';

/** Files that peers can make up for. */
export const damageable = {
  log: /\/_js_\/[SC]-.*\.blk$/,
  snapshot: /\/_js_\/[SC]-.*\/snap\.[\d.]+$/,
  'meta log': /\/_meta_\/.*\.blk$/,
  'meta snapshot': /\/_meta_\/.*\/snap\.[\d.]+$/,
  block: /\/streams\/.*\.blk$/,
} as const;

/** The rows of the table in src/jetstream/replication/README.md. */
export const fileKinds = {
  journal: /\/\.tnatsd\/\d+\.journal$/,
  'Raft log': /\/_js_\/.*\.blk$/,
  'term and vote': /\/tav\.idx$/,
  snapshot: /\/snap\.[\d.]+$/,
  'members and marks': /\/_js_\/.*\/(peers|commit|tnatsd)\.idx$/,
  block: /\/streams\/.*\.blk$/,
  index: /\/streams\/.*\/(index|tnatsd|msgids)\.db$/,
  'stream definition': /\/streams\/[^/]+\/meta\.(inf|sum)$/,
  'consumer definition': /\/obs\/[^/]+\/meta\.(inf|sum)$/,
  'consumer state': /\/o\.dat$/,
  'key of a Raft group': /\/_js_\/[^/]+\/meta\.key$/,
  'other keys': /\/(streams\/.*\/meta|\d+)\.key$/,
  bookkeeping: /\/(journal|promises|members|owner|tombstones)\.tnatsd$/,
} as const;

export const damages = ['bit flip', 'truncated', 'emptied', 'missing', 'older copy'] as const;

export type FileKind = keyof typeof fileKinds;
export type Damage = (typeof damages)[number];
/** The content of every file of a store. */
export type StoreCopy = ReadonlyMap<string, Buffer>;

const filesOf = ({ disk }: SimJsNode): string[] => disk.filesBelow(`${simStoreDir}/jetstream`);

export function copyStore(node: SimJsNode): StoreCopy {
  return new Map(filesOf(node).map((path) => [path, Buffer.from(node.disk.readFileSync(path))]));
}

/** Segments of the journal are padded with zeros, where damage does no harm. */
const usedBytesOf = (bytes: Buffer): number => bytes.findLastIndex((byte) => byte !== 0) + 1;

export function filesOfKind(node: SimJsNode, kind: FileKind): string[] {
  const isUsed = (path: string): boolean => usedBytesOf(node.disk.readFileSync(path)) > 0;
  return filesOf(node).filter((path) => fileKinds[kind].test(path) && isUsed(path));
}

/** The server is down. A file that `older` does not have yet is missing in that copy. */
export function damageFile(
  { disk }: SimJsNode,
  path: string,
  damage: Damage,
  older: StoreCopy,
): void {
  const usedBytes = usedBytesOf(disk.readFileSync(path));
  const before = older.get(path);
  if (damage === 'bit flip') disk.flipBit(path, disk.random.below(8 * usedBytes));
  else if (damage === 'truncated') disk.cutFile(path, disk.random.below(usedBytes));
  else if (damage === 'emptied') disk.cutFile(path, 0);
  else if (damage === 'older copy' && before !== undefined) disk.writeFileSync(path, before);
  else disk.unlinkSync(path);
}

/** Flips a bit in one such file of a server that is down. Returns where; undefined: it has none. */
export function flipBit({ disk }: SimJsNode, kind: keyof typeof damageable): string | undefined {
  const sizeOf = (path: string): number => disk.readFileSync(path).length;
  const paths = disk
    .filesBelow(`${simStoreDir}/jetstream`)
    .filter((path) => damageable[kind].test(path) && sizeOf(path) > 0);
  if (paths.length === 0) return undefined;
  const path = disk.random.pick(paths);
  const bit = disk.random.below(8 * sizeOf(path));
  disk.flipBit(path, bit);
  return `byte ${bit >> 3} of ${sizeOf(path)} in ${path}`;
}
