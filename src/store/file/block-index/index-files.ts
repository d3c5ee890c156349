/**
 * The files of the indexes of blocks: `<n>.index.tnatsd`, or `<n>.sealed.tnatsd` in an encrypted store. A file has a magic
 * number, the length of its head, the head and the body (format.ts). Each part is encrypted like index.db, and has its own
 * checksum.
 *
 * These files are derived from the blocks, so they are not synced. One counts only while its block has the size, the form and the
 * last bytes that it names. A former index (former-indexes.ts) is the same file with `former` after the number.
 */

import { HighwayKey, hashedContent, withHash } from '../../../codec/highway-hash.ts';
import type { FileHandle } from '../../../platform/disk.ts';
import { removeIfThere } from '../../../platform/files/read-if-there.ts';
import { StoreFormatError } from '../../format/format-error.ts';
import { storeNames } from '../../format/meta-files.ts';
import { storeSizes } from '../../sizes.ts';
import type { Block } from '../block.ts';
import { peekBlock, readUncompressedSize } from '../block-file.ts';
import type { StoreKeys } from '../store-keys.ts';
import { type FileStoreParts, filePermissions } from '../store-parts.ts';
import type { EncodedIndex } from './builder.ts';
import { type BlockFacts, decodeHead, endingBytes, type IndexHead } from './format.ts';
import { IndexRows } from './rows.ts';

const magic = 0x31494e54;
const prefixBytes = 8;
/** A longer head can only be the result of damage. */
const headBytesMax = 64 << 20;
const namePattern = /^([1-9]\d*)\.(former\.)?(index|sealed)\.tnatsd$/;

export interface WholeIndex {
  readonly head: IndexHead;
  readonly rows: IndexRows;
  readonly tombstones: () => number[];
}

export class IndexFiles {
  private readonly parts: FileStoreParts;
  private readonly keys: StoreKeys;

  constructor(parts: FileStoreParts, keys: StoreKeys) {
    this.parts = parts;
    this.keys = keys;
  }

  private get folder(): string {
    return `${this.parts.directory}/${storeNames.messages}`;
  }

  /** The name differs with encryption, so that a start can remove the plain files of a store that was converted. */
  private nameOf(number: number): string {
    return `${number}.${this.keys.meta === undefined ? 'index' : 'sealed'}.tnatsd`;
  }

  private pathOf({ number }: Block): string {
    return `${this.folder}/${this.nameOf(number)}`;
  }

  private formerNameOf(number: number): string {
    return this.nameOf(number).replace('.', '.former.');
  }

  private formerPathOf(number: number): string {
    return `${this.folder}/${this.formerNameOf(number)}`;
  }

  private keyOf({ number }: Block): HighwayKey {
    return HighwayKey.from(`${this.parts.name}/${this.nameOf(number)}`);
  }

  /** Returns those of the blocks that have an index, and the numbers of the former indexes if they are wanted. It removes all others. */
  async keepOnly(
    blocks: readonly Block[],
    wantsFormers: boolean,
  ): Promise<{ indexed: Block[]; formers: number[] }> {
    const { disk } = this.parts;
    const byName = new Map(blocks.map((block) => [this.nameOf(block.number), block]));
    const names = (await disk.readdir(this.folder)).filter((name) => namePattern.test(name));
    const numberOf = (name: string): number => Number.parseInt(name, 10);
    const isFormer = (name: string): boolean =>
      wantsFormers && name === this.formerNameOf(numberOf(name));
    const others = names.filter((name) => !byName.has(name) && !isFormer(name));
    for (const name of others) await disk.unlink(`${this.folder}/${name}`).catch(() => {});
    if (others.length > 0) await disk.syncDirectory(this.folder).catch(() => {});
    const indexed = names.flatMap((name) => byName.get(name) ?? []);
    return { indexed, formers: names.filter(isFormer).map(numberOf) };
  }

  async write(block: Block, index: EncodedIndex): Promise<void> {
    const { disk, random } = this.parts;
    const key = this.keyOf(block);
    const seal = (part: Buffer): Buffer[] =>
      withHash(key, [this.keys.meta?.seal(part, random) ?? part]);
    const head = Buffer.concat(seal(index.head));
    const prefix = Buffer.alloc(prefixBytes);
    prefix.writeUInt32LE(magic, 0);
    prefix.writeUInt32LE(head.length, 4);
    const file = Buffer.concat([prefix, head, ...seal(index.body)]);
    await disk.writeFile(this.pathOf(block), file, filePermissions);
  }

