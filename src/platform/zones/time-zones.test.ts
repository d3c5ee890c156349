import assert from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { findEngineZone } from './engine-zone.ts';
import { TimeZones, type ZoneSources } from './time-zones.ts';
import { readZoneFile } from './zone-file.ts';
import { readZoneRule } from './zone-rule.ts';

const seconds = (text: string) => Date.parse(text) / 1000;
const hours = (zone: { offsetAt(time: number): number } | undefined, text: string) =>
  (zone?.offsetAt(seconds(text)) ?? Number.NaN) / 3600;

/** A zone file as compilers write it today: changes until 2007, then the rule. */
function zoneFile(version = '2', rule = 'EST5EDT,M3.2.0,M11.1.0'): Buffer {
  const kinds = [
    [-4 * 3600, 1],
    [-5 * 3600, 0],
  ] as const;
  const changes = [
    [seconds('2006-10-29T06:00:00Z'), 1],
    [seconds('2007-03-11T07:00:00Z'), 0],
  ] as const;
  const block = (size: number) => {
    const head = Buffer.alloc(44);
    head.write(`TZif${version}`, 'latin1');
    const counts = [0, 0, 0, changes.length, kinds.length, 4];
    for (const [i, count] of counts.entries()) head.writeUInt32BE(count, 20 + i * 4);
    const times = changes.map(([at]) => {
      const bytes = Buffer.alloc(size);
      if (size === 8) bytes.writeBigInt64BE(BigInt(at));
      else bytes.writeInt32BE(at);
      return bytes;
    });
    const kindBytes = kinds.map(([offset, summer]) => {
      const bytes = Buffer.alloc(6);
      bytes.writeInt32BE(offset);
      bytes[4] = summer;
      return bytes;
    });
    const indexes = Buffer.from(changes.map(([, kind]) => kind));
    return Buffer.concat([head, ...times, indexes, ...kindBytes, Buffer.from('EST\0')]);
  };
  if (version === '\0') return block(4);
  return Buffer.concat([block(4), block(8), Buffer.from(`\n${rule}\n`)]);
}

