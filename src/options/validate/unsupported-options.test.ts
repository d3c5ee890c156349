import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultOptions } from '../default-options.ts';
import { OptionsError } from '../option-errors.ts';
import { processConfigFile } from '../process-config.ts';
import { memoryIo } from '../test-support/memory-io.ts';
import { refuseUnsupported } from './unsupported-options.ts';

function judge(text: string): string[] {
  const options = defaultOptions();
  processConfigFile('s.conf', memoryIo({ 's.conf': text }), options);
  return refuseUnsupported(options);
}

test('an option that protects and is not there yet refuses to start', () => {
  const cases: [text: string, option: string][] = [
    ['jetstream { tpm { keys_file: "a", encryption_password: "b" } }', 'tpm'],
  ];
  for (const [text, option] of cases) {
    assert.throws(
      () => judge(text),
      (error) => error instanceof OptionsError && error.message.startsWith(`option "${option}"`),
      text,
    );
  }
});

test('the error names the option, its place and the file', () => {
  assert.throws(
    () => judge('jetstream { tpm { keys_file: "a", encryption_password: "abc" } }'),
    ({ message }: Error) =>
      /"tpm" \(jetstream\) in s\.conf/.test(message) && !message.includes('abc'),
  );
});

test('an option that only adds is named in a warning', () => {
  const lines = judge(
    'mqtt { port: 1883 }\n' +
      'server_name: m\nprof_port: 6060\nserver_tags: [a]\nauthorization { users: [ { user: a, password: b } ] }',
  );
  assert.deepEqual(lines, [
    'Option "prof_port" (s.conf:3:1) has no effect: tnatsd has no Go profiler',
  ]);
});

test('switched off, an option is no matter', () => {
  assert.deepEqual(judge('jetstream: false, prof_port: 0'), []);
});
