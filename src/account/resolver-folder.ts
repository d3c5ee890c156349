/**
 * The files of account JWTs, `<account key>.jwt`, as nats-server keeps them: either server opens
 * what the other left. Of what is deleted the request may stay as `….jwt.deleted`. Folders inside are searched,
 * too; with `shard` files stand in folders named by the last two letters of the key.
 *
 * No path is made of anything but a valid nkey. Files are replaced whole; what a crash left half
 * written is removed when the folder is opened.
 */
import { dirname, join } from 'node:path';
import { isNkeyId } from '../auth/nkeys.ts';
import type { Disk } from '../platform/disk.ts';
import { goFileError } from '../platform/files/go-file-error.ts';
import { makeDirectory, replaceFile, unfinishedSuffix } from '../platform/files/replace-file.ts';
import { JwtStoreError } from './resolver-errors.ts';

const extension = '.jwt';
const deletedSuffix = '.deleted';
const filePermissions = 0o600;
const folderPermissions = 0o700;
/** Longest JWT that is stored or read. */
export const jwtBytesMax = 1024 * 1024;
/** Folders inside folders that are searched. */
const depthMax = 16;

export interface JwtFile {
  readonly key: string;
  readonly path: string;
}

export class JwtFolder {
  readonly directory: string;
  private readonly disk: Disk;
  private readonly shard: boolean;

  constructor(disk: Disk, directory: string, shard: boolean) {
    this.disk = disk;
    this.directory = directory;
    this.shard = shard;
  }

  /** Makes the folder when it is missing. */
  async open(): Promise<void> {
    await makeDirectory(this.disk, this.directory, folderPermissions);
    for await (const path of this.paths()) {
      if ([extension, deletedSuffix].some((end) => path.endsWith(end + unfinishedSuffix)))
        await this.disk.unlink(path);
    }
  }

  /** Throws for what is no public nkey. */
  pathOf(key: string): string {
    if (!isNkeyId(key)) throw new JwtStoreError('KEY_INVALID', 'invalid public key');
    const name = key + extension;
    return this.shard ? join(this.directory, key.slice(-2), name) : join(this.directory, name);
  }

  /** Undefined when there is no such file. */
  async read(path: string): Promise<string | undefined> {
    try {
      const found = await this.disk.stat(path);
      if (found === undefined) return undefined;
      if (found.size > jwtBytesMax) throw new JwtStoreError('JWT_INVALID', 'invalid JWT');
      return (await this.disk.readFile(path)).toString('latin1');
    } catch (error) {
      if (isMissing(error)) return undefined;
      if (error instanceof JwtStoreError) throw error;
      throw new Error(goFileError('open', path, error), { cause: error });
    }
  }

  write(key: string, jwt: Buffer): Promise<void> {
    return this.replace(key, '', jwt);
  }

  private async replace(key: string, suffix: string, jwt: Buffer): Promise<void> {
    const path = this.pathOf(key) + suffix;
    if (this.shard) await makeDirectory(this.disk, dirname(path), folderPermissions);
    await replaceFile(this.disk, path, jwt, filePermissions);
  }

  /** The JWT by which the account was deleted; of older servers, the one that it had. */
  readDeletion(key: string): Promise<string | undefined> {
    return this.read(this.pathOf(key) + deletedSuffix);
  }

  writeDeletion(key: string, jwt: string): Promise<void> {
    return this.replace(key, deletedSuffix, Buffer.from(jwt, 'latin1'));
  }

  /** Resolves with false when there was no file. */
  async remove(key: string): Promise<boolean> {
    const path = this.pathOf(key);
    try {
      await this.disk.unlink(path);
    } catch (error) {
      if (isMissing(error)) return false;
      throw error;
    }
    await this.disk.syncDirectory(dirname(path));
    return true;
  }

  /** Every JWT, in the order of the paths. Files whose name is no nkey are passed over. */
  async *files(which: 'accounts' | 'deletions' = 'accounts'): AsyncGenerator<JwtFile> {
    const end = which === 'accounts' ? extension : extension + deletedSuffix;
    for await (const path of this.paths()) {
      if (!path.endsWith(end)) continue;
      const key = path.slice(dirname(path).length + 1, -end.length);
      if (isNkeyId(key)) yield { key, path };
    }
  }

  private async *paths(folder = this.directory, depth = 0): AsyncGenerator<string> {
    for (const name of (await this.disk.readdir(folder)).sort()) {
      const path = join(folder, name);
      const isFile = [extension, deletedSuffix, unfinishedSuffix].some((end) => name.endsWith(end));
      if (isFile) yield path;
      else if (depth < depthMax && (await this.disk.stat(path))?.isDirectory === true) {
        yield* this.paths(path, depth + 1);
      }
    }
  }
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
