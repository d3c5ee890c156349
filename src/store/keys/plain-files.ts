/**
 * How plain files are told from encrypted ones where a meta.key does not settle it: nats-server encrypts a stream bit by
 * bit, and so leaves both kinds side by side.
 */
import { parseJson } from '../../base/foreign-json.ts';
import type { Disk } from '../../platform/disk.ts';
import { emptyRecordBytes, plausibleAt } from '../file/record.ts';
import { isCompressedBlock } from '../format/block-compression.ts';

export function isPlainDefinition(bytes: Buffer): boolean {
  if (!bytes.subarray(0, 64).includes('{')) return false;
  return parseJson(bytes.toString('utf8')) !== undefined;
}

/** These two by their magic and version, which one sealed file in some ten thousands has too: try the keys first. */
export function isPlainIndex([magic, version = 0]: Buffer): boolean {
  return magic === 11 && version >= 1 && version <= 4;
}

export function isPlainConsumerState([magic, version = 0]: Buffer): boolean {
  return magic === 22 && version >= 1 && version <= 2;
}

/** Of a block without a key file. One that has lost its key is damaged, and must stay as that key would open it. */
export async function blockContent(
  disk: Disk,
  path: string,
): Promise<'none' | 'plain' | 'unknown'> {
  const size = (await disk.stat(path))?.size ?? 0;
  if (size === 0) return 'none';
  const head = await readHead(disk, path);
  const view = new DataView(head.buffer, head.byteOffset, head.length);
  return isCompressedBlock(head) || plausibleAt(view, 0, size) ? 'plain' : 'unknown';
}

/** The first bytes of a file, filled up with zeros. */
export async function readHead(disk: Disk, path: string): Promise<Buffer> {
  const head = Buffer.alloc(emptyRecordBytes);
  // A file that only the journal has so far cannot be opened; nothing is converted while there is one.
  const handle = await disk.open(path, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  try {
    await handle?.read(head, 0, head.length, 0);
  } finally {
    await handle?.close();
  }
  return head;
}
