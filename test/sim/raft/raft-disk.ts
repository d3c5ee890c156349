/**
 * A member's disk: writes reach it in order, and later than they are made. A crash loses what was not written yet; some
 * of it may have been.
 */
import type { AppendEntry } from '../../../src/raft/append-entry.ts';
import type { PeerState } from '../../../src/raft/peer-state.ts';
import type { Snapshot } from '../../../src/raft/snapshot-file.ts';

/** The files of a group. */
export interface Files {
  term: number;
  vote: string;
  snapshot: Snapshot | undefined;
  /** Of `peers.idx`. */
  readonly peers: PeerState;
  /** Behind the snapshot. */
  log: AppendEntry[];
  isNew: boolean;
  isJoining: boolean;
  isInDoubt: boolean;
}

export const baseOf = ({ snapshot }: Files): number => snapshot?.index ?? 0;
export const lastOf = (files: Files): number => baseOf(files) + files.log.length;

/** Undefined below the snapshot and behind the end. */
export const entryAt = (files: Files, index: number): AppendEntry | undefined =>
  files.log[index - baseOf(files) - 1];

/** Whether this entry is there or in the snapshot. */
export function holds(files: Files, index: number, term: number): boolean {
  return index <= baseOf(files) || entryAt(files, index)?.term === term;
}

export type Write = (files: Files) => void;

interface Group {
  readonly writes: readonly Write[];
  readonly done: () => void;
}

export interface DiskTime {
  after(ms: number, run: () => void): void;
  /** How long the next group takes. */
  latencyMs(): number;
}

export class RaftDisk {
  /** As they would be found after a crash now. */
  readonly durable: Files;
  /** With everything that is on its way. */
  readonly files: Files;
  private readonly waiting: Group[] = [];
  private readonly time: DiskTime;
  private isBusy = false;

  constructor(files: Files, time: DiskTime) {
    this.durable = { ...files, log: [...files.log] };
    this.files = { ...files, log: [...files.log] };
    this.time = time;
  }

  get isIdle(): boolean {
    return this.waiting.length === 0;
  }

  /** `done` is called when these and all earlier writes are durable. */
  write(writes: readonly Write[], done: () => void): void {
    for (const write of writes) write(this.files);
    this.waiting.push({ writes, done });
    this.goOn();
  }

  private goOn(): void {
    if (this.isBusy || this.waiting.length === 0) return;
    this.isBusy = true;
    this.time.after(this.time.latencyMs(), () => {
      // Everything that waits goes into one sync, as in a journal.
      const groups = this.waiting.splice(0);
      this.isBusy = false;
      for (const group of groups) for (const write of group.writes) write(this.durable);
      for (const group of groups) group.done();
      this.goOn();
    });
  }

  /** Of the writes under way, the first ones may have come through. */
  crash(keep: (writes: number) => number): Files {
    const writes = this.waiting.splice(0).flatMap((group) => group.writes);
    for (const write of writes.slice(0, keep(writes.length))) write(this.durable);
    return this.durable;
  }
}
