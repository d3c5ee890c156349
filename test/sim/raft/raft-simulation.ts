/**
 * Some members of one group on a network that loses, doubles, delays and reorders, with disks that forget and processes
 * that pause. The seed decides everything. promises.ts judges after every step; once the faults end everything must
 * come right by itself.
 */

import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { SimTrace } from '../../../src/platform/sim/sim-trace.ts';
import { decodeAppendEntry, encodeAppendEntry } from '../../../src/raft/append-entry.ts';
import { type Outgoing, type RaftMessage, targets } from '../../../src/raft/effects.ts';
import { EntryList, entryTypes } from '../../../src/raft/entry-list.ts';
import {
  decodeAppendEntryResponse,
  decodeVoteRequest,
  decodeVoteResponse,
  encodeAppendEntryResponse,
  encodeVoteRequest,
  encodeVoteResponse,
} from '../../../src/raft/messages.ts';
import { EventQueue } from './event-queue.ts';
import { BrokenPromise, Promises } from './promises.ts';
import type { Files } from './raft-disk.ts';
import { RaftMember, type Surroundings } from './raft-member.ts';

export interface RaftRun {
  readonly problems: readonly string[];
  /** Equal for equal seeds. */
  readonly hash: number;
  readonly steps: number;
  readonly faults: number;
  readonly terms: number;
  readonly committed: number;
  readonly changes: number;
}

/** Through the bytes, as between servers. */
function overTheWire(message: RaftMessage): RaftMessage {
  if (message.kind === 'appendEntry') {
    return decodeAppendEntry(message.encoded ?? encodeAppendEntry(message));
  }
  if (message.kind === 'appendEntryResponse')
    return decodeAppendEntryResponse(encodeAppendEntryResponse(message));
  if (message.kind === 'voteResponse') return decodeVoteResponse(encodeVoteResponse(message));
  return decodeVoteRequest(encodeVoteRequest(message));
}

function textOf(message: RaftMessage): string {
  const { kind, ...fields } = message;
  const shown = Object.entries(fields).filter(([name]) => name !== 'encoded');
  return `${kind} ${shown.map(([name, value]) => `${name}=${Array.isArray(value) ? value.map((e) => e.type) : value}`).join(' ')}`;
}

/** Within which everything is right again after the last fault. */
const healingMs = 120_000;
const namesOf = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `member-${i + 1}`);

class World implements Surroundings {
  readonly promises = new Promises();
  readonly random: SimRandom;
  readonly isManaged: boolean;
  readonly sabotage: string;
  private readonly queue = new EventQueue();
  private readonly members: readonly RaftMember[];
  /** When the last message from one to the other arrives: a connection keeps their order. */
  private readonly arrivals = new Map<string, number>();
  /** Who does not hear whom. */
  private readonly cuts = new Set<string>();
  /** How bad it is, from 0 to 1. */
  private readonly weather: Readonly<
    Record<'loss' | 'doubles' | 'disorder' | 'slow' | 'crashes', number>
  >;
  /** Only for somebody who reads: it costs more than all the rest. */
  private readonly trace: SimTrace | undefined;
  private readonly isTense: boolean;
  private isCalm = false;
  private proposed = 0;
  hash = 0;
  steps = 0;
  faults = 0;
  changes = 0;

  constructor(seed: number, { sabotage = '', trace }: RaftOptions) {
    this.random = new SimRandom(seed).fork('raft');
    this.sabotage = sabotage;
    this.trace = trace;
    const { random } = this;
    const names = namesOf(random.pick([3, 4, 5, 5, 7]));
    const first = names.slice(0, random.pick([1, 3, 3, 3, names.length]));
    this.weather = {
      loss: random.pick([0, 0.01, 0.1, 0.3]),
      doubles: random.pick([0, 0.05, 0.2]),
      disorder: random.pick([0, 0.01, 0.2]),
      slow: random.pick([0, 0.01, 0.1]),
      crashes: random.pick([0, 0.3, 1]),
    };
    this.isManaged = random.chance(0.8);
    this.isTense = random.chance(0.5);
    this.members = names.map((name) => new RaftMember(name, this));
    for (const member of this.members) {
      const files = emptyFiles(first, first.includes(member.id));
      // Members of an open group know how many they are, and find each other.
      const peers = { size: names.length, peers: [member.id], extension: 0 };
      member.start(this.isManaged ? files : { ...files, peers, isNew: false, isJoining: false });
    }
  }

