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
