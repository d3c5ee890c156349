/** The messages that a store's listener has heard of, and when. Every read is compared with this. */
import assert from 'node:assert/strict';
import type { DamageReport, RemovalReason, StoreListener } from '../../stream-store.ts';
import { type ModelMsg, matches } from '../stream-store-model.ts';
import { never } from './history.ts';

export interface Lifetime {
  readonly msg: ModelMsg;
  storedAt: number;
  removedAt: number;
  isErased: boolean;
}

export class Visible implements StoreListener {
  /** Counts events, and so orders them. */
  tick = 0;
  /** By sequence, in ascending order. */
  readonly lifetimes = new Map<number, Lifetime>();
  onExpired: (sequence: number) => void = () => {};
  onCommitted: () => void = () => {};
  readonly errors: string[] = [];

  constructor(stored: readonly ModelMsg[]) {
    for (const msg of stored)
      this.lifetimes.set(msg.sequence, { msg, storedAt: 0, removedAt: never, isErased: false });
  }

  expect(msg: ModelMsg): void {
    this.lifetimes.set(msg.sequence, { msg, storedAt: never, removedAt: never, isErased: false });
  }

  /** Those that match and are there now. */
  now(filters: readonly string[] = ['>']): ModelMsg[] {
    return this.throughout(this.tick, filters);
  }

  /** Those that have been there all the time since a tick. */
  throughout(since: number, filters: readonly string[]): ModelMsg[] {
    return this.select(filters, (one) => one.storedAt <= since && one.removedAt === never);
  }

  /** Those that have been there at some time since a tick. */
  sometime(since: number, filters: readonly string[]): ModelMsg[] {
    return this.select(filters, (one) => one.storedAt < never && one.removedAt > since);
  }

  private select(filters: readonly string[], test: (one: Lifetime) => boolean): ModelMsg[] {
    return [...this.lifetimes.values()]
      .filter((one) => test(one) && filters.some((filter) => matches(filter, one.msg.subject)))
      .map(({ msg }) => msg);
  }

  onStored(sequence: number): void {
    this.lifetimes.get(sequence)!.storedAt = ++this.tick;
  }

  onRemoved(sequence: number, subject: string, _size: number, reason: RemovalReason): void {
    const one = this.lifetimes.get(sequence);
    const isThere = one?.msg.subject === subject && one.storedAt < never && one.removedAt === never;
    if (isThere) one.removedAt = ++this.tick;
    else this.errors.push(`${sequence} on ${subject} was removed, but was not there`);
    if (reason === 'age') this.onExpired(sequence);
  }

  onPurged(through: number): void {
    this.tick++;
    for (const [sequence, one] of this.lifetimes) {
      if (sequence <= through && one.removedAt === never) one.removedAt = this.tick;
    }
  }

  onCut(through: number): void {
    this.onPurged(through);
  }

  onMarkerDue(): void {}

  onFailed(error: Error): void {
    this.errors.push(error.message);
  }

  /** A replica stops serving at this first sign of damage. */
  onSuspect(file: string): void {
    this.errors.push(`${file}: suspected of damage`);
  }

  onDamage({ file, what }: DamageReport): void {
    this.errors.push(`${file}: ${what}`);
  }

  onLimitsStalled(file: string, error: Error): void {
    this.errors.push(`${file}: ${error.message}`);
  }

  checkNoErrors(): void {
    assert.deepEqual(this.errors, []);
  }
}
