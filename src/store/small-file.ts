/**
 * One kind of the small files that tnatsd keeps beside those of nats-server. Each has a checksum, and must say what it means
 * if it is missing and if it is damaged. store-files.ts describes these rules for the manual.
 *
 * The checksum is the CRC-32C of the text without it. It stands where versions up to 0.7.0 pass over it: as the first member
 * of a JSON object, or as the second line of any other text.
 *
 *     {<tab>"checksum":<tab>"1a2b3c4d","group":"S-R3F-a8cgJYqQ","index":7}
 *
 * Those versions write no checksum, and never a tab. So a file without a tab is taken as it is, and any other must have the
 * right checksum. There are two tabs, so that no flipped bit can make a file look like one of the older form.
 */

import { type Json, parseObject } from '../base/foreign-json.ts';
import { crc32c } from '../codec/crc32c.ts';
import type { Disk } from '../platform/disk.ts';
import { readIfThere } from '../platform/files/read-if-there.ts';
import { replaceFile } from '../platform/files/replace-file.ts';
import { commitAlone } from './commit/commit-alone.ts';
import type { Committer } from './committer.ts';
import { filePermissions } from './file/store-parts.ts';

export interface SmallFileRules<T> {
  readonly name: string;
  readonly ifMissing: T;
  /** This also holds for a file that is missing although it is known to have been there. */
  readonly ifDamaged: T;
  /** `json` is empty if the text is no JSON object. Undefined: the file is damaged. */
  decode(json: Json, text: string): T | undefined;
  /** Returns the object to be written as JSON, if that is not the value itself. A value that is a string is written as it is. */
  encode?(value: T): object;
}

export class SmallFile<T> {
  readonly name: string;
  private readonly rules: SmallFileRules<T>;

  constructor(rules: SmallFileRules<T>) {
    this.name = rules.name;
    this.rules = rules;
  }

  encode(value: T): Buffer {
    const content = this.rules.encode?.(value) ?? value;
    return withChecksum(typeof content === 'string' ? content : JSON.stringify(content));
  }

  decode(file: Buffer | undefined, mustExist = false): T {
    const { rules } = this;
    if (file === undefined) return mustExist ? rules.ifDamaged : rules.ifMissing;
    const text = file.toString().replace(/\n?\t"checksum":\t"\w+",?/, '');
    if (file.includes('\t') && !withChecksum(text).equals(file)) return rules.ifDamaged;
    return rules.decode(parseObject(text) ?? {}, text) ?? rules.ifDamaged;
  }

  /** Whether the file would say nothing else than a missing one. */
  isDefault(value: T): boolean {
    return this.encode(value).equals(this.encode(this.rules.ifMissing));
  }

  /** Rejects with the error of the disk. */
  async read(disk: Disk, directory: string, mustExist = false): Promise<T> {
    return this.decode(await readIfThere(disk, `${directory}/${this.name}`), mustExist);
  }

  /** `folder` is relative to the store directory. Resolves with whether the file is durable; the committer logs why not. */
  commit(committer: Committer, folder: string, value: T): Promise<boolean> {
    const bytes = this.encode(value);
    return commitAlone(committer, (batch) => batch.replace(`${folder}/${this.name}`, bytes)).then(
      () => true,
      () => false,
    );
  }

  /** For a folder of which the journal has no records. Resolves when the file is durable. Rejects with the error of the disk. */
  replace(disk: Disk, directory: string, value: T): Promise<void> {
    return replaceFile(disk, `${directory}/${this.name}`, this.encode(value), filePermissions);
  }
}

function withChecksum(text: string): Buffer {
  const member = `\t"checksum":\t"${crc32c(Buffer.from(text)).toString(16).padStart(8, '0')}"`;
  if (!text.startsWith('{')) return Buffer.from(text.replace(/$/m, `\n${member}`));
  return Buffer.from(`{${member}${text === '{}' ? '' : ','}${text.slice(1)}`);
}
