/** The file store and the memory store on a simulated machine, with the real committer, and counters of their work. */
import type { Disk } from '../../../platform/disk.ts';
import { diskOfProcess, type ProcessDisk } from '../../../platform/files/disk-of-process.ts';
import { readIfThere } from '../../../platform/files/read-if-there.ts';
import { type SimPlatform, simPlatform } from '../../../platform/sim/sim.ts';
import type { SimRandom } from '../../../platform/sim/sim-random.ts';
import { workTurns } from '../../../platform/work-turns.ts';
import { openCommitter } from '../../commit/open-committer.ts';
import type { CommitFile, Committer } from '../../committer.ts';
import { BlockCache, FileStreamStore, openFileStore } from '../../file/file-store.ts';
import { recordSize } from '../../file/record.ts';
import { openMemoryStore } from '../../memory/memory-store.ts';
import { messageOverhead } from '../../memory/message-log.ts';
import type { ConfigChange, StoreConfig, StoreListener, StreamStore } from '../../stream-store.ts';
import type { SizeOf } from '../stream-store-model.ts';
import type { OffloadRig } from './offload-rig.ts';

const directory = '/js';
const path = 'A/streams/S';
/** Stands for meta.inf: it has the number of the configuration. */
const configPath = `${path}/config`;

export class Rig {
  readonly platform: SimPlatform;
  readonly storage: 'file' | 'memory';
  readonly sizeOf: SizeOf;
  /** Reads of blocks so far. */
  reads = 0;
  offload: OffloadRig | undefined;
  /** The configuration with which the store was opened last. */
  config: StoreConfig;
  private readonly configs: StoreConfig[];
  private readonly isEncrypted: boolean;
  private readonly largeAppendBytes: number;
  private readonly counted = new WeakSet<CommitFile>();
  private readonly olderIndexes = new Map<string, Buffer>();
  private process!: ProcessDisk;
  private committer!: Committer;
  private cache!: BlockCache;
  private store: StreamStore | undefined;

  constructor(storage: 'file' | 'memory', config: StoreConfig, random: SimRandom) {
    this.platform = simPlatform(random.seed, { buffer: Buffer.alloc(64) } as never);
    this.platform.time.settleByTurns();
    workTurns(this.platform.scheduler).share = random.pick([2, 5, 8192]);
    this.storage = storage;
    this.sizeOf = (subject, _header, payload) =>
      storage === 'file'
        ? recordSize(subject.length, 0, payload.length)
        : subject.length + payload.length + messageOverhead;
    this.config = config;
    this.configs = [config];
    this.isEncrypted = random.chance(0.15);
    this.largeAppendBytes = random.pick([600, 1e9]);
  }

  async open(listener: StoreListener): Promise<StreamStore> {
    const { clock, timers, scheduler, random } = this.platform;
    this.process = diskOfProcess(this.platform.disk);
    const machine = { disk: this.process.disk, clock, timers, scheduler, random };
    this.committer = await openCommitter({
      ...machine,
      directory,
      mode: 'always',
      syncIntervalMs: 0,
      checkpoint: { journalBytesMax: 60_000, delayMs: 200 },
      segmentBytes: 32_768,
      largeAppendBytes: this.largeAppendBytes,
    });
    const parts = { ...machine, committer: this.countReads(this.committer) };
    this.config = await this.readConfig(this.committer.disk ?? machine.disk);
    this.cache = new BlockCache();
    const fileParts = {
      ...parts,
      cache: this.cache,
      name: 'S',
      directory: `${directory}/${path}`,
      path,
      quarantine: '/quarantine',
      keepsExpired: true,
      encryption: this.isEncrypted
        ? ({ key: 'k', cipher: 'aes', account: 'A' } as const)
        : undefined,
    };
    this.store = await (this.storage === 'file'
      ? openFileStore(fileParts, this.config, listener)
      : openMemoryStore(parts, this.config, listener));
    if (this.store instanceof FileStreamStore) this.offload?.attach(this.store.offload);
    return this.store;
  }

  private async readConfig(disk: Disk): Promise<StoreConfig> {
    const text = await readIfThere(disk, `${directory}/${configPath}`);
    return this.configs[Number(text ?? 0)]!;
  }

  private countReads(committer: Committer): Committer {
    const fileOf = committer.file.bind(committer);
    committer.file = (name) => {
      const file = fileOf(name);
      if (this.counted.has(file)) return file;
      this.counted.add(file);
      const read = file.read.bind(file);
      file.read = (...args) => {
        this.reads++;
        return read(...args);
      };
      return file;
    };
    return committer;
  }

  changeTo(config: StoreConfig): ConfigChange {
    const number = Buffer.from(`${this.configs.push(config) - 1}`);
    return { collect: (batch) => batch.replace(configPath, number), apply: () => {} };
  }

  /** What a store says after its process was killed does not count. */
  isRunning(store: StreamStore): boolean {
    return store === this.store;
  }

  /** Drops what may leave the cache. */
  coolDown(): void {
    this.cache.sweep();
    this.cache.sweep();
  }

  /** Some indexes of blocks are removed, damaged, cut off or replaced by an older copy. */
  spoilIndexes(random: SimRandom): void {
    const { disk } = this.platform;
    if (!disk.existsSync(directory)) return;
    for (const name of disk
      .filesBelow(directory)
      .filter((one) => /\/\d+\.[\w.]+\.tnatsd$/.test(one))) {
      const bytes = Buffer.from(disk.readFileSync(name));
      const older = this.olderIndexes.get(name) ?? bytes;
      this.olderIndexes.set(name, older);
      const fate = random.pick(['missing', 'flipped', 'cut', 'stale', 'stale', 'intact', 'intact']);
      if (fate === 'missing') disk.unlinkSync(name);
      else if (fate === 'stale') disk.writeFileSync(name, older);
      else if (fate === 'cut') disk.cutFile(name, random.below(bytes.length + 1));
      else if (fate === 'flipped' && bytes.length > 0)
        disk.flipBit(name, random.below(bytes.length * 8));
    }
  }

  compact(): Promise<void> {
    return this.store instanceof FileStreamStore ? this.store.maintain() : Promise.resolve();
  }

  kill(): void {
    this.store = undefined;
    void this.offload?.stop();
    this.process.kill();
  }

  async close(): Promise<void> {
    if (this.offload !== undefined) await this.offload.stop();
    await this.store?.close();
    await this.committer.close();
    this.kill();
  }

  /** The sizes of the files of blocks, and whether the journal is there. */
  get files(): { readonly blocks: number[]; readonly hasJournal: boolean } {
    const { disk } = this.platform;
    const names = disk.filesBelow(directory);
    return {
      blocks: names
        .filter((name) => name.endsWith('.blk'))
        .map((name) => disk.readFileSync(name).length),
      hasJournal: names.some((name) => name.endsWith('.journal')),
    };
  }
}
