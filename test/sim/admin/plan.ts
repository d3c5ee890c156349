/**
 * A random plan: what operators and clients do in some lives of a server. Much comes in bursts, because what goes wrong does
 * so when things meet. A step does not know what became of the ones before it, so that any of them may be left out.
 */
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { Act, Life, Step, Treatment } from './act.ts';
import {
  accountOf,
  accounts,
  clients,
  consumerConfig,
  consumers,
  originOf,
  pullConsumers,
  streamConfig,
  streams,
  subjectOf,
} from './assets.ts';
import type { DiskMood } from './ground.ts';

export interface PlanRules {
  readonly lives: readonly [min: number, max: number];
  /** One of them, at most. */
  readonly lifeMs: readonly number[];
  /** Between bursts, on average. */
  readonly pauseMs: number;
  /** What the disk may do. */
  readonly moods: readonly DiskMood[];
  /** Bytes that one step may publish. */
  readonly stepBytesMax: number;
}

const sizes = [10, 100, 1000, 5000, 65_536, 65_536, 1_000_000];
const treatments: readonly Treatment[] = [
  'confirm',
  'confirm',
  'ack',
  'keep',
  'keep',
  'nak',
  'term',
];
const manyConsumers = 30;
/** Most restores have ended then; where there was no backup the stream is made anew. */
const restoreMs = 300;

class Planner {
  private readonly random: SimRandom;
  private readonly rules: PlanRules;
  private number = 0;
  private steps: Step[] = [];

  constructor(seed: number, rules: PlanRules) {
    this.random = new SimRandom(seed).fork('plan');
    this.rules = rules;
  }

  run(): Life[] {
    const [min, max] = this.rules.lives;
    return Array.from({ length: this.random.between(min, max) }, () => this.life());
  }

  private life(): Life {
    const { random, rules } = this;
    this.steps = [];
    const mostMs = random.pick(rules.lifeMs);
    const lengthMs = random.between(mostMs / 5, mostMs);
    this.beginnings();
    let atMs = 50;
    while (atMs < lengthMs) {
      this.burst(atMs);
      atMs += random.fraction() * 2 * rules.pauseMs;
    }
    const steps = this.steps.sort((a, b) => a.atMs - b.atMs);
    const endsFull = rules.moods.includes('full') && random.chance(0.1);
    return { steps, lengthMs, end: random.chance(0.5) ? 'killed' : 'stopped', endsFull };
  }

  private add(atMs: number, by: string, act: Act): void {
    this.steps.push({ number: this.number++, atMs, by, act });
  }

  /** Most streams are there from the beginning, in later lives those that were in memory again. */
  private beginnings(): void {
    for (const account of accounts) {
      for (const stream of streams[account] as string[]) {
        if (this.random.chance(0.1)) continue;
        const config = streamConfig(stream, this.random);
        const by = (clients[account] as string[])[0] as string;
        this.add(0, by, { do: 'create', stream, config });
        this.joinConsumers(0, by, stream);
      }
    }
  }

  private burst(atMs: number): void {
    const { random } = this;
    const lot = random.below(100);
    if (lot < 3) this.disk(atMs);
    else if (lot < 6) this.reload(atMs);
    else {
      const by = random.pick(Object.values(clients).flat());
      const stream = random.pick(streams[accountOf(by)] as string[]);
      // Several at once on one stream, or on any.
      for (let n = random.pick([1, 1, 1, 2, 5]); n > 0; n--) {
        const other = random.chance(0.7) ? stream : random.pick(streams[accountOf(by)] as string[]);
        const who = random.pick(clients[accountOf(by)] as string[]);
        const act = this.act(other);
        const thenMs = atMs + random.pick([0, random.fraction() * 10]);
        this.add(thenMs, who, act);
        if (act.do === 'delete' && random.chance(0.9)) this.makeAgain(thenMs, who, other);
        if (act.do === 'consume' && act.count > 1) this.leaveAgain(thenMs, who, act);
      }
    }
  }

  /** At once, or when others have noticed. */
  private makeAgain(atMs: number, by: string, stream: string): void {
    const { random } = this;
    let laterMs = atMs + random.pick([0, random.fraction(), random.between(1, 100)]);
    if (random.chance(0.2)) {
      this.add(laterMs, by, { do: 'restore', stream });
      laterMs += restoreMs;
    }
    this.add(laterMs, by, { do: 'create', stream, config: streamConfig(stream, random) });
    this.joinConsumers(laterMs + random.pick([0, 5]), by, stream);
  }

