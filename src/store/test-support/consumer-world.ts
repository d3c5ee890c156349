/** For tests: consumers' files on a simulated disk, below the stream S of the account A. */

import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { openCommitter } from '../commit/open-committer.ts';
import type { Committer } from '../committer.ts';
import {
  type ConsumerStoreParts,
  type FileConsumerStore,
  openConsumerStore,
} from '../consumer/file-consumer-store.ts';
import type { StoreEncryption } from '../file/store-parts.ts';
import type { DamageReport } from '../stream-store.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };
export const streamDirectory = '/store/A/streams/S';

export class ConsumerFilesWorld {
  readonly platform: SimPlatform;
  readonly damage: DamageReport[] = [];
  encryption: StoreEncryption | undefined = undefined;
  committer: Committer | undefined;
  private process: ProcessDisk | undefined;

  constructor(seed: number) {
    this.platform = simPlatform(seed, target);
  }

  run<T>(work: (world: this) => Promise<T>): Promise<T> {
    return this.platform.time.runUntil(this.begin(work), 1e9);
  }

  private async begin<T>(work: (world: this) => Promise<T>): Promise<T> {
    const { disk } = this.platform;
    let path = '';
    for (const name of streamDirectory.split('/').slice(1)) {
      await disk.mkdir(`${path}/${name}`);
      await disk.syncDirectory(path === '' ? '/' : path);
      path = `${path}/${name}`;
    }
    return work(this);
  }

  /** A server starts on the disk as it is. */
  async start(): Promise<void> {
    const { clock, timers, scheduler, random } = this.platform;
    this.process = diskOfProcess(this.platform.disk);
    this.committer = await openCommitter({
      disk: this.process.disk,
      clock,
      timers,
      scheduler,
      random,
      directory: '/store',
      mode: 'always',
      syncIntervalMs: 120_000,
    });
  }

  get parts(): ConsumerStoreParts {
    const { clock, timers, random } = this.platform;
    const { disk } = this.process as ProcessDisk;
    return {
      disk,
      clock,
      timers,
      random,
      committer: this.committer as Committer,
      name: 'S',
      directory: streamDirectory,
      path: 'A/streams/S',
      quarantine: '/store.quarantine/A/streams/S',
      encryption: this.encryption,
    };
  }

  open(consumer: string, definition?: string): Promise<FileConsumerStore> {
    return openConsumerStore(this.parts, {
      consumer,
      definition: definition === undefined ? undefined : Buffer.from(definition),
      onDamage: (report) => this.damage.push(report),
    });
  }

  /** The server ends well. */
  async stop(): Promise<void> {
    await this.committer?.close();
    this.process?.kill();
  }

  /** The power goes. */
  crash(): void {
    this.process?.kill();
    this.platform.disk.crash();
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }

  fileOf(consumer: string, name: string): Buffer | undefined {
    const path = `${streamDirectory}/obs/${consumer}/${name}`;
    return this.platform.disk.existsSync(path) ? this.platform.disk.readFileSync(path) : undefined;
  }
}
