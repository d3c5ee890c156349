/** The last 15 minutes of a server, a sample a second, from counters that it has anyway. */

import type { Timer } from '../../platform/clock.ts';
import type { MonitorContext } from '../context.ts';
import { type ThreadLoad, threadLoads } from '../thread-loads.ts';
import { type Sample, samplesMax, seriesNames, type ThreadRow } from './documents.ts';
import { readingsOf } from './trail-readings.ts';
import { Trails } from './trails.ts';

/** The delay of the event loop is how late a timer of this length fires. */
const probeMs = 200;
const sampleMs = 1000;

type Source = Pick<
  MonitorContext,
  'clock' | 'timers' | 'counters' | 'process' | 'openConnectionCount' | 'workerLoads' | 'jetstream'
>;

export class History {
  /** Of the last sample. */
  threads: ThreadRow[] = [];
  readonly trails: Trails;
  private threadsBefore: ThreadLoad[];
  private readonly source: Source;
  private readonly ring = new Float64Array(samplesMax * seriesNames.length);
  /** Tells its cursors from those of an earlier history. */
  private readonly epoch: string;
  private taken = 0;
  private before: ReturnType<typeof totalsOf>;
  private loopDelayMs = 0;
  private timer: Timer;

  constructor(source: Source) {
    this.source = source;
    this.trails = new Trails(source.clock, () => readingsOf(source));
    this.epoch = source.clock.nowMs().toFixed(0);
    this.before = totalsOf(source);
    this.threadsBefore = threadLoads(source);
    this.timer = this.probe();
  }

  get cursor(): string {
    return `${this.epoch}-${this.taken}`;
  }

  /** Oldest first; all for a cursor that is not of this history. */
  after(cursor: string): Sample[] {
    const [epoch, count] = cursor.split('-');
    const told = epoch === this.epoch ? Math.trunc(Number(count)) || 0 : 0;
    const from = Math.max(told, this.taken - samplesMax);
    return Array.from({ length: this.taken - from }, (_, i) => this.sampleAt(from + i));
  }

  stop(): void {
    this.timer.clear();
  }

  private sampleAt(index: number): Sample {
    const values = seriesNames.map((name, i) => [name, this.ring[placeOf(index) + i]]);
    return Object.fromEntries(values) as Sample;
  }

  private probe(): Timer {
    const { clock, timers } = this.source;
    const dueMs = clock.monotonicMs() + probeMs;
    return timers.after(probeMs, () => {
      const nowMs = clock.monotonicMs();
      this.loopDelayMs = Math.max(this.loopDelayMs, nowMs - dueMs);
      if (nowMs - this.before.atMs > sampleMs - probeMs / 2) this.keep(this.measure());
      this.trails.step();
      this.timer = this.probe();
    });
  }

  private keep(sample: Sample): void {
    const values = seriesNames.map((name) => Math.round(sample[name] * 10) / 10);
    this.ring.set(values, placeOf(this.taken++));
  }

  private measureThreads(elapsedMs: number): void {
    const loads = threadLoads(this.source);
    this.threads = loads.map(({ name, busyMs, connections }, i) => {
      const share = (busyMs - (this.threadsBefore[i]?.busyMs ?? 0)) / elapsedMs;
      return { name, busyPercent: Math.min(100, Math.round(share * 100)), connections };
    });
    this.threadsBefore = loads;
  }

  private measure(): Sample {
    const { source, before, loopDelayMs } = this;
    const now = totalsOf(source);
    const rate = (name: Exclude<keyof typeof now, `${string}ByKind`>) =>
      ((now[name] - before[name]) * 1000) / (now.atMs - before.atMs);
    this.measureThreads(now.atMs - before.atMs);
    this.before = now;
    this.loopDelayMs = 0;
    return {
      timeMs: source.clock.nowMs(),
      inMsgs: rate('inMsgs'),
      outMsgs: rate('outMsgs'),
      inBytes: rate('inBytes'),
      outBytes: rate('outBytes'),
      connections: source.openConnectionCount(),
      slowConsumers: now.slowConsumers - before.slowConsumers,
      memoryBytes: residentBytes(source),
      cpuPercent: rate('cpuSeconds') * 100,
      loopDelayMs,
      diskSyncs: rate('diskSyncs'),
      inClientMsgs: rate('inClientMsgs'),
      outClientMsgs: rate('outClientMsgs'),
      inClientBytes: rate('inClientBytes'),
      outClientBytes: rate('outClientBytes'),
    };
  }
}

const placeOf = (index: number): number => (index % samplesMax) * seriesNames.length;

function totalsOf({ clock, counters, process }: Source) {
  const { user, system } = process.cpuSeconds();
  return {
    ...counters,
    atMs: clock.monotonicMs(),
    cpuSeconds: user + system,
    diskSyncs: process.diskSyncs(),
  };
}

/** Linux tells it in a file, which a process without free descriptors or without /proc cannot open. */
function residentBytes({ process }: Source): number {
  try {
    return process.residentBytes();
  } catch {
    return 0;
  }
}
