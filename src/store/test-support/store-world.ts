/** The store of a server on a simulated disk, with streams and consumers by name, and what may be done to it. For tests. */
import assert from 'node:assert/strict';
import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import { silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { Orders } from '../../platform/sim/sim-orders.ts';
import { openCommitter } from '../commit/open-committer.ts';
import type { Committer } from '../committer.ts';
import { type FileConsumerStore, openConsumerStore } from '../consumer/file-consumer-store.ts';
import {
  BlockCache,
  type FileStoreParts,
  type FileStreamStore,
  openFileStore,
} from '../file/file-store.ts';
import { untouchedConsumer } from '../format/consumer-state.ts';
import type { StoreConfig } from '../stream-store.ts';
import { plainConfig } from './plain-config.ts';
import { into, msg, RecordingListener } from './store-testing.ts';

const root = '/js';

export class StoreWorld {
  readonly platform: SimPlatform;
  blockBytesMax = 3000;
  /** What the committer had to tell. */
  readonly errors: string[] = [];
  readonly warnings: string[] = [];
  private process!: ProcessDisk;
  private committer!: Committer;

  constructor(seed = 1) {
    this.platform = simPlatform(seed, { buffer: Buffer.alloc(64) } as never);
    this.platform.disk.shortWrites = 0;
    this.platform.time.settleByTurns();
  }

  /** As the disk is asked, one after the other. */
  now<T>(work: () => Promise<T>): Promise<T> {
    return new Orders().run(this.platform, work);
  }

  /** A checkpoint comes with every few batches. */
  async start(): Promise<void> {
    const { clock, timers, scheduler, random } = this.platform;
    this.process = diskOfProcess(this.platform.disk);
    this.committer = await openCommitter({
      disk: this.process.disk,
      clock,
      timers,
      scheduler,
      random,
      directory: root,
      mode: 'always',
      syncIntervalMs: 0,
      segmentBytes: 8192,
      logger: {
        ...silentLogger,
        error: (text) => void this.errors.push(text),
        warn: (text) => void this.warnings.push(text),
      },
      checkpoint: { journalBytesMax: 9000, delayMs: 30 },
    });
  }

  private parts(stream: string) {
    const { clock, timers, scheduler, random } = this.platform;
    const path = `A/streams/${stream}`;
    return {
      disk: this.process.disk,
      clock,
      timers,
      scheduler,
      random,
      committer: this.committer,
      cache: new BlockCache(100_000),
      name: stream,
      directory: `${root}/${path}`,
      path,
      quarantine: `/quarantine/${path}`,
      blockBytesMax: this.blockBytesMax,
      encryption: undefined,
    };
  }

  stream(
    name: string,
    config: Partial<StoreConfig> = {},
    parts: Partial<FileStoreParts> = {},
    listener = new RecordingListener(),
  ): Promise<FileStreamStore> {
    return openFileStore(
      { ...this.parts(name), ...parts },
      { ...plainConfig, ...config },
      listener,
    );
  }

  async consumer(stream: string, name: string): Promise<FileConsumerStore> {
    const options = { consumer: name, definition: Buffer.from('{}') };
    const store = await openConsumerStore(this.parts(stream), options);
    store.encode = () => untouchedConsumer(0);
    await store.flush();
    return store;
  }

  /** Reads a file of a stream as its owner does, until `enough` says so. */
  async readOn(path: string, enough: () => boolean): Promise<void> {
    const file = this.committer.file(`A/streams/${path}`);
    const buffer = Buffer.alloc(100);
    while (!enough()) {
      await file.read(buffer, 0, 100, 0).catch(() => 0);
      await this.sleep(5);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }

  exists(path: string): boolean {
    return this.platform.disk.existsSync(`${root}/A/streams/${path}`);
  }

  /** The server ends, or is ended, and another one begins. */
  async restart(ends: 'well' | 'killed' | 'by a power cut'): Promise<void> {
    if (ends === 'well') await this.committer.close();
    this.process.kill();
    if (ends === 'by a power cut') this.platform.disk.crash();
    await this.start();
  }
}

export async function write(store: FileStreamStore, ...texts: readonly string[]): Promise<void> {
  for (const text of texts) store.stage(msg('s', text.padEnd(700, '.')));
  await store.settled();
}

export async function contentOf(store: FileStreamStore): Promise<string> {
  const texts: string[] = [];
  for (let sequence = 1; sequence <= store.state().lastSequence; sequence++) {
    await store.warm(sequence);
    if (store.read(sequence, into) !== 'ok') continue;
    texts.push(into.payload().toString('latin1').replace(/\.+$/, ''));
  }
  return texts.join(' ');
}

/** What happens side by side. */
export async function administration(world: StoreWorld): Promise<void> {
  const [kept, left] = await Promise.all([world.stream('KEPT'), world.stream('LEFT')]);
  await Promise.all([write(kept, 'one'), write(left, 'gone', 'too')]);
  const consumers = await Promise.all([1, 2, 3].map((n) => world.consumer('KEPT', `c${n}`)));
  const [first, second, third] = consumers as [
    FileConsumerStore,
    FileConsumerStore,
    FileConsumerStore,
  ];
  const anew = async (): Promise<void> => {
    left.stage(msg('s', 'on its way'.padEnd(900, '.')));
    await left.destroy();
    const again = await world.stream('LEFT');
    await write(again, 'anew');
    await again.close();
  };
  await Promise.all([
    first.destroy(),
    anew(),
    second.destroy(),
    write(kept, 'two', 'three').then(() => write(kept, 'four')),
    third.flush(),
  ]);
  await Promise.all([third.close(), kept.close()]);
}

export async function checkAdministration(world: StoreWorld): Promise<void> {
  assert.equal(await contentOf(await world.stream('KEPT')), 'one two three four');
  assert.equal(await contentOf(await world.stream('LEFT')), 'anew');
  assert.ok(world.exists('KEPT/obs/c3/meta.inf'), 'c3 is there');
  for (const gone of ['c1', 'c2']) assert.ok(!world.exists(`KEPT/obs/${gone}/meta.inf`), gone);
}
