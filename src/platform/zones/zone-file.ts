/** The files of the tz database (TZif, RFC 9636): when the clocks of a zone changed, and to what. */
import { firstWhere } from '../../base/first-at-least.ts';
import { readZoneRule, type ZoneRule } from './zone-rule.ts';

interface LocalTime {
  /** Seconds east of Greenwich. */
  readonly offset: number;
  readonly summer: boolean;
}

const headBytes = 44;
const versions = ['\x00', '2', '3'];

/** Undefined when the bytes are no such file; Go's rules say what is one. */
export function readZoneFile(bytes: Buffer): ZoneRule | undefined {
  try {
    return new ZoneFile(bytes);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

class ZoneFile implements ZoneRule {
  private readonly changes: number[] = [];
  /** Of each change: what it leads to. */
  private readonly next: LocalTime[] = [];
  private readonly first: LocalTime;
  private readonly rule: ZoneRule | undefined;

  constructor(bytes: Buffer) {
    const version = bytes.toString('latin1', 4, 5);
    if (bytes.toString('latin1', 0, 4) !== 'TZif' || !versions.includes(version)) {
      throw new RangeError('not a zone file');
    }
    // Behind the data of version 1 comes the same again, with times of 64 bits.
    const old = countsAt(bytes, 0);
    const large = version !== versions[0];
    const start = large ? headBytes + dataBytes(old, 4) : 0;
    const counts = large ? countsAt(bytes, start) : old;
    const size = large ? 8 : 4;
    let at = start + headBytes;
    const end = at + dataBytes(counts, size);
    if (end > bytes.length || counts.kinds === 0) throw new RangeError('cut off');
    const kindsAt = at + counts.changes * (size + 1);
    const kinds = Array.from({ length: counts.kinds }, (_, kind): LocalTime => {
      const place = kindsAt + kind * 6;
      return { offset: bytes.readInt32BE(place), summer: bytes[place + 4] !== 0 };
    });
    const indexes = bytes.subarray(at + counts.changes * size, kindsAt);
    for (const index of indexes) {
      const kind = kinds[index];
      if (kind === undefined) throw new RangeError('no such kind');
      this.changes.push(large ? Number(bytes.readBigInt64BE(at)) : bytes.readInt32BE(at));
      this.next.push(kind);
      at += size;
    }
    this.first = firstOf(kinds, indexes);
    const rest = bytes.toString('latin1', end);
    if (/^\n.+\n$/.test(rest)) this.rule = readZoneRule(rest.slice(1, -1));
  }

  offsetAt(time: number): number {
    const { changes, next } = this;
    const low = firstWhere(changes, (change) => change > time);
    if (low === changes.length && this.rule !== undefined) return this.rule.offsetAt(time);
    return (next[low - 1] ?? this.first).offset;
  }
}

interface Counts {
  readonly changes: number;
  readonly kinds: number;
  /** Bytes of what is not needed. */
  readonly rest: (timeBytes: number) => number;
}

function countsAt(bytes: Buffer, start: number): Counts {
  const count = (index: number) => bytes.readUInt32BE(start + 20 + index * 4);
  const [universal, standard, leaps, characters] = [count(0), count(1), count(2), count(5)];
  return {
    changes: count(3),
    kinds: count(4),
    rest: (timeBytes) => universal + standard + leaps * (timeBytes + 4) + characters,
  };
}

function dataBytes({ changes, kinds, rest }: Counts, timeBytes: number): number {
  return changes * (timeBytes + 1) + kinds * 6 + rest(timeBytes);
}

/** What held before the first change: the first kind, unless a change leads to it; else the first standard time. */
function firstOf(kinds: readonly LocalTime[], indexes: Buffer): LocalTime {
  const [zero] = kinds as [LocalTime];
  if (!indexes.includes(0)) return zero;
  const [index = 0] = indexes;
  const before = kinds[index]?.summer === true ? kinds.slice(0, index).reverse() : [];
  const standard = (kind: LocalTime) => !kind.summer;
  return before.find(standard) ?? kinds.find(standard) ?? zero;
}
