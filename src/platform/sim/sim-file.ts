/**
 * The contents of one simulated file: what programs see, and what would be there after a power cut.
 * Changes are kept in order since the last sync; a sync covers those that were finished when it was
 * asked for. A crash keeps, loses or tears each uncovered change on its own: disks reorder.
 *
 * After a failed sync its changes count as written and are never covered by a later one, as on
 * Linux: the descriptor must not be trusted again.
 */
import { frozenCopy, SimBytes } from './sim-bytes.ts';
import type { SimRandom } from './sim-random.ts';

type Change =
  | { readonly kind: 'write'; readonly at: number; readonly bytes: Buffer }
  | { readonly kind: 'truncate'; readonly length: number };

interface Numbered {
  readonly number: number;
  readonly change: Change;
  /** Durable, though changes of before may not be. */
  sure: boolean;
}

/** Torn writes break at these borders: a sector is written whole or not at all. */
const sectorBytes = 512;

function apply(change: Change, to: SimBytes): void {
  if (change.kind === 'truncate') to.resize(change.length);
  else to.write(change.at, change.bytes);
}

export class SimFile {
  modifiedMs: number;
  private readonly seen = new SimBytes();
  private readonly durable = new SimBytes();
  private changes: Numbered[] = [];
  /** Number of the last change. */
  changeCount = 0;

  constructor(nowMs: number) {
    this.modifiedMs = nowMs;
  }

  get length(): number {
    return this.seen.length;
  }

  read(at: number, into: Uint8Array): number {
    return this.seen.read(at, into);
  }

  write(at: number, bytes: Buffer, nowMs: number): void {
    this.change({ kind: 'write', at, bytes: frozenCopy(bytes) }, nowMs);
  }

  truncate(length: number, nowMs: number): void {
    this.change({ kind: 'truncate', length }, nowMs);
  }

  private change(change: Change, nowMs: number): void {
    apply(change, this.seen);
    this.changes.push({ number: ++this.changeCount, change, sure: false });
    this.modifiedMs = nowMs;
  }

  /** Changes up to `number` (`changeCount` when the sync was asked for) are durable. */
  sync(number: number): void {
    for (const { change } of this.takeUpTo(number)) apply(change, this.durable);
  }

  /** The last change is durable by itself, as one by a descriptor with O_DSYNC: Linux syncs only its range. */
  syncLast(): void {
    const last = this.changes.at(-1);
    if (last !== undefined) last.sure = true;
    if (this.changes.every(({ sure }) => sure)) this.sync(this.changeCount);
  }

  /** No sync covers them any more. Which of them reached the disk is settled now: later writes come on top. */
  failSync(number: number, random: SimRandom): void {
    this.leaveToChance(this.takeUpTo(number), random);
  }

  private takeUpTo(number: number): Numbered[] {
    const covered = this.changes.filter((one) => one.number <= number);
    this.changes = this.changes.filter((one) => one.number > number);
    return covered;
  }

  flipBit(bit: number): void {
    this.seen.flipBit(bit);
    this.durable.flipBit(bit);
  }

  /** Everything behind `length` is gone, as after damage to a file system. */
  cut(length: number, nowMs: number): void {
    if (length < this.length) this.truncate(length, nowMs);
    this.sync(this.changeCount);
  }

  /** The power goes: what was not covered by a sync is kept, lost or torn, each by lot. */
  crash(random: SimRandom): void {
    this.leaveToChance(this.changes, random);
    this.changes = [];
    this.seen.copyFrom(this.durable);
  }

  private leaveToChance(changes: readonly Numbered[], random: SimRandom): void {
    for (const { change, sure } of changes) {
      const fate = sure ? 3 : random.below(4);
      if (fate === 0) continue;
      if (fate === 1 && change.kind === 'write') this.tear(change.at, change.bytes, random);
      else apply(change, this.durable);
    }
  }

  /** Some sectors of the write reach the disk. The size may have grown for all of them. */
  private tear(at: number, bytes: Buffer, random: SimRandom): void {
    const grows = random.chance(0.5);
    if (grows && this.durable.length < at + bytes.length) {
      this.durable.resize(at + bytes.length);
    }
    let from = 0;
    while (from < bytes.length) {
      const end = Math.min(bytes.length, from + sectorBytes - ((at + from) % sectorBytes));
      if (random.chance(0.5)) {
        this.durable.write(at + from, bytes.subarray(from, end));
      }
      from = end;
    }
  }
}
