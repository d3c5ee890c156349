/** Durations, sizes, counts and choices as people type them, and as the `nats` CLI prints them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { hour, millisecond, minute, second } from '../../src/base/duration.ts';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { takesGoDuration } from '../../src/options/read/value-words.ts';
import type { Definition } from '../../src/options/types.ts';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import { startTestServer } from '../../src/testing.ts';
import { configWith, optionsOf, places } from './sample-configs.ts';

const day = 24n * hour;
const fixtures = join(projectRoot, 'test/fixtures/declarations');
const inStream = (fields: string): string => `jetstream { streams: [{ name: S, ${fields} }] }`;
const streamOf = (fields: string) => optionsOf(inStream(fields)).options.jetstream.declared[0]!;

/** Errors, or else warnings. */
function said(text: string): string {
  try {
    const { options, warningText } = optionsOf(text);
    return warningText + optionWarnings(options).join('\n');
  } catch (error) {
    return (error as Error).message.trim();
  }
}

test('a declaration reads durations, sizes, counts and choices as people write them', () => {
  const cases: [key: string, forms: string[], value: unknown][] = [
    ['max_age', ['7d', '"7d"', '"7 days"', '1w', '"1 Week"', '7d0h0m0s', '"168h"'], 7n * day],
    ['max_age', ['604800000000000', '6.048e+14', '6048e11', '604800000000000.0'], 7n * day],
    ['max_age', ['90m', '"90m"', '1.5h', '"1h 30m"', '90min', '"90 minutes"'], 90n * minute],
    ['max_age', ['1.5m', '90s'], 90n * second],
    ['max_age', ['1y'], 365n * day],
    ['max_age', ['0', '"0"', '0s', 'unlimited'], 0n],
    ['max_bytes', ['1.5GB', '"1.5GB"', '"1.5 GiB"', '1536mb', '"1,610,612,736 B"'], 3n << 29n],
    ['max_msgs', ['10000', '"10,000"', '10_000', '10k', '0.01m', '1e4', '"10000"'], 10_000n],
    ['max_msgs', ['-1', 'unlimited'], -1n],
    ['retention', ['WorkQueue', '"Work Queue"', 'work_queue', 'work'], 'workqueue'],
    ['storage', ['File'], 'file'],
    ['compression', ['true', 'S2', '"S2 Compression"'], 's2'],
    ['compression', ['false', 'None'], 'none'],
    ['description', ['null'], undefined],
    ['description', ['"null"'], 'null'],
    ['placement', ['null'], undefined],
  ];
  for (const [key, forms, value] of cases)
    for (const form of forms) assert.equal(streamOf(`${key}: ${form}`).config[key], value, form);
  const [consumer] = streamOf(
    'W: 5m, consumers: [{ name: C, backoff: [$W, 1h, 30m, 2m] }]',
  ).consumers;
  assert.deepEqual(consumer?.config.backoff, [5n * minute, hour, 30n * minute, 2n * minute]);
});

test('what could mean two things is refused, with what to write', () => {
  const cases: [string, RegExp][] = [
    ['max_age: 3600', /s.conf:1:\d+: "max_age" takes a duration .* add a unit, such as 3600s/],
    ['max_age: 604800000', /add a unit, such as 604800000s or 604800000ms/],
    ['max_age: "3600"', /add a unit/],
    ['sealed: false, max_age: 3600', /add a unit/],
    ['max_age: 1M', /not 1M: the units are ms, s, m \(minutes\), h, d, w and y/],
    ['max_age: 1G', /not 1G: the units are/],
    ['max_age: "1 month"', /not "1 month": the units are/],
    ['max_age: 300y', /up to 292 years/],
    ['max_age: 7 days', /a value with spaces needs quotes/],
    ['max_bytes: "1,500 GB"', /not "1,500 GB": write it as 1048576, 512KB or 1.5GB/],
    ['max_bytes: 0.0001KB', /out of the range/],
    ['max_msgs: "10.000"', /write it as 10000/],
    ['max_msgs: 10.000', /"max_msgs" \(s.conf:1:\d+\) is 10: if 10.000 means 10000, write that/],
    ['compression: 2', /"compression" takes "none" or "s2"/],
    ['consumers: [{ name: C, ack_wait: unlimited }]', /"ack_wait" takes a duration/],
    ['consumers: [{ name: C, backoff: [5, 10 ] }]', /"backoff" takes a duration .* add a unit/],
    ['consumers: [{ name: C, backoff: [5, 10] }]', /a number at the end of a list needs a unit/],
    ['sealed: true', /cannot be created sealed/],
  ];
  for (const [fields, expected] of cases) assert.match(said(inStream(fields)), expected);
});

