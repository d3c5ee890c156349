/** The contents of all certificate files of a configuration at one moment. */
import { tlsBlocks } from '../../options/read/tls-blocks.ts';
import type { Options } from '../../options/types.ts';
import type { Disk } from '../../platform/disk.ts';

export class CertificateFiles {
  private readonly contents: ReadonlyMap<string, Buffer | Error>;

  private constructor(contents: ReadonlyMap<string, Buffer | Error>) {
    this.contents = contents;
  }

  static async read(options: Options, disk: Disk): Promise<CertificateFiles> {
    const contents = new Map<string, Buffer | Error>();
    for (const [, tls] of tlsBlocks(options)) {
      if (tls === undefined) continue;
      const pairs = [tls, ...tls.certificates].flatMap(({ certFile, keyFile }) => [
        certFile,
        keyFile,
      ]);
      for (const path of [...pairs, tls.caFile]) {
        if (path !== '' && !contents.has(path))
          contents.set(path, await disk.readFile(path).catch((error: Error) => error));
      }
    }
    return new CertificateFiles(contents);
  }

  /** Throws what reading the file has thrown. */
  readonly readFile = (path: string): Buffer => {
    const content = this.contents.get(path) ?? new Error(`${path} is not a certificate file`);
    if (Buffer.isBuffer(content)) return content;
    throw content;
  };

  /** The paths at which the other one has something else. */
  changedSince(other: CertificateFiles): string[] {
    return [...this.contents.keys()].filter((path) => {
      const [now, before] = [this.contents.get(path), other.contents.get(path)];
      return Buffer.isBuffer(now) && Buffer.isBuffer(before)
        ? !now.equals(before)
        : Buffer.isBuffer(now) !== Buffer.isBuffer(before);
    });
  }
}