  // ---- surroundings ----

  servers = (): string[] => this.members.map(({ id }) => id);

  nowMs = (): number => this.queue.nowMs;

  after = (ms: number, run: () => void): void => this.queue.after(ms, run);

  private wait(usual: number, slow: number): number {
    const isSlow = !this.isCalm && this.random.chance(this.weather.slow);
    return this.random.fraction() * (isSlow ? slow : usual);
  }

  /** What cores draw. In some runs all wait equally long for a leader, so that they campaign at the same time. */
  readonly luck = {
    below: (n: number): number =>
      this.isTense && !this.isCalm ? this.random.below(20) % n : this.random.below(n),
  };

  diskMs = (): number => this.wait(10, 3000);

  applyMs = (): number => this.wait(2, 3000);

  send = (from: RaftMember, { to, message, inbox }: Outgoing): void => {
    const reply =
      message.kind === 'appendEntryResponse' && inbox === 0
        ? ''
        : this.replyOf(from, message, inbox);
    if (to === targets.everyone) {
      for (const member of this.members) {
        if (member !== from) this.carry(from, member, { message, reply, inbox: 0 });
      }
      return;
    }
    const [, , id, life, number] = to.split('.');
    const member = this.members.find((one) => one.id === id)!;
    if (member.life !== Number(life)) return;
    this.carry(from, member, { message, reply, inbox: Number(number) });
  };

  /** `$NRG.<what for>.<who>.<in which life>.<inbox>`. */
  private replyOf({ id, life }: RaftMember, { kind }: RaftMessage, inbox: number): string {
    const area = inbox === 0 ? 'R' : kind === 'appendEntryResponse' ? 'CR' : 'CP';
    return `$NRG.${area}.${id}.${life}.${inbox}`;
  }

  private carry(
    from: RaftMember,
    to: RaftMember,
    { message, reply, inbox }: { message: RaftMessage; reply: string; inbox: number },
  ): void {
    const { random, weather } = this;
    const way = `${from.id} ${to.id}`;
    const isCut = this.cuts.has(way);
    const isLost = !this.isCalm && random.chance(weather.loss);
    if (isCut || isLost) {
      this.faults++;
      return;
    }
    // Whoever just said something important forgets it if it can.
    if (message.kind === 'voteResponse' && random.chance(weather.crashes / 20)) {
      this.after(random.between(0, 20), () => this.crash(from));
    }
    const times = !this.isCalm && random.chance(weather.doubles) ? 2 : 1;
    this.faults += times - 1;
    for (let i = 0; i < times; i++) {
      let ms = this.nowMs() + this.wait(5, 2000);
      if (this.isCalm || !random.chance(weather.disorder)) {
        ms = Math.max(ms, this.arrivals.get(way) ?? 0);
        this.arrivals.set(way, ms);
      }
      this.queue.at(ms, () => {
        this.note(() => `${from.id} to ${to.id}: ${textOf(message)} ${reply} ${inbox || ''}`);
        to.receive({ message: overTheWire(message), reply, inbox });
      });
    }
  }

  durable = (leader: RaftMember): readonly Files[] => {
    const { peers } = leader.core.members;
    return this.members.filter(({ id }) => peers.includes(id)).map(({ disk }) => disk.durable);
  };

