/**
 * Keys of an open stream or Raft group: one for meta.inf and index.db, one per block. Without encryption there are none.
 * All of them have the configured key, which store/keys sees to before.
 *
 * A key file that the key does not open is damage, not a reason to delete its block.
 */
import { readIfThere } from '../../platform/files/read-if-there.ts';
import {
  createKeyFile,
  keyContexts,
  keyEncryptingKey,
  openKeyFile,
  type StoreKey,
} from '../format/cipher.ts';
import { blockKeyFileName, storeNames } from '../format/meta-files.ts';
import {
  createDefinitionKey,
  openDefinitionKey,
  refuseHalfConverted,
} from '../keys/definition-key.ts';
import type { FileStoreParts, StoreEncryption } from './store-parts.ts';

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

  /** Reads meta.key. `create`: makes one for a store without a definition. Rejects when the key does not open the store. */
  async open(create: boolean): Promise<void> {
    const { parts } = this;
    const { directory, disk, name } = parts;
    const context = keyContexts.stream(name);
    await refuseHalfConverted(disk, directory);
    this.meta = await openDefinitionKey(parts, directory, context);
    if (create) this.meta ??= await createDefinitionKey(parts, directory, context);
  }

  /** Of the block's key file; undefined when it has none. Throws StoreFormatError when the key does not open it. */
  async openBlock(number: number): Promise<StoreKey | undefined> {
    const { directory, encryption } = this.parts;
    const path = `${directory}/${storeNames.messages}/${blockKeyFileName(number)}`;
    const file = await readIfThere(this.parts.disk, path);
    if (file === undefined) return undefined;
    if (encryption === undefined)
      throw new Error('the file is encrypted, but no key is configured');
    return openKeyFile(this.blockKek(encryption, number), file);
  }

  /** For a new block: the key and its file; undefined in a plain store. */
  newBlock(number: number): { key: StoreKey; file: Buffer } | undefined {
    const { encryption, random } = this.parts;
    if (encryption === undefined) return undefined;
    return createKeyFile(encryption.cipher, this.blockKek(encryption, number), random);
  }

  private blockKek({ key, account }: StoreEncryption, number: number): Buffer {
    return keyEncryptingKey(key, account, keyContexts.block(this.parts.name, number));
  }
}
