/** A machine of a simulated cluster: its own disk and wall clock, and a process with the production server. */

import type { Timer } from '../../../src/platform/clock.ts';
import { diskOfProcess } from '../../../src/platform/files/disk-of-process.ts';
import type { HttpSender } from '../../../src/platform/http-client.ts';
import type { Logger } from '../../../src/platform/logger.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { SimDisk } from '../../../src/platform/sim/sim-disk.ts';
import { ProgramServer } from '../../../src/server/program-server.ts';
import type { Wire, WireHandler } from '../../sim/admin/ground.ts';
import { simWire } from '../../sim/admin/wires.ts';
import { optionsOf } from '../../sim/cluster/sim-cluster.ts';
import { type SimServerParts, serverAddress, simServerNetwork } from '../../sim/sim-server.ts';
import { withSimWorkers } from '../../sim/sim-workers.ts';
import type { ClusterTime } from './js-client.ts';
import type { JsNode } from './js-cluster.ts';

export const simStoreDir = '/data';
export const addressOf = (index: number): string => `10.0.0.${index + 1}`;
/** No partition keeps clients from a server. */
const clientAddress = '10.0.1.1';

const stopMsMax = 120_000;

/** Simulated time that a machine takes for its work. */
export interface Costs {
  readonly readMs: number;
  readonly syncMs: number;
  /** Of a turn of the event loop that has something to finish. */
  readonly turnMs: number;
}

interface Life {
  isOver: boolean;
  readonly leaveDisk: () => void;
}

export class SimJsNode implements JsNode {
  readonly name: string;
  readonly address: string;
  readonly log: string[] = [];
  config: string;
  hostName = 'sim';
  disk: SimDisk;
  /** How far its wall clock is ahead, in whole milliseconds. May change at any time. */
  clockOffsetMs = 0;
  /** 0.01: its clocks and timers run 1 % fast. Set before its first start. */
  drift = 0;
  /** Count from its next start. */
  costs: Costs = { readMs: 0, syncMs: 0, turnMs: 0 };
  isPaused = false;
  /** What responds to its HTTP requests. */
  http: HttpSender | undefined;
  /** The addresses of DNS names. It counts from the next start. */
  dns: Readonly<Record<string, string[]>> | undefined;
  /** Its boot id follows from this number. */
  boots = 0;
  /** The same for the mount of its disk. */
  mounts = 0;
  /** Undefined while it is down. */
  program: ProgramServer | undefined;
  private readonly world: SimServerParts;
  private readonly time: ClusterTime;
  private life: Life | undefined;
  private forks = 0;

  constructor(world: SimServerParts, time: ClusterTime, index: number, config: string) {
    this.world = world;
    this.time = time;
    this.name = `n${index + 1}`;
    this.address = addressOf(index);
    this.config = config;
    this.disk = this.newDisk();
  }

  get isUp(): boolean {
    return this.program !== undefined;
  }

  /** To look inside. Promises from there settle only within `cluster.time.drive`. */
  get jetstream() {
    return this.program?.server.jetstream?.current;
  }

  dial(handler: WireHandler): Wire {
    const to = { address: this.address, port: serverAddress.port };
    return simWire(this.world.platform.network, clientAddress, to, handler);
  }

  async start(): Promise<void> {
    const { platform, area } = this.world;
    this.disk.costMs = { read: this.costs.readMs, sync: this.costs.syncMs };
    const { disk, kill } = diskOfProcess(this.disk);
    const life = { isOver: false, leaveDisk: kill };
    const network = simServerNetwork(platform, area, (stream) => stream, this.address);
    // Tests change the shared machine while servers run.
    const machine = Object.assign(Object.create(platform.machine), {
      bootId: () => `boot-${this.boots}`,
      mountId: async () => `mount-${this.mounts}`,
      hostName: () => this.hostName,
    });
    const own = { ...platform, ...this.timeOf(life), disk, machine, random: this.newRandom() };
    this.life = life;
    this.program = new ProgramServer({
      options: optionsOf(this),
      logger: this.loggerOf(life),
      platform: own,
      network: withSimWorkers(
        {
          ...network,
          dial: (to) => (life.isOver ? new Promise(() => {}) : network.dial!(to)),
          ...(this.dns && { resolve: async (name: string) => this.dns?.[name] ?? [name] }),
          ...(this.http && { openHttp: async () => this.httpOf(life) }),
        },
        own,
        this.world.workers,
      ),
      pid: 1,
      reread: () => optionsOf(this),
      configureLog() {},
    });
    await this.time.drive(this.program.start()).catch((error: unknown) => {
      this.end();
      throw error;
    });
  }

  async reload(): Promise<void> {
    await this.time.drive(this.program!.reload());
  }

