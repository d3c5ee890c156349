/** A committer on a simulated disk, for tests. */

import type { Disk } from '../../platform/disk.ts';
import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import { silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import type { DiskOperation } from '../../platform/sim/sim-disk.ts';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import type { CheckpointRules } from '../commit/checkpoint.ts';
import { journalDirectoryName, openCommitter } from '../commit/open-committer.ts';
import type { Committer } from '../committer.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };
export const storeDirectory = '/store';

export interface OpenWith {
  readonly segmentBytes?: number;
  readonly journalBytesMax?: number;
  readonly openFilesMax?: number;
  readonly checkpointMs?: number;
  readonly largeAppendBytes?: number;
}

export class CommitWorld {
  readonly platform: SimPlatform;
  readonly random: SimRandom;
  /** Errors and notices of the committers. */
  readonly log: string[] = [];
  /** Puts something between committer and disk. */
  wrapDisk: (disk: Disk) => Disk = (disk) => disk;
  private process: ProcessDisk | undefined;
  /** Called before every operation of the committer's disk; false: it is never done. */
  onOperation: () => boolean = () => true;

  constructor(seed: number) {
    this.platform = simPlatform(seed, target);
    this.platform.time.settleByTurns();
    this.random = this.platform.random.fork('world');
  }

  /** Runs `work` in simulated time, with the directories a and b. */
  run<T>(work: (world: this) => Promise<T>): Promise<T> {
    return this.platform.time.runUntil(this.begin(work), 1e9);
  }

  private async begin<T>(work: (world: this) => Promise<T>): Promise<T> {
    const { disk } = this.platform;
    for (const name of ['', '/a', '/b', '/t']) await disk.mkdir(storeDirectory + name);
    for (const name of ['/', storeDirectory]) await disk.syncDirectory(name);
    return work(this);
  }

  open(mode: 'always' | 'interval', rules: OpenWith = {}): Promise<Committer> {
    const { clock, timers, random } = this.platform;
    const { segmentBytes = 65_536, journalBytesMax = 1 << 20, openFilesMax } = rules;
    const checkpoint: CheckpointRules = {
      journalBytesMax,
      delayMs: rules.checkpointMs ?? (mode === 'always' ? 5000 : 120_000),
    };
    this.process = diskOfProcess(this.wrapDisk(this.platform.disk), () => this.onOperation());
    return openCommitter({
      disk: this.process.disk,
      clock,
      timers,
      scheduler: this.platform.scheduler,
      random,
      logger: { ...silentLogger, error: (text) => void this.log.push(text) },
      directory: storeDirectory,
      mode,
      syncIntervalMs: 120_000,
      segmentBytes,
      checkpoint,
      openFilesMax,
      largeAppendBytes: rules.largeAppendBytes,
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }

  crash(): void {
    this.kill();
    this.platform.disk.crash();
  }

  /** The process ends; the disk keeps what was written. */
  kill(): void {
    this.process?.kill();
  }

  /** The disk has room and no faults to come. */
  healDisk(): void {
    this.platform.disk.capacityBytes = Number.POSITIVE_INFINITY;
    this.platform.disk.clearFaults();
    this.faults = 0;
  }

  private faults = 0;

  /** One fault at a time: the next may come when the journal has had time to recover from it. */
  failOnce(
    operation: DiskOperation,
    code: string,
    where: { readonly path: string; readonly skip: number },
  ): void {
    const now = this.platform.clock.monotonicMs();
    if (now < this.faults) return;
    this.faults = now + 60;
    this.platform.disk.clearFaults();
    this.platform.disk.fail(operation, code, where);
  }

  writer(committer: Committer): TestWriter {
    return new TestWriter(committer);
  }

  // ---- files ----

  exists(path: string): boolean {
    return this.platform.disk.existsSync(`${storeDirectory}/${path}`);
  }

  /** '' when it is missing. */
  content(path: string): string {
    if (!this.exists(path)) return '';
    return this.platform.disk.readFileSync(`${storeDirectory}/${path}`).toString('latin1');
  }

  journalFiles(): string[] {
    return this.platform.disk.namesSync(`${storeDirectory}/${journalDirectoryName}`).sort();
  }

  async readThrough(committer: Committer, path: string): Promise<string> {
    const file = committer.file(path);
    const buffer = Buffer.alloc(await file.size());
    const count = await file.read(buffer, 0, buffer.length, 0);
    return buffer.toString('latin1', 0, count);
  }

  /** As an owner replaces a file that it has retired. */
  async replaceFile(path: string, text: string): Promise<void> {
    const disk = this.process?.disk ?? this.platform.disk;
    const absolute = `${storeDirectory}/${path}`;
    const handle = await disk.open(`${absolute}.new`, 'w');
    const bytes = Buffer.from(text, 'latin1');
    for (let done = 0; done < bytes.length;) {
      done += await handle.write(bytes, done, bytes.length - done, done);
    }
    await handle.sync();
    await handle.close();
    await disk.rename(`${absolute}.new`, absolute);
    await disk.syncDirectory(absolute.slice(0, absolute.lastIndexOf('/')));
  }

  async makeDirectory(path: string): Promise<void> {
    const absolute = `${storeDirectory}/${path}`;
    await this.platform.disk.mkdir(absolute);
    await this.platform.disk.syncDirectory(storeDirectory);
  }

  async removeTree(path: string): Promise<void> {
    const disk = this.process?.disk ?? this.platform.disk;
    const absolute = `${storeDirectory}/${path}`;
    for (const name of await disk.readdir(absolute)) await disk.unlink(`${absolute}/${name}`);
    await disk.rmdir(absolute);
    await disk.syncDirectory(absolute.slice(0, absolute.lastIndexOf('/')));
  }
}

type Staged = (batch: Parameters<Parameters<Committer['enlist']>[0]['collect']>[0]) => void;

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** A participant that stages texts. */
export class TestWriter {
  private readonly committer: Committer;
  private staged: Staged[] = [];
  private waiting: Waiter[] = [];
  private inFlight: Waiter[] = [];

  constructor(committer: Committer) {
    this.committer = committer;
  }

  write(path: string, position: number, text: string): void {
    const file = this.committer.file(path);
    this.stage((batch) => batch.write(file, position, Buffer.from(text, 'latin1')));
  }

  replace(path: string, text: string): void {
    this.stage((batch) => batch.replace(path, Buffer.from(text, 'latin1')));
  }

  note(key: string, text: string): void {
    this.stage((batch) => batch.note(key, Buffer.from(text, 'latin1')));
  }

  /** Resolves when what was staged is committed. */
  committed(): Promise<void> {
    this.committer.enlist(this);
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  private stage(staged: Staged): void {
    this.staged.push(staged);
    this.committer.enlist(this);
  }

  // ---- CommitParticipant ----

  collect(batch: Parameters<Staged>[0]): void {
    for (const staged of this.staged) staged(batch);
    this.staged = [];
    this.inFlight = this.waiting;
    this.waiting = [];
  }

  onCommitted(): void {
    for (const { resolve } of this.inFlight) resolve();
  }

  onFailed(error: Error): void {
    for (const { reject } of this.inFlight) reject(error);
  }
}
