/**
 * The contents of one simulated file: what programs see, and what would be there after a power cut.
 * Changes are kept in order since the last sync; a sync covers those that were finished when it was
 * asked for. A crash keeps, loses or tears each uncovered change on its own: disks reorder.
 *
 * After a failed sync its changes count as written and are never covered by a later one, as on
 * Linux: the descriptor must not be trusted again.
 */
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

/** Bytes that are written to in place; room is doubled. */
class Bytes {
  private room: Buffer = Buffer.alloc(0);
  private length = 0;

  get view(): Buffer {
    return this.room.subarray(0, this.length);
  }

  apply(change: Change): void {
    if (change.kind === 'truncate') this.resize(change.length);
    else {
      const { at, bytes } = change;
      if (at + bytes.length > this.length) this.resize(at + bytes.length);
      bytes.copy(this.room, at);
    }
  }

  private resize(length: number): void {
    if (length > this.room.length) {
      const grown = Buffer.alloc(Math.max(length, 2 * this.room.length));
      this.room.copy(grown, 0, 0, this.length);
      this.room = grown;
    } else if (length < this.length) this.room.fill(0, length, this.length);
    this.length = length;
  }

  /** A copy of other bytes. */
  set(bytes: Buffer): void {
    this.room = Buffer.from(bytes);
    this.length = bytes.length;
  }
}

export class SimFile {
  modifiedMs: number;
  private readonly seen = new Bytes();
  private readonly durable = new Bytes();
  private changes: Numbered[] = [];
  /** Number of the last change. */
  changeCount = 0;

  constructor(nowMs: number) {
    this.modifiedMs = nowMs;
  }

  /** What programs see. Changes with the next write. */
  get content(): Buffer {
    return this.seen.view;
  }

  write(at: number, bytes: Buffer, nowMs: number): void {
    this.change({ kind: 'write', at, bytes: Buffer.from(bytes) }, nowMs);
  }

  truncate(length: number, nowMs: number): void {
    this.change({ kind: 'truncate', length }, nowMs);
  }

  private change(change: Change, nowMs: number): void {
    this.seen.apply(change);
    this.changes.push({ number: ++this.changeCount, change, sure: false });
    this.modifiedMs = nowMs;
  }

  /** Changes up to `number` (`changeCount` when the sync was asked for) are durable. */
  sync(number: number): void {
    for (const { change } of this.takeUpTo(number)) this.durable.apply(change);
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
    const at = bit >> 3;
    for (const content of [this.seen.view, this.durable.view]) {
      if (at < content.length) content[at]! ^= 1 << (bit & 7);
    }
  }

  /** Everything behind `length` is gone, as after damage to a file system. */
  cut(length: number, nowMs: number): void {
    if (length < this.content.length) this.truncate(length, nowMs);
    this.sync(this.changeCount);
  }

  /** The power goes: what was not covered by a sync is kept, lost or torn, each by lot. */
  crash(random: SimRandom): void {
    if (this.changes.length === 0 && this.seen.view.equals(this.durable.view)) return;
    this.leaveToChance(this.changes, random);
    this.changes = [];
    this.seen.set(this.durable.view);
  }

  private leaveToChance(changes: readonly Numbered[], random: SimRandom): void {
    for (const { change, sure } of changes) {
      const fate = sure ? 3 : random.below(4);
      if (fate === 0) continue;
      if (fate === 1 && change.kind === 'write') this.tear(change.at, change.bytes, random);
      else this.durable.apply(change);
    }
  }

  /** Some sectors of the write reach the disk. The size may have grown for all of them. */
  private tear(at: number, bytes: Buffer, random: SimRandom): void {
    const grows = random.chance(0.5);
    if (grows && this.durable.view.length < at + bytes.length) {
      this.durable.apply({ kind: 'truncate', length: at + bytes.length });
    }
    let from = 0;
    while (from < bytes.length) {
      const end = Math.min(bytes.length, from + sectorBytes - ((at + from) % sectorBytes));
      if (random.chance(0.5)) {
        this.durable.apply({ kind: 'write', at: at + from, bytes: bytes.subarray(from, end) });
      }
      from = end;
    }
  }
}
