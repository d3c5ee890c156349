/** For tests: a store on a simulated disk, its conversion, and its files as one key alone shows them. */
import assert from 'node:assert/strict';
import { basename, dirname } from 'node:path';
import { HighwayKey } from '../../codec/highway-hash.ts';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { keyEncryptingKey, openKeyFile, type StoreKey } from '../format/cipher.ts';
import { closeIndexDb, openIndexDb } from '../format/index-db.ts';
import { metaSum } from '../format/meta-files.ts';
import { convertStore } from '../keys/convert-store.ts';
import type { ConfiguredKeys, Sealing } from '../keys/keyring.ts';

/** By their path below the store directory. */
export type Files = Map<string, Buffer>;

export const root = '/js';

export class KeysWorld {
  readonly platform: SimPlatform;
  readonly log: string[] = [];
  isJournalResumed = false;

  /** The files are durable. */
  static async of(files: Files, seed = 1): Promise<KeysWorld> {
    const world = new KeysWorld(seed);
    await world.run(world.put(files));
    return world;
  }

  private constructor(seed: number) {
    this.platform = simPlatform(seed, { buffer: Buffer.alloc(64) } as never);
    this.platform.time.settleByTurns();
  }

  private async put(files: Files): Promise<void> {
    const { disk } = this.platform;
    const directories = new Set([...files.keys()].map((path) => dirname(`${root}/${path}`)));
    for (const directory of directories) await makeDirectory(disk, directory, 0o700);
    for (const [path, bytes] of files) {
      disk.writeFileSync(`${root}/${path}`, bytes);
      const handle = await disk.open(`${root}/${path}`, 'r+');
      await handle.sync();
      await handle.close();
    }
    for (const directory of directories) await disk.syncDirectory(directory);
  }

  run<T>(work: Promise<T>): Promise<T> {
    return this.platform.time.runUntil(work);
  }

  get files(): Files {
    const { disk } = this.platform;
    const paths = disk.filesBelow(root).sort();
    return new Map(paths.map((path) => [path.slice(root.length + 1), disk.readFileSync(path)]));
  }

  /** The process is killed before it asks the disk for the time after `stepsMax`. Resolves with how often it has asked. */
  async convert(keys: ConfiguredKeys, stepsMax = Number.POSITIVE_INFINITY): Promise<number> {
    const { random, timers } = this.platform;
    let steps = 0;
    let onKilled = (): void => {};
    const killed = new Promise<void>((resolve) => (onKilled = resolve));
    const { disk, kill } = diskOfProcess(this.platform.disk, () => {
      if (steps < stepsMax) return ++steps > 0;
      kill();
      // What it has asked for comes to an end.
      timers.after(2, onKilled);
      return false;
    });
    const note = (text: string): void => void this.log.push(text);
    const logger = { ...silentLogger, notice: note, warn: note, error: note };
    const committer = { isResumed: this.isJournalResumed, takeNotes: () => [], enlist() {} };
    const parts = { disk, random, keys, logger, directory: root, committer };
    await this.run(Promise.race([convertStore(parts), killed]));
    return steps;
  }
}

export async function converted(files: Files, keys: ConfiguredKeys): Promise<Files> {
  const world = await KeysWorld.of(files);
  await world.convert(keys);
  return world.files;
}

/** What the plain store would have. Throws at a file that is plain, or has another key or cipher. */
export function decrypted(files: Files, sealing: Sealing): Files {
  const plain: Files = new Map();
  for (const path of files.keys()) {
    if (!path.endsWith('.key')) plain.set(path, decryptFile(files, path, sealing));
  }
  return plain;
}

function decryptFile(files: Files, path: string, sealing: Sealing): Buffer {
  const bytes = Buffer.from(files.get(path) as Buffer);
  const folder = dirname(path).replace(/\/(damaged\.)?msgs$/, '');
  const { account, context, hashName } = namesOf(folder);
  const keyIn = (file: string, suffix = ''): StoreKey => {
    const kek = keyEncryptingKey(sealing.key, account, context + suffix);
    const key = openKeyFile(kek, files.get(file) ?? assert.fail(`${file} is missing`));
    assert.equal(key.cipher, path.includes('/_js_/') ? 'chacha' : sealing.cipher, file);
    return key;
  };
  const open = (sealed: Buffer): Buffer => keyIn(`${folder}/meta.key`).open(sealed);
  const name = basename(path);
  if (name === 'meta.inf' || name === 'o.dat') return open(bytes);
  if (name === 'sched.db') return open(bytes.subarray(1));
  if (name === 'index.db') {
    const key = HighwayKey.from(hashName);
    return Buffer.concat(closeIndexDb(key, [open(openIndexDb(key, bytes))]));
  }
  if (name === 'meta.sum') {
    const meta = files.get(`${folder}/meta.inf`) as Buffer;
    return bytes.equals(metaSum(hashName, meta)) ? metaSum(hashName, open(meta)) : bytes;
  }
  if (name.endsWith('.blk')) {
    const key = keyIn(path.replace(/blk$/, 'key'), `:${Number.parseInt(name, 10)}`);
    key.blockCipher().apply(bytes, 0);
  }
  return bytes;
}

function namesOf(folder: string): { account: string; context: string; hashName: string } {
  const [, owner = '', kind, name = '', inner, child = ''] =
    /^(.+?)\/(streams|_js_)\/([^/]+)(?:\/(obs|batches)\/([^/]+))?/.exec(folder) ?? [];
  const account = kind === '_js_' ? name : owner;
  if (inner === 'obs')
    return { account, context: `${name}.${child}`, hashName: `${name}/${child}` };
  const own = inner === 'batches' ? child : name;
  return { account, context: own, hashName: own };
}

/** Names the files that differ. */
export function assertSameFiles(found: Files, expected: Files, when = ''): void {
  const paths = new Set([...found.keys(), ...expected.keys()]);
  const differing = [...paths].filter((path) => {
    const [one, other] = [found.get(path), expected.get(path)];
    return one === undefined || other === undefined || !one.equals(other);
  });
  assert.deepEqual(differing, [], `${when}: ${differing.join(', ')}`);
}
