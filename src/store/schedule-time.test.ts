import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../base/test-support/project-root.ts';
import { nextSchedule } from './schedule-time.ts';
import { findZone } from './time-zone.ts';

/** `next`: nanoseconds, `none` or `invalid`, as the code of nats-server 2.15.2 computes it. */
interface Vector {
  readonly pattern: string;
  readonly zone?: string;
  readonly from: string;
  readonly now: string;
  readonly next: string;
  readonly repeats?: boolean;
}

const vectors = JSON.parse(
  readFileSync(join(projectRoot, 'test/fixtures/schedules.json'), 'utf8'),
) as Vector[];

test('schedules are due when nats-server finds them due, also where clocks change', () => {
  for (const vector of vectors) {
    const zone = vector.zone === undefined ? undefined : findZone(vector.zone);
    const next = nextSchedule(vector.pattern, zone, BigInt(vector.from), BigInt(vector.now));
    const text = next === undefined ? 'invalid' : next === null ? 'none' : String(next.atNs);
    assert.equal(text, vector.next, JSON.stringify(vector));
    assert.equal(next?.repeats ?? false, vector.repeats ?? false, JSON.stringify(vector));
  }
});

test('a time that Go takes for none is no schedule', () => {
  assert.equal(nextSchedule('@at 0001-01-01T00:00:00Z', undefined, 0n, 0n), null);
});

test('zones are IANA names', () => {
  for (const name of ['UTC', 'Europe/Berlin', 'America/Argentina/Buenos_Aires']) {
    assert.ok(findZone(name) !== undefined, name);
  }
  for (const name of ['', 'Europe/Nowhere', '+02:00', '../etc/passwd', 'europe/berlin', 'x y']) {
    assert.equal(findZone(name), undefined, name);
  }
});

test('a day that never comes is looked for in bounded time', () => {
  const zone = findZone('Australia/Lord_Howe');
  const began = process.cpuUsage().user;
  for (let i = 0; i < 5; i++) assert.equal(nextSchedule('0 0 0 30 2 *', zone, 0n, 0n), undefined);
  assert.ok(process.cpuUsage().user - began < 2_000_000);
});