  /** A leader that removed itself keeps running in even terms. Otherwise it loses all files, and returns as a learner in doubt. */
  onRemoved = (member: RaftMember): void => {
    this.note(() => `${member.id} is out`);
    if (member.core.term % 2 === 0) return;
    member.crash((writes) => writes);
    const peers = this.someLeader()?.core.members.peers ?? [];
    const files = { ...emptyFiles(peers, false), isInDoubt: true };
    this.after(this.random.between(0, 5000), () => member.start(files));
  };

  private note(text: () => string): void {
    const { nowMs } = this.queue;
    this.hash = (Math.imul(this.hash ^ Math.floor(nowMs * 1000), 0x01000193) + 1) >>> 0;
    if (this.trace !== undefined) this.trace.note(nowMs, text());
  }

  private someLeader(): RaftMember | undefined {
    return this.members.find((member) => member.isUp && member.leads);
  }

  // ---- what happens ----

  private keepDoing(meanMs: number, what: () => void): void {
    const next = (): void =>
      this.after(this.random.fraction() * 2 * meanMs, () => {
        if (this.isCalm) return;
        what();
        next();
      });
    next();
  }

  private propose(): void {
    for (const member of this.members.filter(({ leads }) => leads)) {
      const data = Buffer.alloc(4);
      data.writeUInt32LE(++this.proposed);
      const entry = { type: entryTypes.normal, data };
      const entries = this.random.chance(0.9) ? [entry] : [entry, entry, entry];
      member.act((core, nowMs) => core.propose(EntryList.of(entries), nowMs));
    }
  }

  private crash(member: RaftMember): void {
    const { random } = this;
    if (!member.isUp || this.isCalm) return;
    this.faults++;
    const files = member.crash((writes) => random.between(0, writes));
    this.forget(member, files);
    this.note(() => `${member.id} crashes, its log ends at ${files.log.at(-1)?.previousIndex}`);
    this.after(random.pick([0, 100, 5000, 30_000]), () => {
      this.note(() => `${member.id} starts`);
      if (!member.isUp) member.start(files);
    });
  }

  /**
   * A disk that did not sync what it said: it knows that something may be missing. One at a time, and nobody who may be
   * alone: what all have forgotten is gone.
   */
  private forget({ core }: RaftMember, files: Files): void {
    const { random, members } = this;
    const isAlone = core.members.peers.length < 3;
    const others = members.some(({ disk }) => disk.durable.isInDoubt || disk.files.isInDoubt);
    if (isAlone || others || files.isJoining || !random.chance(0.2)) return;
    files.log.length -= Math.min(files.log.length, random.between(1, 4));
    files.isInDoubt = true;
  }

  private pause(): void {
    this.faults++;
    const member = this.random.pick(this.members);
    member.pausedMs = this.nowMs() + this.random.between(10, 15_000);
  }

  /** One way or both, one pair or all around one member. */
  private cut(): void {
    const { random, members } = this;
    this.faults++;
    const one = random.pick(members);
    const others = random.chance(0.5) ? [random.pick(members)] : members;
    const ways = random.pick([[0], [1], [0, 1]]);
    const pairs = others.flatMap((other) =>
      ways.map((way) => (way === 0 ? `${one.id} ${other.id}` : `${other.id} ${one.id}`)),
    );
    for (const pair of pairs) this.cuts.add(pair);
    this.after(random.between(100, 20_000), () => {
      for (const pair of pairs) this.cuts.delete(pair);
    });
  }

  private changeMembers(): void {
    const { random, members } = this;
    const leader = this.someLeader();
    if (leader === undefined) return;
    const { id } = random.pick(members);
    leader.act((core, nowMs) => {
      const isMember = core.members.peers.includes(id);
      if (!isMember && random.chance(0.8) && !core.isCaughtUp(id, nowMs)) return;
      if (!core.changeMember(isMember ? 'remove' : 'add', id, nowMs)) return;
      this.changes++;
      this.note(() => `${leader.id} ${isMember ? 'removes' : 'adds'} ${id}`);
    });
  }

  private stepDown(): void {
    this.faults++;
    const { id } = this.random.pick(this.members);
    this.someLeader()?.act((core, nowMs) => core.stepDown(id, nowMs));
  }