  remove(block: Block): Promise<unknown> {
    return removeIfThere(this.parts.disk, this.pathOf(block));
  }

  makeFormer(block: Block): Promise<void> {
    return this.parts.disk.rename(this.pathOf(block), this.formerPathOf(block.number));
  }

  removeFormer(number: number): Promise<unknown> {
    return removeIfThere(this.parts.disk, this.formerPathOf(number));
  }

  /** Removes the index and the former one, so that they do not return after a power failure. */
  async erase(block: Block): Promise<void> {
    await this.remove(block);
    await this.removeFormer(block.number);
    await this.parts.disk.syncDirectory(this.folder);
  }

  /** Rejects with StoreFormatError or with the error of the disk. */
  async readHead(block: Block): Promise<IndexHead> {
    const handle = await this.parts.disk.open(this.pathOf(block), 'r');
    try {
      let bytes = await readFront(handle, storeSizes.indexHeadBytes);
      const end = headEndOf(bytes);
      if (end > bytes.length) bytes = await readFront(handle, end);
      return this.headOf(block, bytes);
    } finally {
      await handle.close();
    }
  }

  /** Rejects like `readHead`. */
  async read(block: Block): Promise<WholeIndex> {
    return this.decode(block, await this.parts.disk.readFile(this.pathOf(block)));
  }

  /** Undefined: the block has no index that was made from the bytes that it has now. Rejects if the block cannot be read. */
  async readIfCurrent(block: Block): Promise<WholeIndex | undefined> {
    const index = await this.read(block).catch(() => undefined);
    return index !== undefined && (await describesFile(index.head, block)) ? index : undefined;
  }

  /** Like `readIfCurrent`, but it reads only the head. */
  async factsIfCurrent(block: Block): Promise<BlockFacts | undefined> {
    const head = await this.readHead(block).catch(() => undefined);
    return head !== undefined && (await describesFile(head, block)) ? head.facts : undefined;
  }

  async readFormer(block: Block): Promise<WholeIndex> {
    return this.decode(block, await this.parts.disk.readFile(this.formerPathOf(block.number)));
  }

  private decode(block: Block, file: Buffer): WholeIndex {
    const head = this.headOf(block, file);
    const body = this.open(block, file.subarray(headEndOf(file)));
    return { head, ...IndexRows.decode(body, head.facts.firstSequence) };
  }

  /** The head gets its own memory, because it stays in the cache longer than the body. */
  private headOf(block: Block, file: Buffer): IndexHead {
    const content = this.open(block, file.subarray(prefixBytes, headEndOf(file)));
    const own = Buffer.allocUnsafeSlow(content.length);
    content.copy(own);
    return decodeHead(own);
  }

  private open(block: Block, part: Buffer): Buffer {
    const content = hashedContent(this.keyOf(block), part);
    if (content === undefined) throw new StoreFormatError('index of a block: wrong checksum');
    return this.keys.meta?.open(content) ?? content;
  }
}

/** Whether the index was made from the bytes that the block has now. Rejects with the error of the disk. */
export async function describesFile(
  { facts, ending, pieces }: IndexHead,
  block: Block,
): Promise<boolean> {
  const { fileBytes, plainBytes } = facts;
  if (fileBytes !== block.fileBytes) return false;
  const isCompressed = plainBytes !== fileBytes || pieces !== undefined;
  if ((await readUncompressedSize(block)) !== (isCompressed ? plainBytes : -1)) return false;
  return ending.equals(await peekBlock(block, fileBytes - endingBytes, endingBytes));
}

function headEndOf(file: Buffer): number {
  const isIndex = file.length >= prefixBytes && file.readUInt32LE(0) === magic;
  if (isIndex && file.readUInt32LE(4) <= headBytesMax) return prefixBytes + file.readUInt32LE(4);
  throw new StoreFormatError('index of a block: unknown format');
}

/** One read usually has the whole head. If the result is short, the checksum shows that. */
async function readFront(handle: FileHandle, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length);
  return bytes.subarray(0, await handle.read(bytes, 0, length, 0));
}