  async stop(): Promise<void> {
    if (this.program === undefined) return;
    this.resume();
    const late = this.time.after(stopMsMax, () => {
      throw new Error(`${this.name} does not stop in ${stopMsMax / 1000} s`);
    });
    await this.time.drive(this.program.shutdown());
    late.clear();
    this.end();
  }

  /** What it wrote stays, synced or not. */
  async kill(): Promise<void> {
    this.end();
    // A process is gone only when its system calls have ended.
    await this.time.drive(
      new Promise<void>((done) => this.time.after(this.disk.latencyMs + 1, done)),
    );
  }

  /** What was not synced is kept, lost or torn. */
  powerCut(): void {
    this.end();
    this.disk.crash();
    this.boots++;
  }

  async wipe(): Promise<void> {
    this.powerCut();
    this.disk = this.newDisk();
  }

  /** Its disk is neither slow nor full any more, and does not fail. */
  mendDisk(): void {
    this.disk.clearFaults();
    this.disk.latencyMs = 1;
    this.disk.capacityBytes = Number.POSITIVE_INFINITY;
  }

  pause(): void {
    this.isPaused = true;
    this.world.platform.network.pause(this.address);
  }

  resume(): void {
    this.isPaused = false;
    this.world.platform.network.resume(this.address);
  }

  private end(): void {
    const { life } = this;
    if (life === undefined || life.isOver) return;
    life.isOver = true;
    life.leaveDisk();
    this.program = undefined;
    this.world.platform.network.kill(this.address);
    this.resume();
  }

  /** A process that has ended sends nothing, and a paused one gets its responses later. */
  private httpOf(life: Life) {
    const { network } = this.world.platform;
    const alive = (): Promise<void> =>
      new Promise((resolve) => network.whenRunning(this.address, () => life.isOver || resolve()));
    const send: HttpSender['send'] = async (request, limits) => {
      await alive();
      try {
        return await this.http!.send(request, limits);
      } finally {
        await alive();
      }
    };
    return { send, get: () => Promise.reject(new Error('not simulated')), close() {} };
  }

  private newRandom() {
    return this.world.platform.random.fork(`${this.name} ${this.forks++}`);
  }

  private newDisk(): SimDisk {
    const { time, network } = this.world.platform;
    const disk = new SimDisk(time, this.newRandom());
    const { schedule } = disk;
    disk.schedule = (operation) => schedule(() => network.whenRunning(this.address, operation));
    return disk;
  }

  private timeOf(life: Life): Pick<Platform, 'clock' | 'timers' | 'scheduler'> {
    const { time, network } = this.world.platform;
    const living = (callback: () => void) => (): void =>
      network.whenRunning(this.address, () => life.isOver || callback());
    const pace = 1 + this.drift;
    const aheadMs = (): number => this.clockOffsetMs + Math.floor(time.monotonicMs() * this.drift);
    const timer =
      (repeats: boolean) =>
      (ms: number, callback: () => void): Timer => {
        // It may be cleared while it waits for the end of a pause.
        let isCleared = false;
        const fire = living(() => {
          if (isCleared) return;
          if (repeats) next = time.after(ms / pace, fire);
          callback();
        });
        let next = time.after(ms / pace, fire);
        return {
          clear() {
            isCleared = true;
            next.clear();
          },
        };
      };
    const { turnMs } = this.costs;
    const endOfTurn = (callback: () => void): void => {
      time.endOfTurn(living(callback));
      if (turnMs > 0) time.after(0, () => network.occupy(this.address, turnMs));
    };
    return {
      clock: {
        nowMs: () => time.nowMs() + aheadMs(),
        nowNs: () => time.nowNs() + BigInt(aheadMs()) * 1_000_000n,
        monotonicMs: () => time.monotonicMs() * pace,
      },
      timers: { after: timer(false), every: timer(true) },
      scheduler: { endOfTurn, yieldThen: endOfTurn },
    };
  }

  private loggerOf(life: Life): Logger {
    const { time } = this.world.platform;
    const shown =
      (kind: string) =>
      (text: string): void => {
        if (!life.isOver) time.trace.show(time.monotonicMs(), `${this.name} [${kind}] ${text}`);
      };
    const kept =
      (kind: string) =>
      (text: string): void => {
        if (!life.isOver) this.log.push(`[${kind}] ${text}`);
        shown(kind)(text);
      };
    const isRead = time.trace.onLine !== undefined;
    return {
      notice: kept('INF'),
      warn: kept('WRN'),
      error: kept('ERR'),
      fatal: kept('FTL'),
      debug: shown('DBG'),
      trace: shown('TRC'),
      debugEnabled: isRead,
      traceEnabled: isRead,
    };
  }
}
