/** For tests: a file store that is much larger than its cache, on a simulated disk whose reads are counted. */
import assert from 'node:assert/strict';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { openCommitter } from '../commit/open-committer.ts';
import type { Committer } from '../committer.ts';
import { BlockCache, type FileStreamStore, openFileStore } from '../file/file-store.ts';
import type { StoreConfig } from '../stream-store.ts';
import { plainConfig } from './plain-config.ts';
import { into, msg, RecordingListener } from './store-testing.ts';

export const folder = '/js/A/streams/S/msgs';
export const blockBytesMax = 512 << 10;
const devices = 1000;
export const total = 20 * devices;
export const deviceOf = (sequence: number): string => `d.${(sequence - 1) % devices}.state`;
export const sequencesOf = (device: number): number[] =>
  Array.from({ length: total / devices }, (_, i) => i * devices + device + 1);

interface Kind {
  readonly config?: Partial<StoreConfig>;
  readonly key?: string | undefined;
  readonly blockBytes?: number;
  readonly mode?: 'always' | 'interval';
}

/** A stream of 20 MB in 40 blocks, with a cache of 2 MiB. Every second block has a message of a given device. */
export class World {
  readonly platform: SimPlatform;
  readonly cache = new BlockCache(2 << 20);
  listener = new RecordingListener();
  store!: FileStreamStore;
  /** The bytes that were read from blocks. */
  bytesRead = 0;
  committer!: Committer;
  private process!: ReturnType<typeof diskOfProcess>;
  private readonly kind: Kind;

  constructor(kind: Kind, seed = 1) {
    this.kind = kind;
    this.platform = simPlatform(seed, { buffer: Buffer.alloc(64) } as never);
    this.platform.time.settleByTurns();
  }

  static run(kind: Kind, play: (world: World) => Promise<void>): Promise<void> {
    const world = new World(kind);
    const work = async (): Promise<void> => {
      await world.open();
      for (let sequence = 1; sequence <= total; sequence++) {
        world.store.stage(msg(deviceOf(sequence), `value ${sequence};`.padEnd(1000, '.')));
        if (sequence % 500 === 0) await world.store.settled();
      }
      await world.store.maintain();
      world.coolDown();
      await play(world);
    };
    return world.platform.time.runUntil(work(), 1e9);
  }

  async open(): Promise<void> {
    const { clock, timers, scheduler, random } = this.platform;
    const { config, key, mode = 'always' } = this.kind;
    this.process = diskOfProcess(this.platform.disk);
    const machine = { disk: this.process.disk, clock, timers, scheduler, random };
    this.committer = await openCommitter({
      ...machine,
      directory: '/js',
      mode,
      syncIntervalMs: 100,
    });
    this.countReads();
    this.listener = new RecordingListener();
    const parts = {
      ...machine,
      committer: this.committer,
      cache: this.cache,
      name: 'S',
      directory: '/js/A/streams/S',
      path: 'A/streams/S',
      quarantine: '/quarantine',
      blockBytesMax: this.kind.blockBytes ?? blockBytesMax,
      encryption: key === undefined ? undefined : ({ key, cipher: 'aes', account: 'A' } as const),
    };
    this.store = await openFileStore(parts, { ...plainConfig, ...config }, this.listener);
  }

  private countReads(): void {
    const fileOf = this.committer.file.bind(this.committer);
    this.committer.file = (path) => {
      const file = fileOf(path);
      const read = Object.getPrototypeOf(file).read.bind(file);
      file.read = (buffer, offset, length, position) => {
        this.bytesRead += length;
        return read(buffer, offset, length, position);
      };
      return file;
    };
  }

  async restart(how: 'stop' | 'kill', meanwhile: () => unknown = () => {}): Promise<void> {
    if (how === 'stop') await this.store.close().then(() => this.committer.close());
    this.process.kill();
    await meanwhile();
    this.coolDown();
    await this.open();
  }

  coolDown(): void {
    this.cache.sweep();
    this.cache.sweep();
    this.bytesRead = 0;
  }

  get indexes(): string[] {
    return this.platform.disk.filesBelow(folder).filter((name) => name.endsWith('.tnatsd'));
  }

  /** Whether an index has this text. */
  shows(text: string): boolean {
    return this.indexes.some((name) => this.platform.disk.readFileSync(name).includes(text));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }

  async read(...filters: string[]): Promise<number[]> {
    const found: number[] = [];
    for (let from = 1; ;) {
      const result = this.store.readNext(from, filters, into);
      if (result === 'none') return found;
      if (result === 'cold') await this.store.warmNext(from, filters);
      else {
        assert.ok(into.payload().toString().startsWith(`value ${into.sequence};`));
        found.push(into.sequence);
        from = into.sequence + 1;
      }
    }
  }

  async count(from: number, filter: string): Promise<number> {
    let counted = 0;
    await this.store.numPending(from, [filter], false, (count) => (counted = count.total));
    return counted;
  }

  /** The last block has no index, and may have to be read. */
  assertReadLittle(): void {
    assert.ok(this.bytesRead < 700_000, `${this.bytesRead} bytes of 20 MB were read`);
  }
}
