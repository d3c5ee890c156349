/**
 * One member with its disk and state machine: does what its core says, in the order that effects.ts asks for. A new
 * `life` begins with each restart; what belongs to an earlier one is dropped.
 */
import { encodeAppendEntry, withLeaderTerm } from '../../../src/raft/append-entry.ts';
import {
  type CatchUpWork,
  type Incoming,
  type Outgoing,
  targets,
} from '../../../src/raft/effects.ts';
import { decodePeerState, encodePeerState } from '../../../src/raft/peer-state.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import type { Randomness } from '../../../src/raft/raft-state.ts';
import { snapshotEntry } from '../../../src/raft/snapshot-file.ts';
import type { PeerId } from '../../../src/raft/words.ts';
import { type Promises, stateAfter } from './promises.ts';
import { baseOf, entryAt, type Files, lastOf, RaftDisk, type Write } from './raft-disk.ts';

/** What a member needs of the world. */
export interface Surroundings {
  readonly promises: Promises;
  readonly luck: Randomness;
  readonly isManaged: boolean;
  readonly servers: () => readonly PeerId[];
  nowMs(): number;
  after(ms: number, run: () => void): void;
  diskMs(): number;
  applyMs(): number;
  send(from: RaftMember, outgoing: Outgoing): void;
  /** What the disks of the members that `leader` knows have now. */
  durable(leader: RaftMember): readonly Files[];
  onRemoved(member: RaftMember): void;
  /** Contracts that this run breaks, to see that somebody notices. */
  readonly sabotage: string;
}

export class RaftMember {
  readonly id: PeerId;
  life = 0;
  isUp = false;
  core!: RaftCore;
  disk!: RaftDisk;
  /** Until then it does nothing, and what comes waits. */
  pausedMs = 0;
  /** Whether the upper layer leads, and proposes. */
  leads = false;
  applied = 0;
  private state = 0;
  private applyThrough = 0;
  private isApplying = false;
  private commit = 0;
  private alarmMs = Number.POSITIVE_INFINITY;
  private readonly world: Surroundings;

  constructor(id: PeerId, world: Surroundings) {
    this.id = id;
    this.world = world;
  }

  start(files: Files): void {
    const { world } = this;
    const life = ++this.life;
    this.isUp = true;
    this.leads = false;
    this.alarmMs = Number.POSITIVE_INFINITY;
    this.disk = new RaftDisk(files, {
      after: (ms, run) => world.after(ms, () => this.life === life && run()),
      latencyMs: () => world.diskMs(),
    });
    this.applied = 0;
    this.state = 0;
    this.commit = 0;
    this.applyThrough = 0;
    this.isApplying = false;
    const { snapshot } = files;
    const restored = {
      term: files.term,
      vote: files.vote,
      log: files.log,
      commit: 0,
      peers: files.peers,
      isNew: files.isNew,
      isJoining: files.isJoining,
      isInDoubt: files.isInDoubt,
      snapshot: { term: snapshot?.term ?? 0, index: snapshot?.index ?? 0 },
      ...(snapshot && { peers: decodePeerState(snapshot.peerState) }),
    };
    const { luck: random, isManaged, servers } = world;
    const given = { rules: { isManaged, servers }, random, nowMs: world.nowMs() };
    this.core = new RaftCore(this.id, restored, given);
    this.flush();
  }

  /** Loses what its disk did not have yet. */
  crash(keep: (writes: number) => number): Files {
    this.isUp = false;
    this.leads = false;
    this.life++;
    return this.disk.crash(keep);
  }

  /** Does something with the core, and then what the core says. A paused member does it later. */
  act(run: (core: RaftCore, nowMs: number) => void): void {
    const { world, life } = this;
    if (!this.isUp) return;
    const nowMs = world.nowMs();
    if (this.pausedMs > nowMs) {
      world.after(this.pausedMs - nowMs, () => this.life === life && this.act(run));
      return;
    }
    run(this.core, nowMs);
    this.flush();
  }

  receive(incoming: Incoming): void {
    this.act((core, nowMs) => core.receive(incoming, nowMs));
  }

  // ---- what the core says ----

  private flush(): void {
    const { core, disk, world } = this;
    const { effects } = core;
    const writes = this.writes();
    for (const entry of effects.append) world.promises.onStored(this.id, entry);
    const onceStored = [...effects.onceStored];
    const isLate = world.sabotage !== 'answers before the sync';
    if (!isLate) for (const outgoing of onceStored.splice(0)) this.send(outgoing);
    for (const outgoing of effects.atOnce) this.send(outgoing);
    if (writes.length > 0 || onceStored.length > 0) {
      const { lastIndex } = core;
      disk.write(writes, () => {
        for (const outgoing of onceStored) this.send(outgoing);
        this.act((it, nowMs) => it.onStored(lastIndex, nowMs));
      });
    }
    const catchUp = [...effects.catchUp];
    if (effects.leads !== undefined) this.leads = effects.leads;
    if (effects.applyThrough > 0) this.applyThrough = effects.applyThrough;
    const { isRemoved } = effects;
    effects.clear();
    for (const work of catchUp) this.serve(work);
    this.check();
    this.setAlarm();
    this.apply();
    if (isRemoved) world.onRemoved(this);
  }

