/**
 * Keys of an encrypted stream: one for meta.inf and index.db, one per block. Without encryption
 * there are none. A block without a key file is plain: streams that were encrypted later have both.
 *
 * A key file that no configured key opens is damage, not a reason to delete its block.
 */
import { replaceFile } from '../../platform/replace-file.ts';
import {
  createKeyFile,
  keyContexts,
  keyEncryptingKey,
  openKeyFile,
  type StoreKey,
  sealKeyFile,
} from '../format/cipher.ts';
import { blockKeyFileName, storeNames } from '../format/meta-files.ts';
import { type FileStoreParts, filePermissions } from './store-parts.ts';

/** What keys need of a store; also for stores that are no stream's. */
type KeyParts = Pick<FileStoreParts, 'directory' | 'disk' | 'encryption' | 'name' | 'random'>;

export class StoreKeys {
  /** Seals meta.inf and index.db; undefined in a plain store. */
  meta: StoreKey | undefined = undefined;
  private readonly parts: KeyParts;

  constructor(parts: KeyParts) {
    this.parts = parts;
  }

  get encrypted(): boolean {
    return this.parts.encryption !== undefined;
  }

  /** Reads meta.key. `create`: makes one when there is none. Rejects when no key opens it. */
  async open(create: boolean): Promise<void> {
    const { directory, disk, encryption, name, random } = this.parts;
    const path = `${directory}/${storeNames.key}`;
    const file = await readIfThere(this.parts, path);
    if (encryption === undefined) {
      if (file !== undefined) throw new Error(`stream '${name}' is encrypted and no key is set`);
      return;
    }
    const context = keyContexts.stream(name);
    if (file !== undefined) this.meta = this.openFile(file, context);
    else if (create) {
      const made = createKeyFile(encryption.cipher, this.kek(encryption.key, context), random);
      await replaceFile(disk, path, made.file, filePermissions);
      this.meta = made.key;
    }
  }

  /** Of the block's key file; undefined when it has none. Throws StoreFormatError when no key opens it. */
  async openBlock(number: number): Promise<StoreKey | undefined> {
    const path = `${this.parts.directory}/${storeNames.messages}/${blockKeyFileName(number)}`;
    const file = await readIfThere(this.parts, path);
    if (file === undefined) return undefined;
    const context = keyContexts.block(this.parts.name, number);
    const key = this.openFile(file, context);
    await this.renewKeyFile(path, file, key, context);
    return key;
  }

  /** What the previous key opened is sealed with the current one: the previous key can go. */
  private async renewKeyFile(
    path: string,
    file: Buffer,
    key: StoreKey,
    context: string,
  ): Promise<void> {
    const { disk, encryption } = this.parts;
    if (encryption?.previousKey === undefined) return;
    const renewed = sealKeyFile(key, this.kek(encryption.key, context));
    if (!renewed.equals(file)) await replaceFile(disk, path, renewed, filePermissions);
  }

  /** For a new block: the key and its file; undefined in a plain store. */
  newBlock(number: number): { key: StoreKey; file: Buffer } | undefined {
    const { encryption, name, random } = this.parts;
    if (encryption === undefined) return undefined;
    const kek = this.kek(encryption.key, keyContexts.block(name, number));
    return createKeyFile(encryption.cipher, kek, random);
  }

  private openFile(file: Buffer, context: string): StoreKey {
    const { encryption } = this.parts;
    if (encryption === undefined) throw new Error('an encrypted file and no key');
    try {
      return openKeyFile(this.kek(encryption.key, context), file);
    } catch (error) {
      if (encryption.previousKey === undefined) throw error;
      return openKeyFile(this.kek(encryption.previousKey, context), file);
    }
  }

  private kek(key: string, context: string): Buffer {
    return keyEncryptingKey(key, this.parts.encryption?.account ?? '', context);
  }
}

/** Undefined when the file does not exist. */
export async function readIfThere(
  parts: Pick<FileStoreParts, 'disk'>,
  path: string,
): Promise<Buffer | undefined> {
  try {
    return await parts.disk.readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
