/* Each key of the table, in each block where it may stand, does something, or the server says that it does not. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import {
  unsupportedAt,
  unsupportedOptions,
} from '../../src/options/validate/unsupported-options.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestServer } from '../../src/testing.ts';
import { RawClient, temporaryFolder } from '../conformance/spawned-server.ts';
import { patienceMs } from '../patience.ts';
import { configWith, differences, optionsOf, places, sampleOf } from './sample-configs.ts';

const withFate = (fate: string) => places.filter(({ path }) => unsupportedAt(path)?.fate === fate);

test('the list of unsupported options names places of the table, each once', () => {
  const paths = unsupportedOptions.flatMap((entry) => entry.paths);
  assert.deepEqual(
    paths.toSorted(),
    [...withFate('ignored'), ...withFate('refused')].map(({ path }) => path).sort(),
  );
});

test('an option that is listed as refused is refused, and its block without it is not', () => {
  for (const place of withFate('refused')) {
    const text = configWith(place.path, sampleOf(place));
    assert.throws(
      () => optionWarnings(optionsOf(text).options),
      /support|not compatible|allow/,
      text,
    );
    optionWarnings(optionsOf(configWith(place.path)).options);
  }
});

test('every option without effect gets a warning with its name and place', () => {
  for (const place of withFate('ignored')) {
    const text = configWith(place.path, sampleOf(place));
    const { options, warningText } = optionsOf(text);
    const [key] = place.row.keys;
    const line = text.split('\n').findLastIndex((one) => one.startsWith(`${key}:`)) + 1;
    const said = [...optionWarnings(options), ...(warningText.match(/.*ignored.*/g) ?? [])];
    assert.equal(said.length, 1, `${text}${said.join('\n')}`);
    assert.match(said.join(), /has no effect: |ignored/, text);
    for (const part of [`"${key}"`, `s.conf:${line}:`]) assert.ok(said.join().includes(part), text);
  }
});

/** The sources that act on options: not those that read, convert or only report them. */
function actingSources(): string {
  const root = join(builtRoot, 'src');
  const passive =
    /\.test\.ts$|^options\/|^monitor\/(varz|fake)|^server\/(server-config|reload)\.ts/;
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !passive.test(path.replaceAll('\\', '/')))
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
}

/** Their samples are refused or change nothing by themselves, or ask for what is always so; each has a test elsewhere. */
const needsMore =
  /^(operator|resolver_preload)$|(cert|key)_file$|account_token_position$|imports\.\w+\.account$|allow_insecure_cipher_suites$|no_tls$|^(cluster|gateway)\.tls\.verify$/;

test('every other option sets a field that the server reads, and gets no such warning', () => {
  const words = new Set(actingSources().match(/\w+/g));
  const idle = places.filter((place) => {
    const { path, row } = place;
    const keys = path.split('.');
    const isListed = keys.some((_, i) => unsupportedAt(keys.slice(0, i + 1).join('.')));
    if (isListed || row.children !== undefined || needsMore.test(path)) return false;
    const { options } = optionsOf(configWith(path, sampleOf(place)));
    assert.doesNotMatch(optionWarnings(options).join(), /Option .* has no effect/, path);
    const fields = differences(optionsOf(configWith(path)).options, options);
    // Behind the field may come an index, or a name of the sample.
    const names = fields.map(([field]) =>
      field
        .replace(/(\.(\d+|x))+$/, '')
        .split('.')
        .at(-1),
    );
    return !names.some((name) => words.has(name ?? ''));
  });
  assert.deepEqual(
    idle.map(({ path }) => path),
    [],
  );
});

const idleOptions = `prof_block_rate: 1
feature_flags { js_snapshot_sources: true, js_ack_fc_v2: true }
max_connections: 0`;

test('a start, a reload and tnatsd -t give these warnings', async (t) => {
  const configFile = join(temporaryFolder(t), 's.conf');
  writeFileSync(configFile, idleOptions);
  const lines = [
    `Option "prof_block_rate" (${configFile}:1:0) has no effect: tnatsd has no Go profiler`,
    'Option "max_connections" is 0 or less: every client is refused',
  ];
  const { server, log, close } = await startTestServer({ configFile });
  t.after(close);
  await server.reload();
  assert.deepEqual(
    log.filter((line) => line.startsWith('[WRN]')),
    [...lines, ...lines].map((line) => `[WRN] ${line}`),
  );
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const args = [program, '-t', '-c', configFile, '--profile', '6060'];
  const checked = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: patienceMs });
  assert.equal(checked.status, 0);
  for (const line of [...lines, 'Option "--profile" has no effect']) {
    assert.ok(checked.stderr.includes(`tnatsd: warning: ${line}`), checked.stderr);
  }
});

test('max_connections of 0 or -1 refuses every client, with a warning', async (t) => {
  for (const limit of [0, -1]) {
    const { port, log, close } = await startTestServer({ config: `max_connections: ${limit}` });
    t.after(close);
    assert.ok(log.some((line) => /^\[WRN\].*every client is refused/.test(line)));
    await new RawClient(t, port).sees(/-ERR 'maximum connections exceeded'/);
  }
});