test('a comma in a number is named, wherever the language stumbles', () => {
  const advice = /the comma in 10,000 ends the value: write 10000/;
  for (const rest of ['', ', max_age: 1h', '\nmax_age: 1h', ', discard: new\n'])
    assert.match(said(inStream(`max_msgs: 10,000${rest}`)), advice);
  for (const rest of ['', '\n', '\nport: 1']) assert.match(said(`max_conn: 10,000${rest}`), advice);
  assert.match(said(inStream('max_msgs: 1,000,000')), /^s.conf:1:\d+: the comma .* write 1000000$/);
  assert.match(said(inStream('max_bytes: 1,5GB')), /write 1.5GB/);
  assert.doesNotMatch(said('authorization { token: 12,345 }'), /345/);
  assert.equal(said('A: 1,200: 2\nport: $A\nmax_conn: $200'), '');
});

test('the options that only tnatsd has read the same durations', () => {
  const text = 'stalled_after: 15m\nmqtt { port: -1, session_expiry: 7d, max_keep_alive: 2m }';
  const { stalledAfterNs, mqtt } = optionsOf(text).options;
  assert.deepEqual(
    [stalledAfterNs, mqtt.sessionExpiryNs, mqtt.maxKeepAliveNs],
    [15n * minute, 7n * day, 2n * minute],
  );
  assert.equal(said(text), '');
  assert.equal(optionsOf('stalled_after: 90').options.stalledAfterNs, 90n * second);
});

const goDurations = places.filter(
  ({ path, row }) =>
    (takesGoDuration(row.shape) || row.minutes === 'read') &&
    !/not supported/.test(said(configWith(path))),
);

test('minutes without quotes are minutes', () => {
  const { options } = optionsOf(
    'W: 3m\nping_interval: $W\nmax_payload: $W\njetstream { sync_interval: 2m }',
  );
  assert.deepEqual(
    [options.jetstream.syncIntervalNs, options.pingIntervalNs, options.maxPayload],
    [2n * minute, 3n * minute, 3_000_000],
  );
  const outcome = (text: string): unknown => {
    try {
      const { options, warningText } = optionsOf(text);
      return [{ ...options, configDigest: '' }, warningText];
    } catch (error) {
      return (error as Error).message;
    }
  };
  const read = goDurations.filter(({ row }) => row.minutes !== 'need quotes');
  assert.ok(read.length > 40, `${read.length} places`);
  for (const { path, row } of read) {
    // The spaces keep the columns of what follows.
    const [bare, quoted] = ['2m  ', '"2m"'].map((text) =>
      configWith(path, row.shape === 'string array' ? `[${text}, "3m"]` : text),
    );
    assert.deepEqual(outcome(bare!), outcome(quoted!), path);
  }
});

test('minutes without quotes are minutes in the login timeouts that take only numbers', () => {
  const block = 'port: -1, authorization { timeout: 2m }';
  const { options } = optionsOf(`websocket { no_tls: true, ${block} }, mqtt { ${block} }`);
  const { websocket, mqtt } = options;
  assert.deepEqual([websocket.authTimeoutSeconds, mqtt.authTimeoutSeconds], [120, 120]);
});