  private joinConsumers(atMs: number, by: string, stream: string): void {
    for (const consumer of consumers) {
      if (this.random.chance(0.5)) continue;
      const config = consumerConfig(consumer, this.random);
      this.add(atMs, by, { do: 'consume', stream, consumer, count: 1, config });
    }
  }

  /** Many consumers that go together. */
  private leaveAgain(atMs: number, by: string, act: Act & { readonly do: 'consume' }): void {
    const { stream, consumer, count } = act;
    const everyMs = this.random.pick([0, 0.3, 1, 3]);
    const laterMs = atMs + this.random.between(20, 500);
    this.add(laterMs, by, { do: 'leave', stream, consumer, count, everyMs });
  }

  private disk(atMs: number): void {
    const { random, rules } = this;
    if (rules.moods.length === 0) return;
    const forMs = random.between(10, random.chance(0.5) ? 200 : 2000);
    this.add(atMs, '', { do: 'disk', mood: random.pick(rules.moods), forMs });
  }

  /** An account loses JetStream, most often for a moment. */
  private reload(atMs: number): void {
    const { random } = this;
    const left = accounts.filter(() => random.chance(0.5));
    this.add(atMs, '', { do: 'reload', accounts: left });
    const laterMs = atMs + random.pick([0, 1, random.between(1, 50), random.between(50, 1000)]);
    this.add(laterMs, '', { do: 'reload', accounts });
  }

  private act(stream: string): Act {
    const { random } = this;
    const lot = random.below(100);
    if (lot < 35) return this.publish(originOf(stream));
    if (lot < 38) return this.batch(originOf(stream));
    if (lot < 60) return this.changeStream(stream, lot);
    if (lot < 88) return this.consume(stream, lot);
    if (lot < 91) return { do: 'backup', stream };
    if (lot < 93) return { do: 'restore', stream };
    return { do: 'look', stream, at: random.pick(['info', 'names', 'list', 'consumers']) };
  }

  private publish(stream: string): Act {
    const { random, rules } = this;
    const bytes = random.pick(sizes);
    const most = Math.max(1, Math.floor(rules.stepBytesMax / bytes));
    const count = random.between(1, Math.min(most, random.pick([1, 20, 300])));
    return { do: 'publish', stream, count, bytes, window: random.pick([0, 1, 10, 1000]) };
  }

  private batch(stream: string): Act {
    const { random } = this;
    return { do: 'batch', stream, count: random.between(2, 50), bytes: random.below(5000) };
  }

  private changeStream(stream: string, lot: number): Act {
    const { random } = this;
    if (lot < 47) return { do: 'create', stream, config: streamConfig(stream, random) };
    if (lot < 49) return { do: 'update', stream, config: streamConfig(stream, random) };
    if (lot < 54) return { do: 'delete', stream };
    if (lot < 57) return { do: 'remove', stream, place: random.fraction() };
    const part = random.below(3);
    if (part === 0) return { do: 'purge', stream };
    if (part === 1) return { do: 'purge', stream, keep: random.between(1, 10) };
    return { do: 'purge', stream, filter: subjectOf(stream, random.below(20)) };
  }

  private consume(stream: string, lot: number): Act {
    const { random } = this;
    const consumer = random.pick(consumers);
    const pulled = random.pick(pullConsumers);
    const one = { stream, consumer };
    const many = { stream, consumer: 'D', count: random.between(2, manyConsumers) };
    if (lot < 64) {
      return { do: 'consume', ...one, count: 1, config: consumerConfig(consumer, random) };
    }
    if (lot < 66) return { do: 'consume', ...many, config: consumerConfig('D', random) };
    if (lot < 68) return { do: 'leave', ...one, count: 1, everyMs: 0 };
    if (lot < 70) return { do: 'pause', ...one, forMs: random.between(1, 2000) };
    const treat = random.pick(treatments);
    return { do: 'pull', stream, consumer: pulled, batch: random.pick([1, 10, 100, 1000]), treat };
  }
}

/** The same seed and rules give the same plan. */
export function planOf(seed: number, rules: PlanRules): Life[] {
  return new Planner(seed, rules).run();
}
