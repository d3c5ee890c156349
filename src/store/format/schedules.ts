/**
 * sched.db: the schedules of a stream and when each is due next.
 *
 * It has subjects, so in an encrypted stream it is a zero byte and the sealed file. nats-server leaves its own plain, takes
 * ours for one of an unknown version, and reads the schedules from the messages.
 */
import type { Random } from '../../platform/clock.ts';
import type { StoreKey } from './cipher.ts';
import { StoreFormatError } from './format-error.ts';
import { beginSideFile, readSideFile } from './side-file.ts';

export interface ScheduleEntry {
  /** latin1 of its bytes. */
  readonly subject: string;
  readonly timeHi: number;
  readonly timeLo: number;
  readonly sequence: number;
}

export interface SchedulesDb {
  /** The stream's last sequence + 1 at that time. */
  readonly stamp: number;
  readonly entries: readonly ScheduleEntry[];
}

export function encodeSchedulesDb({ stamp, entries }: SchedulesDb): Buffer {
  const to = beginSideFile(entries.length, stamp);
  for (const { subject, timeHi, timeLo, sequence } of entries) {
    to.u16(subject.length);
    to.latin1(subject);
    to.varintNanos(timeHi, timeLo);
    to.uvarint(sequence);
  }
  return to.finish();
}

/** Undefined when the file is damaged or unknown. */
export function decodeSchedulesDb(bytes: Buffer): SchedulesDb | undefined {
  const entries: ScheduleEntry[] = [];
  const time = { hi: 0, lo: 0 };
  const stamp = readSideFile(bytes, 'sched.db', (from) => {
    const subject = from.latin1(from.u16());
    from.varintNanos(time);
    entries.push({ subject, timeHi: time.hi, timeLo: time.lo, sequence: from.uvarint() });
  });
  return stamp === undefined ? undefined : { stamp, entries };
}

const sealedMark = 0;

export function isSealedSchedulesDb(file: Buffer): boolean {
  return file[0] === sealedMark;
}

/** `key`: of meta.key; undefined in a plain store. */
export function sealSchedulesDb(plain: Buffer, key: StoreKey | undefined, random: Random): Buffer {
  return key === undefined
    ? plain
    : Buffer.concat([Buffer.of(sealedMark), key.seal(plain, random)]);
}

/** The plain file. Undefined: it is sealed, and not with this key. */
export function openSchedulesDb(file: Buffer, key: StoreKey | undefined): Buffer | undefined {
  if (!isSealedSchedulesDb(file)) return file;
  try {
    return key?.open(file.subarray(1));
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}