test('a duration that still counts millions of seconds earns a warning that says what to write', () => {
  const text = 'mqtt { port: -1, consumer_inactive_threshold: 2m }';
  assert.equal(optionsOf(text).options.mqtt.consumerInactiveThresholdNs, 2_000_000n * second);
  assert.match(said(text), /without quotes 2m is 2000000, so write "2m" for minutes/);
  for (const text of [
    'ping_interval: 2M',
    'authorization { timeout: 2M }',
    'ocsp_cache { save_interval: 2M }',
  ])
    assert.match(said(text), /without quotes 2M is 2000000, so write "2m" for minutes/);
  assert.match(said('ping_interval: 7d'), /unknown unit "d".* write "168h"/);
});

test('a size or duration may have a fraction in any option', () => {
  const text = 'max_payload: 1.5MB, write_deadline: 1.5s, jetstream { max_file_store: 2.5G }';
  const { maxPayload, writeDeadlineNs, jetstream } = optionsOf(text).options;
  assert.deepEqual(
    [maxPayload, writeDeadlineNs, jetstream.maxStore],
    [3 << 19, 1500n * millisecond, 2_500_000_000n],
  );
});

test('the infos that the CLI prints as JSON are declarations', async (t) => {
  const [stream, consumer] = ['stream', 'consumer'].map((kind) =>
    JSON.parse(readFileSync(join(fixtures, `${kind}-info.json`), 'utf8')),
  );
  consumer.config.backoff[0] = consumer.config.ack_wait = 250e6;
  const forms = [
    { ...stream, consumers: [consumer] },
    { ...stream.config, consumers: [consumer.config] },
  ];
  for (const form of forms) {
    const config = JSON.stringify({ jetstream: { streams: [form] } });
    const server = await startTestServer({ config, host: '127.0.0.1', port: -1 });
    t.after(() => server.close());
    const nc = await connect({ servers: server.url });
    t.after(() => nc.close());
    const jsm = await jetstreamManager(nc);
    const found = [await jsm.streams.info('ORDERS'), await jsm.consumers.info('ORDERS', 'work')];
    for (const [at, { config: wanted }] of [stream, consumer].entries()) {
      const { metadata: _metadata, pause_until: _pause, name: _name, ...fields } = wanted;
      const got = found[at]!.config as unknown as Definition;
      for (const [key, value] of Object.entries(fields)) assert.deepEqual(got[key], value, key);
    }
    assert.deepEqual(
      server.log.filter((line) => /does not match/.test(line)),
      [],
    );
  }
});

test('an info may be included, or named as a file of declarations', () => {
  const named = `jetstream: enabled, declarations: "${fixtures}/stream-info.json"`;
  assert.equal(optionsOf(named).options.jetstream.declared[0]?.config.max_age, 7n * day);
  assert.match(said(named.replace('stream-info', 'consumer-info')), /describes a consumer: add it/);
  const include = (kind: string): string =>
    `include "test/fixtures/declarations/${kind}-info.json"`;
  const { config, consumers } = streamOf(
    `${include('stream')}\nmax_age: 1d, consumers: [{ ${include('consumer')} }]`,
  );
  // `streamOf` adds the name S, which counts like any other added field.
  assert.deepEqual([config.name, config.max_age, consumers[0]?.name], ['S', day, 'work']);
  assert.equal(optionsOf(named).options.jetstream.declared[0]?.name, 'ORDERS');
});

test('what exports and terminals leave in a file is read, or named', () => {
  const { metadata } = streamOf(
    String.raw`metadata { "\u00e9quipe": a, "b\/c": d, "e\g": f }`,
  ).config;
  assert.deepEqual([...(metadata as Map<string, string>).keys()], ['équipe', 'b/c', 'e\\g']);
  assert.match(said('jetstream { streams: [{ "name": null }] }'), /"name" .* is the word "null"/);
  for (const text of ['\x1b[32m# my streams here\x1b[0m\nport: 1', '# streams\0\nport: 1'])
    assert.match(said(text), /line 1 has a NUL byte or the color codes of a terminal/);
});