function machine(t: TestContext, env: ZoneSources['env'] = {}) {
  const root = mkdtempSync(join(tmpdir(), 'tnatsd-zones-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  mkdirSync(join(root, 'zoneinfo/America'), { recursive: true });
  writeFileSync(join(root, 'zoneinfo/America/New_York'), zoneFile());
  writeFileSync(join(root, 'zoneinfo/zone.tab'), 'no zone');
  // A file, not a link: as containers have it.
  writeFileSync(join(root, 'localtime'), zoneFile('2', 'CET-1CEST,M3.5.0,M10.5.0/3'));
  const folders = [join(root, 'nowhere'), join(root, 'zoneinfo')];
  const sources = { env, folders, localtime: join(root, 'localtime') };
  return { root, zones: new TimeZones(sources), sources };
}

test('local time is what /etc/localtime holds', (t) => {
  const local = machine(t).zones.find('Local');
  assert.equal(hours(local, '2026-01-15T12:00:00Z'), 1);
  assert.equal(hours(local, '2026-07-15T12:00:00Z'), 2);
});

test('TZ says it better: a name, a path, or nothing for UTC', (t) => {
  const local = (TZ: string) => hours(machine(t, { TZ }).zones.find('Local'), '2026-01-15T12:00Z');
  assert.equal(local('America/New_York'), -5);
  assert.equal(local(':America/New_York'), -5);
  assert.equal(local(''), 0);
  assert.equal(local('UTC'), 0);
  assert.equal(local(`:${join(machine(t).root, 'localtime')}`), 1);
});

test('names are those of zone files, to the letter', (t) => {
  const { zones, sources } = machine(t);
  assert.equal(hours(zones.find('America/New_York'), '2026-07-15T12:00:00Z'), -4);
  assert.equal(hours(zones.find('UTC'), '2026-07-15T12:00:00Z'), 0);
  const none = [
    '',
    'America',
    'PST',
    'zone.tab',
    '+01:00',
    '/etc/localtime',
    '../localtime',
    'a\0',
  ];
  for (const name of none) assert.equal(zones.find(name), undefined, name);
  const bare = new TimeZones({ ...sources, folders: ['/nowhere'] });
  for (const name of ['Europe/Berlin', 'Asia/Kolkata', 'Asia/Calcutta', 'US/Pacific', 'EST5EDT']) {
    assert.ok(bare.find(name), name);
  }
  for (const name of [...none, 'PST', 'AET', 'europe/berlin', 'SystemV/PST8']) {
    assert.equal(bare.find(name), undefined, name);
  }
});

test('before, between and behind the changes of a file', async () => {
  for (const version of ['2', '3', '\0']) {
    const zone = readZoneFile(zoneFile(version));
    assert.equal(hours(zone, '1990-07-01T00:00:00Z'), -5);
    assert.equal(hours(zone, '2007-03-11T06:59:59Z'), -5);
    assert.equal(hours(zone, '2007-03-11T07:00:00Z'), -4);
    assert.equal(hours(zone, '2040-07-01T00:00:00Z'), -4);
    // Files of version 1 have no rule.
    assert.equal(hours(zone, '2040-01-01T00:00:00Z'), version === '\0' ? -4 : -5);
  }
  const whole = zoneFile();
  for (let length = 0; length < whole.length - 30; length++) {
    assert.equal(readZoneFile(whole.subarray(0, length)), undefined, String(length));
  }
  await fc.assert(
    fc.property(fc.nat(whole.length - 1), fc.nat(255), (at, byte) => {
      const bad = Buffer.from(whole);
      bad[at] = byte;
      readZoneFile(bad)?.offsetAt(0);
    }),
  );
});

test('rules: days of every kind, both halves of the earth', () => {
  const rule = (text: string, at: string) => hours(readZoneRule(text), at);
  assert.equal(rule('<+0545>-5:45', '2026-07-01T00:00:00Z'), 5.75);
  assert.equal(rule('AEST-10AEDT,M10.1.0,M4.1.0/3', '2026-01-01T00:00:00Z'), 11);
  assert.equal(rule('AEST-10AEDT,M10.1.0,M4.1.0/3', '2026-07-01T00:00:00Z'), 10);
  assert.equal(rule('XXX3YYY1,J60/0,J61/0', '2028-03-01T12:00:00Z'), -1);
  assert.equal(rule('XXX3YYY1,J60/0,J61/0', '2028-02-29T12:00:00Z'), -3);
  assert.equal(rule('XXX3YYY,59/0,60/0', '2028-02-29T12:00:00Z'), -2);
  assert.equal(rule('IST-1GMT0,M10.5.0,M3.5.0/1', '2026-01-01T00:00:00Z'), 0);
  for (const bad of ['', 'X1', 'EST', 'EST5EDT,M3.2.0', 'EST5EDT,X,Y', 'EST5 ']) {
    assert.equal(readZoneRule(bad), undefined, bad);
  }
});

test('zone files and Temporal agree on the years that both know', async (t) => {
  const folder = '/usr/share/zoneinfo';
  if (!existsSync(join(folder, 'Europe/Berlin'))) return t.skip('no zone files here');
  const { root } = machine(t);
  copyFileSync(join(folder, 'Europe/Berlin'), join(root, 'localtime'));
  const zones = new TimeZones({ env: {}, folders: [folder], localtime: join(root, 'localtime') });
  const pairs = ['Europe/Berlin', 'America/St_Johns', 'Australia/Lord_Howe', 'Europe/Dublin'].map(
    (name) => [zones.find(name)!, findEngineZone(name)!] as const,
  );
  pairs.push([zones.find('Local')!, findEngineZone('Europe/Berlin')!]);
  const [from, to] = [seconds('1990-01-01'), seconds('2060-01-01')];
  await fc.assert(
    fc.property(fc.integer({ min: from, max: to }), (time) => {
      for (const [file, engine] of pairs) assert.equal(file.offsetAt(time), engine.offsetAt(time));
    }),
  );
});
