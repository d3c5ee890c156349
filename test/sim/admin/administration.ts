/**
 * Administration under load: operators and clients make, change, fill, empty and remove streams and consumers by a random plan,
 * while accounts lose JetStream and get it back, the disk hangs, fails and fills up, and the server is killed or stopped. Whoever
 * asks gets an answer, whoever has nothing to do with it notices nothing, and what was confirmed holds.
 */
import type { Life, Step } from './act.ts';
import { Books } from './books.ts';
import { Dues } from './dues.ts';
import type { LivingGround } from './ground.ts';
import { Judge } from './judge.ts';
import { Player } from './player.ts';

/** So often it is looked whether something is late. */
const lookEveryMs = 500;

export interface AdminResult {
  readonly problems: readonly string[];
  /** What was done, in order. */
  readonly steps: readonly Step[];
  /** How often what ended how. */
  readonly counts: Readonly<Record<string, number>>;
  /** What took longest to be answered. */
  readonly slowest: string;
}

export interface AdminLimits {
  /** An answer may take so many times as long as on a machine that does nothing else. */
  readonly patience?: number;
  /** On the clock of the ground: then the life that is being lived ends, and is the last one. */
  readonly untilMs?: number;
}

export class Administration {
  private readonly untilMs: number;
  private readonly ground: LivingGround;
  private readonly lives: readonly Life[];
  private readonly dues: Dues;
  private readonly books = new Books();
  private readonly player: Player;
  private readonly problems: string[] = [];
  private readonly steps: Step[] = [];

  constructor(ground: LivingGround, lives: readonly Life[], limits: AdminLimits = {}) {
    const { patience = 1, untilMs = Number.POSITIVE_INFINITY } = limits;
    this.ground = ground;
    this.lives = lives;
    this.untilMs = untilMs;
    this.dues = new Dues(ground, patience);
    this.player = new Player(ground, this.dues, this.books);
  }

  /** Ends with the first life after which something is wrong; the server is still there then. */
  async run(): Promise<AdminResult> {
    await this.ground.start();
    for (const life of this.lives) {
      await this.live(life);
      if (this.isOver) break;
      await this.ground.start();
      await this.judge();
      if (this.isOver || this.ground.nowMs() > this.untilMs) break;
    }
    if (!this.isOver) {
      this.ground.setDisk('well');
      this.problems.push(...(await this.ground.rest()));
    }
    const { slowest, slowestMs } = this.dues;
    return {
      problems: this.allProblems,
      steps: this.steps,
      counts: Object.fromEntries(this.books.counts),
      slowest: `${Math.round(slowestMs)} ms: ${slowest}`,
    };
  }

  private get allProblems(): string[] {
    return [...this.problems, ...this.player.problems, ...this.dues.problems];
  }

  private get isOver(): boolean {
    return this.allProblems.length > 0;
  }

  private async live({ steps, lengthMs, end, endsFull }: Life): Promise<void> {
    const { player, ground } = this;
    let isOver = false;
    player.connect();
    for (const step of steps) {
      ground.after(step.atMs, () => {
        if (isOver) return;
        this.steps.push(step);
        player.play(step);
      });
    }
    await this.pass(Math.min(lengthMs, this.untilMs - ground.nowMs()));
    isOver = true;
    if (this.isOver) return;
    player.expectEnd();
    if (end === 'killed') await ground.kill();
    else await ground.stop();
    ground.setDisk(endsFull ? 'full' : 'well');
    await ground.pass(100);
    player.disconnect();
    await ground.pass(100);
    const deed = player.begin();
    deed.end('unclear', ground.nowMs());
    for (const stream of this.books.allStreams) stream.restart(deed);
  }

  /** Time goes by until something is wrong. */
  private async pass(ms: number): Promise<void> {
    const { ground } = this;
    for (const until = ground.nowMs() + ms; ground.nowMs() < until && !this.isOver;) {
      await ground.pass(Math.min(lookEveryMs, until - ground.nowMs()));
      this.dues.check();
      this.player.collectProblems();
    }
  }

  private async judge(): Promise<void> {
    const { player } = this;
    player.connect();
    const judge = new Judge(player);
    const peers = ['a1', 'b1'].map((name) => player.peers.get(name)!);
    let looking = true;
    const done = judge.look(peers).finally(() => {
      looking = false;
    });
    while (looking && !this.isOver) await this.pass(100);
    if (!looking) await done;
    this.problems.push(...judge.problems);
    player.expectEnd();
    player.disconnect();
  }
}
