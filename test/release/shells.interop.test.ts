/** Completion in the real shells, and the man page in mandoc. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { spelling } from '../../src/cli/usage.ts';
import { flagRows } from '../../src/options/flags.ts';
import { optionGroups } from '../../src/options/table.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { attempt, inProject, run } from './programs.ts';

const tnatsd = [process.execPath, inProject('bin/tnatsd.cjs')];
const cwd = temporaryFolder({ after });
mkdirSync(join(cwd, 'my-store'));
writeFileSync(join(cwd, 'my server.conf'), '');
writeFileSync(join(cwd, 'tnatsd'), '#!/bin/sh\nIFS="|"; echo "$*" | tr -d / >> typed\n', {
  mode: 0o755,
});

/** What is typed before the tab key, and the arguments that the program then gets. */
const cases = {
  '--jets': '--jetstream',
  '-js --tlsv': '-js|--tlsverify',
  '-c my\\ ': '-c|my server.conf',
  '--config=my\\ ': '--config=my server.conf',
  '-sd my': '-sd|my-store',
  '--signal rel': '--signal|reload',
  '--port my-': '--port|my-',
  mkp: 'mkpasswd',
  'completion z': 'completion|zsh',
  'store f': 'store|fold',
  'backup restore --app': 'backup|restore|--append',
  'backup verify my-': 'backup|verify|my-store',
  'restore S --backup my-': 'restore|S|--backup|my-store',
  'doctor --j': 'doctor|--json',
  'store fold -sd my': 'store|fold|-sd|my-store',
};

const shells = {
  bash: ['bash --norc', 'source ./_tnatsd'],
  zsh: ['zsh -f', 'fpath=($PWD $fpath); autoload compinit; compinit -u -D'],
  fish: ['fish --no-config', 'source ./_tnatsd'],
} as const;

for (const [shell, [command, load]] of Object.entries(shells)) {
  test(`${shell} completes flags, values and commands`, () => {
    writeFileSync(join(cwd, '_tnatsd'), run([...tnatsd, 'completion', shell]));
    writeFileSync(join(cwd, 'typed'), '');
    const lines = Object.keys(cases).map((text) => `tnatsd ${text}\t`);
    const input = [load, ...lines, 'exit\n'].join('\n');
    const env = { PATH: `${cwd}:${process.env.PATH}`, HOME: cwd, TERM: 'vt100' };
    // script(1) gives the shell a terminal.
    run(['script', '-qec', command, '/dev/null'], { cwd, env, input, timeout: 60_000 });
    assert.deepEqual(
      readFileSync(join(cwd, 'typed'), 'utf8').trim().split('\n'),
      Object.values(cases),
    );
  });
}

test('an unknown shell is refused, with the known ones', () => {
  const { status, stdout, stderr } = attempt([...tnatsd, 'completion', 'csh']);
  assert.deepEqual([status, stdout], [2, '']);
  assert.match(stderr, /needs one of these as its first word: bash, zsh, fish\n$/);
});

test('the man page is well formed, and has every flag and option', () => {
  const input = run([...tnatsd, 'man']);
  const warnings = attempt(['mandoc', '-Tlint', '-Wwarning'], { input }).stdout;
  assert.equal(warnings.replace(/.*missing date.*\n/, ''), '');
  const page = run(['mandoc', '-Tutf8', '-Owidth=1000'], { input }).replace(/.[\b]/g, '');
  const flags = flagRows.flatMap(({ names, doc }) => [names.map(spelling).join(', '), doc]);
  const options = optionGroups
    .flatMap(({ rows }) => rows)
    .flatMap(({ keys, doc }) => [keys.join(', '), doc.replaceAll('`', '')]);
  assert.deepEqual(
    [...flags, ...options].filter((text) => !page.includes(text)),
    [],
  );
});