  /** Whether or not it is true. */
  private sayLeaderIsGone(): void {
    this.faults++;
    for (const member of this.members) {
      const turn = this.random.below(3);
      if (turn < 2) member.act((core, nowMs) => core.onLeaderGone(turn, nowMs));
    }
  }

  private run(untilMs: number, isDone = (): boolean => false): void {
    while (!isDone() && this.queue.step(untilMs)) this.steps++;
  }

  play(lengthMs: number): RaftRun {
    const { random, weather, members } = this;
    const pauseMs = random.pick([5, 50, 500]);
    this.keepDoing(pauseMs, () => this.propose());
    this.keepDoing(random.pick([200, 3000]), () => random.pick(members).takeSnapshot());
    this.keepDoing(random.pick([1000, 10_000]), () => this.changeMembers());
    this.keepDoing(20_000, () => this.stepDown());
    if (weather.crashes > 0) {
      this.keepDoing(20_000 / weather.crashes, () => this.sayLeaderIsGone());
      this.keepDoing(5000 / weather.crashes, () => this.crash(random.pick(members)));
      this.keepDoing(10_000 / weather.crashes, () => this.pause());
      this.keepDoing(5000 / weather.crashes, () => this.cut());
    }
    const problems: string[] = [];
    try {
      // With few entries there is time for many elections.
      this.run(pauseMs === 500 ? 10 * lengthMs : lengthMs);
      this.heal();
    } catch (error) {
      if (!(error instanceof BrokenPromise)) throw error;
      problems.push(`${error.message}, after ${this.nowMs().toFixed(0)} ms`);
    }
    const { hash, steps, faults, changes, promises } = this;
    const terms = Math.max(...members.map(({ core }) => core.term));
    return { problems, hash, steps, faults, terms, committed: promises.commit, changes };
  }

  /** Everybody is there and hears everybody: a leader comes, and all members apply what it proposes. */
  private heal(): void {
    this.note(() => 'the faults end');
    this.isCalm = true;
    this.cuts.clear();
    for (const member of this.members) member.pausedMs = 0;
    const endMs = this.nowMs() + healingMs;
    // Who is down starts within half a minute.
    this.run(this.nowMs() + 30_000);
    this.run(endMs, () => this.someLeader() !== undefined && this.hasOneLeader());
    const before = this.promises.commit;
    this.propose();
    this.run(endMs, () => this.promises.commit > before && this.isEven());
    if (this.isEven() && this.promises.commit > before) return;
    const places = this.members.map(({ id, core, applied }) => {
      const { role, term, lastIndex, commitIndex, members } = core;
      return `${id} ${role} ${term} log ${lastIndex} commit ${commitIndex} applied ${applied} of ${members.peers.length}`;
    });
    throw new BrokenPromise(`progress: not right after the faults: ${places.join('; ')}`);
  }

  private hasOneLeader(): boolean {
    return this.members.filter(({ leads }) => leads).length === 1;
  }

  private isEven(): boolean {
    const leader = this.someLeader();
    if (leader === undefined) return false;
    const { peers } = leader.core.members;
    const { commit } = this.promises;
    return this.members.every(({ id, applied }) => !peers.includes(id) || applied === commit);
  }
}

function emptyFiles(peers: readonly string[], isNew: boolean): Files {
  const state = { size: peers.length, peers, extension: 0 };
  return {
    term: 0,
    vote: '',
    snapshot: undefined,
    peers: state,
    log: [],
    isNew,
    isJoining: !isNew,
    isInDoubt: false,
  };
}

export interface RaftOptions {
  /** A contract that the members break; see raft-member.ts. */
  readonly sabotage?: string;
  /** Gets what happens. */
  readonly trace?: SimTrace | undefined;
}

/** Faults for `lengthMs` of simulated time, then healing. */
export function simulateRaft(seed: number, lengthMs: number, options: RaftOptions = {}): RaftRun {
  return new World(seed, options).play(lengthMs);
}
