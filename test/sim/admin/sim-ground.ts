/** The simulated machine as the ground of a plan: a server whose disk has moods, that is killed, stopped and started again. */
import { defaultOptions } from '../../../src/options/default-options.ts';
import { processConfigString } from '../../../src/options/process-config.ts';
import { memoryIo } from '../../../src/options/test-support/memory-io.ts';
import type { Options } from '../../../src/options/types.ts';
import { diskOfProcess } from '../../../src/platform/files/disk-of-process.ts';
import {
  mortal,
  type SimServer,
  type SimServerParts,
  serverAddress,
  simMachineOf,
  startSimServerOn,
} from '../sim-server.ts';
import { accounts, serverConfig } from './assets.ts';
import type { DiskMood, LivingGround, Wire, WireHandler } from './ground.ts';
import { simWire } from './wires.ts';

const readArea = { headroom: 4096, capacity: 65_536 };
const storeDir = '/data';
/** One operation of a slow disk, at most. */
const slowMs = 150;
const stopMsMax = 30_000;
const quietAfterMs = 60_000;
const restMs = 60_000;
/** Mirrors hear from their origins now and then. */
const restingPerSecondMax = 100;
/** What is written to next, and what was read last. */
const restingCacheMax = 4_000_000;

export class SimGround implements LivingGround {
  readonly parts: SimServerParts;
  server: SimServer | undefined;
  /** Of all lives. */
  readonly log: string[] = [];
  private readonly more: string;
  private withJetStream: readonly string[] = accounts;
  private reloads = 0;
  private end = (): void => {};
  private readonly onKill: (() => void)[] = [];
  private mood: DiskMood = 'well';
  /** Time in which the disk did not work, and since when it does not. */
  private lostMs = 0;
  private lostSinceMs = 0;
  private nextHost = 1;
  /** What was asked of a disk that hangs. */
  private waiting: (() => void)[] = [];

  /** `more`: of the configuration's JetStream. */
  constructor(seed: number, more: string) {
    this.parts = simMachineOf(seed, readArea);
    this.more = more;
    const { disk, time } = this.parts.platform;
    time.settleByTurns();
    const { schedule } = disk;
    disk.schedule = (operation) => {
      if (this.mood === 'hangs') this.waiting.push(operation);
      else schedule(operation);
    };
  }

  get time() {
    return this.parts.platform.time;
  }

  // ---- what the plan uses ----

  nowMs(): number {
    return this.time.monotonicMs();
  }

  wallMs(): number {
    return this.time.nowMs();
  }

  private get works(): boolean {
    return this.mood !== 'hangs' && this.mood !== 'slow';
  }

  dueMs(whateverTheDiskDoes: boolean): number {
    return whateverTheDiskDoes ? this.nowMs() : this.workMs();
  }

  private workMs(): number {
    const lostNow = this.works ? 0 : this.nowMs() - this.lostSinceMs;
    return this.nowMs() - this.lostMs - lostNow;
  }

  after(delayMs: number, callback: () => void): void {
    this.time.after(delayMs, callback);
  }

  dial(handler: WireHandler): Wire {
    const { network } = this.parts.platform;
    return simWire(network, `10.0.1.${this.nextHost++}`, serverAddress, handler);
  }

  async reload(withJetStream: readonly string[]): Promise<void> {
    this.withJetStream = withJetStream;
    this.reloads++;
    const program = this.server?.program;
    const reloaded = program?.reload().catch((error: Error) => {
      // A shutdown ends a reload that is still under way.
      if (!program.server.shuttingDown || error.message !== 'the server is shutting down')
        throw error;
    });
    // A process that loses its power in the middle of a reload never finishes it.
    await Promise.race([reloaded, new Promise<void>((resolve) => this.onKill.push(resolve))]);
  }

  setDisk(mood: DiskMood): void {
    const { disk, random } = this.parts.platform;
    this.lostMs = this.nowMs() - this.workMs();
    this.lostSinceMs = this.nowMs();
    this.mood = mood;
    this.time.note(`disk ${mood}`);
    disk.latencyMs = mood === 'slow' ? slowMs : 1;
    disk.capacityBytes =
      mood === 'full' ? disk.usedBytes + random.below(100_000) : Number.POSITIVE_INFINITY;
    disk.clearFaults();
    if (mood !== 'hangs') this.goOn();
    if (mood !== 'fails') return;
    const operations = ['open', 'write', 'sync', 'rename', 'unlink', 'syncDirectory'] as const;
    const where = { path: storeDir, times: Number.POSITIVE_INFINITY };
    for (const one of operations) if (random.chance(0.5)) disk.fail(one, 'EIO', where);
  }

  private goOn(): void {
    const waiting = this.waiting;
    this.waiting = [];
    for (const operation of waiting) this.time.io(0, operation);
  }

  // ---- the server ----

  async start(): Promise<void> {
    const { platform, area } = this.parts;
    const life = { over: false };
    const { disk, kill } = diskOfProcess(platform.disk);
    this.withJetStream = accounts;
    this.end = () => {
      life.over = true;
      kill();
      platform.network.kill(serverAddress.address);
      this.server = undefined;
    };
    this.server = await startSimServerOn({
      platform: mortal(platform, life),
      area,
      disk,
      log: this.log,
      change: (options) => this.configure(options),
      reread: () => {
        const options = defaultOptions();
        options.port = serverAddress.port;
        options.noSigs = true;
        this.configure(options);
        return options;
      },
    });
  }

  private configure(options: Options): void {
    const jetstream = `jetstream {\n  store_dir: "${storeDir}"\n  ${this.more}\n}`;
    const text = serverConfig(this.withJetStream, this.reloads, jetstream);
    processConfigString(text, memoryIo({}), options);
  }

  /** The power goes. */
  async kill(): Promise<void> {
    this.end();
    this.parts.platform.disk.crash();
    for (const resolve of this.onKill.splice(0)) resolve();
  }

  async stop(): Promise<void> {
    const { server } = this;
    if (!this.works) this.setDisk('well');
    if (server !== undefined) await this.time.runUntil(server.program.shutdown(), stopMsMax);
    this.end();
  }

  pass(ms: number): Promise<void> {
    return this.time.run(ms);
  }

  async rest(): Promise<string[]> {
    const { time, server } = this;
    await time.run(quietAfterMs);
    const before = time.askedCount;
    await time.run(restMs);
    const perSecond = Math.round(((time.askedCount - before) * 1000) / restMs);
    const jetstream = server!.program.server.jetstream!.current!;
    const { committer } = jetstream;
    const cached = jetstream.account('A')!.storeParts('S0').cache?.bytes ?? 0;
    // Consumers of mirrors and sources write a few bytes now and then.
    for (let i = 0; i < 10 && committer.pendingBytes > 0; i++) await time.run(100);
    const { pendingBytes, error } = committer;
    return [
      ...(perSecond > restingPerSecondMax ? [`at rest: ${perSecond} events a second`] : []),
      ...(cached > restingCacheMax ? [`at rest: ${cached} bytes are cached`] : []),
      ...(pendingBytes > 0 ? [`at rest: ${pendingBytes} bytes are not written`] : []),
      ...(error === undefined ? [] : [`at rest: ${error}`]),
    ];
  }
}
