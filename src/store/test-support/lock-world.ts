/** Processes that want the same store, on one simulated machine or on several: each takes it, writes, stops, is killed or sleeps. */
import assert from 'node:assert/strict';
import type { Timers } from '../../platform/clock.ts';
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { lockStore, type StoreLock } from '../lock/store-lock.ts';

export const storeDirectory = '/store/jetstream';
const dataFile = `${storeDirectory}/data`;

/** On a network file system each process runs on a machine of its own. */
export type Place = 'machine' | 'network file system' | 'system with locks';

export class LockWorld {
  readonly platform: SimPlatform;
  /** Who took the store last. */
  owner: LockProcess | undefined;
  private pids = 0;

  private constructor(platform: SimPlatform) {
    this.platform = platform;
  }

  static async create(seed: number, place: Place): Promise<LockWorld> {
    const platform = simPlatform(seed, { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 });
    platform.disk.shared = place === 'network file system';
    if (place === 'system with locks') platform.disk.lockFiles();
    await platform.time.runUntil(platform.disk.mkdir(storeDirectory, { recursive: true }));
    await platform.time.runUntil(platform.disk.syncDirectory('/store'));
    await platform.time.runUntil(platform.disk.syncDirectory('/'));
    return new LockWorld(platform);
  }

  process(): LockProcess {
    return new LockProcess(this, ++this.pids);
  }
}

export class LockProcess {
  readonly pid: number;
  lock: StoreLock | undefined;
  private readonly world: LockWorld;
  private readonly disk: Disk;
  private readonly end: () => void;
  private alive = true;
  private asleep: Promise<void> | undefined;
  private wakeUp = (): void => {};

  constructor(world: LockWorld, pid: number) {
    const { disk, kill } = diskOfProcess(world.platform.disk);
    this.world = world;
    this.pid = pid;
    this.end = kill;
    this.disk = this.sleepy(disk);
  }

  /** Rejects as lockStore. */
  async take(): Promise<void> {
    const { clock, random } = this.world.platform;
    this.lock = await lockStore({
      clock,
      random,
      disk: this.disk,
      timers: this.timers(),
      logger: silentLogger,
      directory: storeDirectory,
      pid: this.pid,
      host: 'sim',
    });
    this.world.owner = this;
  }

  /** To a file of the store; whoever has it then is the owner, or the test fails. */
  async write(): Promise<void> {
    const disk = this.lock?.disk;
    assert.ok(disk !== undefined);
    const handle = await disk.open(dataFile, 'a');
    await handle.write(Buffer.from('x'), 0, 1, 0);
    await handle.datasync();
    await handle.close();
  }

  async stop(): Promise<void> {
    const { lock } = this;
    this.lock = undefined;
    await lock?.release();
  }

  /** kill -9 */
  kill(): void {
    this.alive = false;
    this.end();
  }

  /** What it asked for is done; it goes on when it wakes up. */
  sleep(): void {
    this.asleep ??= new Promise((resolve) => {
      this.wakeUp = resolve;
    });
  }

  wake(): void {
    this.asleep = undefined;
    this.wakeUp();
  }

  private timers(): Timers {
    const { time } = this.world.platform;
    const awake = (callback: () => void) => (): void => {
      if (!this.alive) return;
      if (this.asleep === undefined) callback();
      else void this.asleep.then(callback);
    };
    return {
      after: (ms, callback) => time.after(ms, awake(callback)),
      every: (ms, callback) => time.every(ms, awake(callback)),
    };
  }

  /** Answers reach a process that is awake. Writes to the data are watched. */
  private sleepy<T extends object>(real: T): T {
    return new Proxy(real, {
      get: (_, key) => {
        const value: unknown = Reflect.get(real, key);
        if (typeof value !== 'function') return value;
        return async (...args: unknown[]): Promise<unknown> => {
          if (args[0] === dataFile && args[1] === 'a') this.checkOwner();
          const done: unknown = await Reflect.apply(value, real, args);
          while (this.asleep !== undefined) await this.asleep;
          return key === 'open' ? this.watched(done as FileHandle, args[0] === dataFile) : done;
        };
      },
    });
  }

  private watched(handle: FileHandle, isData: boolean): FileHandle {
    const sleepy = this.sleepy(handle);
    if (!isData) return sleepy;
    return new Proxy(sleepy, {
      get: (real, key) => {
        if (key === 'write') this.checkOwner();
        return Reflect.get(real, key);
      },
    });
  }

  private checkOwner(): void {
    const { owner } = this.world;
    assert.equal(owner?.pid, this.pid, 'somebody else has the store');
  }
}
