/**
 * Messages that depend on the clock: those with a TTL (format/hash-wheel.ts), those that max_age does not remove, and
 * schedules. They are in memory while the store is open, and in thw.db and sched.db otherwise.
 */
import { nanosToBigInt, nanosWithin, secondsOf, setNanos } from '../../base/nanos.ts';
import { storedHeader } from '../delete-marker.ts';
import { HashWheel } from '../format/hash-wheel.ts';
import { SequenceSet } from '../format/sequence-set.ts';
import { Schedules } from '../memory/schedules.ts';
import { parseMessageTtl } from '../message-ttl.ts';
import { nextSchedule } from '../schedule-time.ts';
import { findZone } from '../time-zone.ts';
import type { StoreCore } from './store-core.ts';

export class TimedMessages {
  readonly wheel = new HashWheel();
  readonly immortals = new SequenceSet();
  readonly schedules = new Schedules();
  /** Any schedule was seen: removals and messages must be looked at. */
  scheduling = false;
  /** The stream has begun to allow TTLs, and those of its older messages have not all been read. */
  lacksTtls = false;
  private readonly time = { hi: 0, lo: 0 };

  /** `seconds` as in NewMsg.expiresSeconds, `hi` and `lo` the message's time. */
  addExpiry(sequence: number, seconds: number, hi: number, lo: number): void {
    if (seconds < 0) this.immortals.add(sequence);
    else if (seconds > 0) {
      setNanos(this.time, seconds, nanosWithin(hi, lo));
      this.wheel.add(sequence, this.time.hi, this.time.lo);
    }
  }

  addSchedule(sequence: number, subject: string, hi: number, lo: number): void {
    this.scheduling = true;
    this.schedules.add(sequence, subject, hi, lo);
  }

  removed(sequence: number): void {
    if (this.wheel.size > 0) this.wheel.remove(sequence);
    if (this.immortals.size > 0) this.immortals.delete(sequence);
    if (this.scheduling) this.schedules.remove(sequence);
  }

  /** All messages from `first` to `last` are removed, and there are no earlier ones. */
  removedFront(first: number, last: number): void {
    if (last - first < this.wheel.size) {
      for (let sequence = first; sequence <= last; sequence++) this.removed(sequence);
      return;
    }
    const timed = this.schedules.entries().map(({ sequence }) => sequence);
    this.wheel.forEach((sequence) => void timed.push(sequence));
    for (const sequence of timed) if (sequence <= last) this.removed(sequence);
    this.immortals.deleteBelow(last + 1);
  }

  clear(): void {
    this.wheel.clear();
    this.immortals.clear();
    this.schedules.clear();
  }

  /** A message that is read from disk while its side file is missing or old. `header` is its block, `hi` and `lo` its time. */
  recover(
    core: StoreCore,
    sequence: number,
    subject: string,
    header: Buffer,
    hi: number,
    lo: number,
    wanted: { readonly ttls: boolean; readonly schedules: boolean },
  ): void {
    if (wanted.ttls) this.addExpiry(sequence, expiryOf(header, hi, lo), hi, lo);
    if (!wanted.schedules) return;
    const due = scheduleOf(core, header, hi, lo);
    if (due === undefined) this.schedules.noteMessage(subject, header);
    else this.addSchedule(sequence, subject, due.hi, due.lo);
  }

  nextExpiryMs(): number {
    return this.wheel.nextMs();
  }
}

/** When a message expires by its own TTL, as NewMsg.expiresSeconds. */
export function expiryOf(header: Buffer, hi: number, lo: number): number {
  const text = storedHeader(header, 'Nats-TTL');
  if (text === undefined) return 0;
  const ttl = parseMessageTtl(text) ?? 0;
  return ttl > 0 ? secondsOf(hi, lo) + ttl : ttl;
}

function scheduleOf(
  core: StoreCore,
  header: Buffer,
  hi: number,
  lo: number,
): { hi: number; lo: number } | undefined {
  const pattern = storedHeader(header, 'Nats-Schedule');
  if (pattern === undefined || pattern === '') return undefined;
  const zone = findZone(storedHeader(header, 'Nats-Schedule-Time-Zone') ?? '');
  const next = nextSchedule(pattern, zone, nanosToBigInt(hi, lo), core.parts.clock.nowNs());
  if (next === undefined || next === null) return undefined;
  const ns = next.atNs;
  return { hi: Number((ns >> 32n) & 0xffff_ffffn), lo: Number(ns & 0xffff_ffffn) };
}
