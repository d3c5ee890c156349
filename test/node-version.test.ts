import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../src/platform/test-support/built-root.ts';

const { engines } = JSON.parse(readFileSync(join(builtRoot, 'package.json'), 'utf8'));
const [major, minor] = engines.node.replace('>=', '').split('.').map(Number);

function runAs(version: string, ...args: string[]) {
  const pretend = `data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${version}'})`;
  const options = { cwd: builtRoot, encoding: 'utf8' } as const;
  return spawnSync(process.execPath, ['--import', pretend, ...args], options);
}

const sentenceFor = (version: string): string =>
  `tnatsd needs Node ${major}.${minor} or later, but ${process.execPath} is Node ${version}: ` +
  'install a newer Node, or use the tnatsd executable, which needs none.\n';

test('on an older Node, the commands and npm start end with one sentence', () => {
  for (const [file, version] of [
    ['bin/tnatsd.cjs', `${major}.${minor - 1}.9`],
    ['bin/nats-server.cjs', `${major - 2}.99.0`],
    ['scripts/start.mjs', `${major - 2}.0.0`],
  ] as const) {
    const { status, stdout, stderr } = runAs(version, file, '--version');
    assert.deepEqual([status, stdout, stderr], [1, '', sentenceFor(version)]);
  }
});

test('the library throws that sentence, and leaves the process alone', () => {
  const program = "import('tnatsd/testing').catch(({ message }) => console.log(message))";
  const version = `${major - 2}.0.0`;
  const { status, stdout } = runAs(version, '-e', program);
  assert.deepEqual([status, stdout], [0, sentenceFor(version)]);
});

test('the version in engines and the next major one are accepted', () => {
  for (const version of [`${major}.${minor}.0`, `${major + 1}.0.0`])
    assert.equal(runAs(version, 'bin/tnatsd.cjs', '--version').status, 0);
});
