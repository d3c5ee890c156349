/** Rates, sizes, lists and paths as people type them, and options in the wrong block. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pointerMeantBy } from '../../src/auth/oidc/claims.ts';
import { minute } from '../../src/base/duration.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigFile } from '../../src/options/process-config.ts';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import { nodeConfigFiles } from '../../src/platform/node/node-config-files.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { optionsOf } from './sample-configs.ts';

const limited = (fields: string): string => `mqtt { port: 1883, rate_limit { ${fields} } }`;
const limitOf = (fields: string) => optionsOf(limited(fields)).options.mqtt.rateLimit;

/** Errors, or else warnings. */
function said(text: string): string {
  try {
    const { options, warningText } = optionsOf(text);
    return warningText + optionWarnings(options).join('\n');
  } catch (error) {
    return (error as Error).message;
  }
}

test('a rate may say that it is per second', () => {
  for (const form of ['100', '100/s', '"100/s"', '100/sec', '"100 per second"', '0.1k/s'])
    assert.equal(limitOf(`msgs: ${form}`)?.msgsPerSecond, 100, form);
  for (const form of ['1536KB/s', '1536 KB/s', '1.5MB/s', '1.5 MiB/s', '"1.5 MB / s"'])
    assert.equal(limitOf(`bytes: ${form}`)?.bytesPerSecond, 3 << 19, form);
});

test('a size may have a space before its unit', () => {
  for (const form of ['1536 MB', '"1536 MB"', '1.5 GB', '"1.5 GiB"', '"1536MB"', '1536 mb # c\n']) {
    assert.equal(limitOf(`bytes: ${form}`)?.bytesPerSecond, 3 << 29, form);
    const stored = (size: string) => optionsOf(`jetstream { max_file_store: ${size} }`).options;
    assert.deepEqual(stored(form).jetstream, stored('1536MB').jetstream, form);
  }
  assert.equal(Number(optionsOf('max_payload: 2 MB').options.maxPayload), 2 << 20);
  assert.match(said('max_payload: 2 MBit'), /Parse error/);
});

test('sync_interval counts minutes with and without quotes', () => {
  for (const form of ['2m', '"2m"']) {
    const { options, warningText } = optionsOf(`jetstream { sync_interval: ${form} }`);
    assert.deepEqual([options.jetstream.syncIntervalNs, warningText], [2n * minute, '']);
  }
});

test('a value or place that was meant differently gets a message with what to write', () => {
  const cases: [string, RegExp][] = [
    [limited('msgs: 100/min'), /not "100\/min": the rate is per second/],
    [limited('msgs: 0/s'), /must be at least 1/],
    [limited('msgs: 1, burst: 200'), /burst is a time, such as 2s.*not a number of messages/],
    [limited('msgs: 1, burst: 5000'), /between 100ms and 1h; burst is a time/],
    ['sender_header: "chat.>,orders.>"', /read as one subject: the option takes a list/],
    ['sender_header: "chat.>, orders.>"', /not a valid subject: the option takes a list/],
    ['sender_header: "X-Sender"', /not as the name of a header: the option takes a list/],
    ['sender_header: "true"', /not as a switch/],
    ['sender_header: true', /list the subjects whose messages get the headers/],
    ['sender_header: ["chat.>", orders, new-orders]', /^$/],
    ['io_workers: off', /write 0 for no workers, a number up to 64, or "auto"/],
    ['rate_limit { msgs: 1 }', /belongs in a user, in the limits block of an account/],
    ['accounts { A { rate_limit { msgs: 1 } } }', /belongs in a user/],
    ['jetstream { declarations: ["a.conf"] }', /belongs at the top level/],
  ];
  for (const [text, expected] of cases) assert.match(said(text), expected, text);
});

test('declarations may name a pattern or a directory', (t) => {
  const folder = temporaryFolder(t);
  mkdirSync(join(folder, 'streams/old.conf'), { recursive: true });
  const files = { 'b.conf': 'B', 'a.conf': 'A', 'c.json': 'C', '.d.conf': 'D', 'a.conf~': 'E' };
  for (const [file, name] of Object.entries(files))
    writeFileSync(join(folder, 'streams', file), `{ "streams": [{ "name": "${name}" }] }`);
  const declared = (entry: string): string => {
    const options = defaultOptions();
    writeFileSync(join(folder, 'main.conf'), `jetstream {}\ndeclarations: ["${entry}"]`);
    processConfigFile(join(folder, 'main.conf'), nodeConfigFiles, options);
    return [
      ...options.jetstream.declared.map(({ name }) => name),
      ...optionWarnings(options),
    ].join();
  };
  assert.equal(declared('streams/*.conf'), 'A,B');
  assert.equal(declared('streams/?.json'), 'C');
  assert.equal(declared('streams'), 'A,B,C');
  assert.equal(declared('streams/'), 'A,B,C');
  assert.match(declared('*.conf'), /^No file of declarations matches/);
  assert.throws(() => declared('straems/*.conf'), /straems: no such file or directory/);
  assert.throws(() => declared('**/*.conf'), /only the file name .* may have \*/);
});

test('a dotted name of a nested claim stands for its pointer', () => {
  const claims = { realm_access: { roles: ['buyer'] }, 'a.b': 1, a: { b: 2 } };
  for (const name of ['realm_access.roles', 'realm_access/roles', '$.realm_access.roles'])
    assert.equal(pointerMeantBy(claims, name), '/realm_access/roles');
  for (const name of ['a.b', 'realm_access.groups', '/realm_access/roles'])
    assert.equal(pointerMeantBy(claims, name), undefined);
});
