/** Configurations that are spread over files: includes that replace blocks, and files of declarations. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseConfigInPieces } from '../../src/conf/parse.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigFile } from '../../src/options/process-config.ts';
import { memoryIo } from '../../src/options/test-support/memory-io.ts';
import type { DeclaredStream, Options } from '../../src/options/types.ts';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { atOnce } from '../../src/platform/work-turns.ts';
import { startTestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { patienceMs } from '../patience.ts';

function read(main: string, files: Record<string, string> = {}): Options {
  const options = defaultOptions();
  const io = memoryIo({ 'etc/main.conf': main, ...files });
  assert.equal(processConfigFile('etc/main.conf', io, options).warningText, '');
  return options;
}

const namesOf = (list: DeclaredStream[] = []): string[] => list.map(({ name }) => name);

test('a block that replaces another keeps its meaning, and a warning names what is dropped', () => {
  const options = read('jetstream { store_dir: "/data", key: s3cret }\ninclude "s.conf"', {
    'etc/s.conf': 'jetstream { streams: [{ name: S }] }',
  });
  assert.deepEqual([options.storeDir, options.jetstream.key], ['', '']);
  assert.deepEqual(optionWarnings(options), [
    '"jetstream" (etc/s.conf:1:0) replaces the earlier block (etc/main.conf:1:0), which drops store_dir, key. ' +
      'Write both as one block, or list the files with streams in the option "declarations"',
  ]);
});

test('every kind of block and list is warned of, and only if something is dropped', () => {
  const files = {
    'etc/a.conf': 'streams: [{ name: A }, { name: C }]',
    'etc/b.conf': 'streams: [{ name: B }, { name: C }]',
  };
  const dropped = (text: string): string[] =>
    optionWarnings(read(text, files)).map((line) => /drops (.*)\. Write/.exec(line)?.[1] ?? line);
  const cases: [string, ...string[]][] = [
    ['jetstream { include "a.conf"\ninclude "b.conf" }', 'streams[A]'],
    ['jetstream { key: k }\njetstream: enabled', 'key'],
    [
      'jetstream { limits { max_ack_pending: 1 } }\njetstream { limits {} }',
      'limits.max_ack_pending',
    ],
    ['accounts { A {}, B {} }\naccounts { a {}, B {} }', 'A'],
    ['accounts { A { users: [{ user: u, password: p }] }, A { users: [] } }', 'users[u]'],
    ['server_tags: [a, b]\nserver_tags: [b]', 'server_tags[0]'],
    ['jetstream { domain: a }\njetstream { Domain: b, key: k }'],
    ['port: 1\nport: 2\njetstream: enabled\njetstream { key: k }'],
    ['T: [a]\nserver_tags: $T\nT: { key: k }\njetstream: $T'],
  ];
  for (const [text, ...expected] of cases) assert.deepEqual(dropped(text), expected, text);
  const limited = 'jetstream {}\naccounts { A { jetstream { streams: 5, include "a.conf" } } }';
  assert.match(dropped(limited).join(), /replaces the earlier limit .* as max_streams/);
});

test('tnatsd -t shows the warning, and accepts the file as nats-server does', (t) => {
  const cwd = temporaryFolder(t);
  writeFileSync(join(cwd, 'n.conf'), 'jetstream { key: k }\njetstream { domain: d }');
  const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', 'n.conf', '-sd', 'store'];
  const timeout = 3 * patienceMs;
  const { status, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout });
  assert.match(stderr, /warning: "jetstream" \(n.conf:2:1\) replaces .* drops key\./);
  assert.equal(status, 0);
});

test('files of declarations add up, and leave the options as they are', () => {
  const options = read(
    `declarations: ["a.conf", "/srv/b.json"]
     jetstream { store_dir: "/data", key: k, streams: [{ name: OWN }] }
     accounts { SHOP { jetstream { max_streams: 9, buckets: [{ bucket: OWN }] } } }`,
    {
      'etc/a.conf': 'streams: [{ name: A }]\naccounts { SHOP { streams: [{ name: A }] } }',
      '/srv/b.json': '{ "streams": [{ "name": "B" }], "object_stores": [{ "bucket": "B" }] }',
    },
  );
  assert.deepEqual(namesOf(options.jetstream.declared), ['OWN', 'A', 'B', 'OBJ_B']);
  assert.deepEqual(namesOf(options.accounts[0]?.declared), ['KV_OWN', 'A']);
  assert.deepEqual([options.storeDir, options.jetstream.key], ['/data', 'k']);
  assert.deepEqual(optionWarnings(options), []);
  assert.equal(read('declarations: x\nserver_name: $declarations').serverName, 'x');
});

test('what is wrong with a file of declarations is said with its place', () => {
  const main = 'jetstream { streams: [{ name: S }] }\naccounts { SHOP {} }\ndeclarations: a.conf';
  const cases: [string, RegExp][] = [
    ['jetstream { key: k }', /a.conf:1:0: unknown field "jetstream": a file of declarations has/],
    ['accounts { SHOPS {} }', /a.conf:1:\d+: .* no account "SHOPS".*did you mean "SHOP"/],
    ['streams: [{', /main.conf:3:1: error reading declarations: .*not closed \(etc\/a.conf:1:/],
  ];
  for (const [text, said] of cases) assert.throws(() => read(main, { 'etc/a.conf': text }), said);
  const [, second] = read(main, { 'etc/a.conf': 'streams: [{ name: S }]' }).jetstream.declared;
  assert.match(second?.error ?? '', /stream S is declared twice.*a.conf:1:\d+/);
  assert.throws(() => read(main), /main.conf:3:1: .*etc\/a.conf: no such file/);
  assert.match(optionWarnings(read(main, { 'etc/a.conf': '' })).join(), /a.conf is empty/);
  const twice = { 'etc/a.conf': 'streams: [{ name: A }]\nstreams: [{ name: B }]' };
  const [replaced, off] = optionWarnings(read('declarations: a.conf', twice));
  assert.match(replaced ?? '', /drops streams\[A\]/);
  assert.match(off ?? '', /Declared streams are not created, because JetStream is off/);
});

test('a key in a declaration may have an escaped quote, and other keys keep their meaning', () => {
  const metadata = { 'q"': 'v', 'a"b': 'w', '": "': 'x', 'end\\': 'y' };
  for (const indent of [0, 2]) {
    const json = JSON.stringify({ config: { name: 'S', metadata } }, null, indent);
    const files = { 'etc/s.json': json, 'etc/a.conf': 'streams: [{ include "s.json" }]' };
    for (const main of [
      'declarations: s.json',
      'declarations: a.conf',
      'jetstream { include "a.conf" }',
      `jetstream { streams: [${json}] }`,
    ]) {
      const [stream] = read(main, files).jetstream.declared;
      assert.deepEqual(stream?.config.metadata, new Map(Object.entries(metadata)), main);
    }
  }
  const source = { file: 'n.conf', readFile: () => '', env: () => undefined };
  const { root } = atOnce(parseConfigInPieces('streams: []\n"a\\"b":"v"', source));
  assert.deepEqual([...root.entries.keys()], ['streams', 'a\\']);
});

test('a reload reads the files of declarations again', async (t) => {
  const folder = temporaryFolder(t);
  const [configFile, file] = [join(folder, 'n.conf'), join(folder, 'a.conf')];
  writeFileSync(configFile, 'jetstream: enabled');
  writeFileSync(file, 'streams: [{ name: A }]');
  const server = await startTestServer({ configFile, declarations: [file] });
  t.after(() => server.close());
  writeFileSync(file, 'streams: [{ name: A }, { name: B }]');
  await server.server.reload();
  const created = server.log.flatMap(
    (line) => /created the declared .* > (\w)/.exec(line)?.[1] ?? [],
  );
  assert.deepEqual(created, ['A', 'B']);
  writeFileSync(file, '\nstreams: [{ name: A, max_mgs: 1 }]');
  await assert.rejects(server.server.reload(), /a.conf:2:\d+: unknown field/);
});