  private writes(): Write[] {
    const { truncateTo, hardState, install, append } = this.core.effects;
    const writes: Write[] = [];
    if (truncateTo >= 0) {
      writes.push((files) => {
        files.log.length = Math.min(files.log.length, truncateTo - baseOf(files));
      });
    }
    if (hardState !== undefined) writes.push((files) => Object.assign(files, hardState));
    if (install !== undefined) {
      writes.push((files) => Object.assign(files, { snapshot: install, log: [], isNew: false }));
    }
    for (const entry of append) {
      writes.push((files) => {
        if (entry.previousIndex !== lastOf(files)) {
          throw new Error(
            `${this.id}: ${entry.previousIndex + 1} does not follow ${lastOf(files)}`,
          );
        }
        files.log.push(entry);
        files.isNew = false;
      });
    }
    const { isJoining, isInDoubt } = this.core;
    const { files: known } = this.disk;
    if (known.isJoining !== isJoining || known.isInDoubt !== isInDoubt) {
      writes.push((files) => Object.assign(files, { isJoining, isInDoubt }));
    }
    return writes;
  }

  private send(outgoing: Outgoing): void {
    if (outgoing.to !== targets.oneself) {
      this.world.send(this, outgoing);
      return;
    }
    const { life } = this;
    const { message } = outgoing;
    this.world.after(0, () => {
      if (this.life === life) this.receive({ message, reply: '', inbox: 0 });
    });
  }

  /** Entries for a peer that catches up. Their sizes are made up, so that windows fill. */
  private serve({ to, inbox, snapshot, from, through, bytes }: CatchUpWork): void {
    const { core, disk } = this;
    const { files } = disk;
    const { term, commitIndex } = core;
    if (snapshot) {
      const entry = snapshotEntry(files.snapshot!, { id: this.id, term, commit: commitIndex });
      this.send({ to, message: entry, inbox: 0 });
      core.onSnapshotSent(inbox);
    }
    let left = bytes;
    for (let index = from; index <= through && left > 0; index++) {
      const entry = entryAt(files, index);
      if (entry === undefined) return;
      const stored = entry.encoded ?? encodeAppendEntry(entry);
      const encoded = withLeaderTerm(stored, term);
      const size = 300_000;
      this.send({ to, message: { ...entry, leaderTerm: term, encoded }, inbox });
      core.onSent(inbox, index, size);
      left -= size;
    }
  }

  private check(): void {
    const { core, world, id, disk } = this;
    const isLeader = core.role === 'leader';
    if (isLeader) world.promises.onLeader(id, core.term, disk.files);
    if (core.commitIndex === this.commit) return;
    this.commit = core.commitIndex;
    world.promises.onCommitted(
      id,
      core.commitIndex,
      disk.files,
      isLeader ? world.durable(this) : undefined,
    );
  }

  private setAlarm(): void {
    const { core, world, life } = this;
    const { dueMs } = core;
    if (dueMs >= this.alarmMs) return;
    this.alarmMs = dueMs;
    world.after(Math.max(0, dueMs - world.nowMs()), () => {
      if (this.life !== life || this.alarmMs !== dueMs) return;
      this.alarmMs = Number.POSITIVE_INFINITY;
      this.act((it, nowMs) => it.tick(nowMs));
    });
  }

  // ---- the state machine ----

  private apply(): void {
    const { world, life } = this;
    if (this.isApplying || this.applied >= this.applyThrough) return;
    this.isApplying = true;
    world.after(world.applyMs(), () => {
      if (this.life !== life) return;
      this.isApplying = false;
      this.applyNext();
      const { applied } = this;
      this.act((core, nowMs) => core.onApplied(applied, nowMs));
    });
  }

  private applyNext(): void {
    const { files } = this.disk;
    const base = baseOf(files);
    if (this.applied < base) {
      this.applied = base;
      this.state = files.snapshot!.data.readUInt32LE(0);
      this.world.promises.onApplied(this.id, base, this.state);
    }
    while (this.applied < this.applyThrough) {
      const entry = entryAt(files, this.applied + 1);
      if (entry === undefined) throw new Error(`${this.id} has no entry ${this.applied + 1}`);
      this.applied++;
      this.state = stateAfter(this.state, entry);
      this.world.promises.onApplied(this.id, this.applied, this.state);
    }
  }

  /** Replaces the log up to what is applied. */
  takeSnapshot(): void {
    const index = this.applied;
    if (!this.isUp || index <= baseOf(this.disk.files) || index > this.core.commitIndex) return;
    const { term, peers } = this.core.describe(index);
    const data = Buffer.alloc(4);
    data.writeUInt32LE(this.state);
    const snapshot = { term, index, peerState: encodePeerState(peers), data };
    const write: Write = (files) => {
      files.log.splice(0, index - baseOf(files));
      files.snapshot = snapshot;
    };
    this.disk.write([write], () => {});
    this.act((core) => core.onCompacted(index));
  }
}
