/** The executables for macOS and Windows cannot run here. LLVM tells whether the program lies where Node looks for it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { executableFor, inProject, run } from './programs.ts';

function build(platform: string, suffix = ''): string {
  run([process.execPath, inProject('scripts/release.mjs'), platform]);
  const path = executableFor(platform) + suffix;
  const bytes = readFileSync(path);
  assert.ok(bytes.includes('nodejs.org/download/release/v26.'), 'it is Node 26');
  assert.ok(/NODE_SEA_FUSE_\w+:1/.test(bytes.toString('latin1')));
  for (const part of ['', '-config', '-jetstream', '-more']) {
    const file = `dist/tnatsd${part}.cjs`;
    assert.ok(bytes.includes(readFileSync(inProject(file))), file);
  }
  return path;
}

test('macOS: the program is a section', () => {
  const sections = run(['llvm-readobj', '--sections', build('darwin-arm64')]);
  assert.match(sections, /Name: __NODE_SEA_BLOB .*\n *Segment: NODE_SEA /);
});

test('Windows: the program is a resource, and no broken signature is left', () => {
  const flags = ['--file-headers', '--coff-resources'];
  const report = run(['llvm-readobj', ...flags, build('win32-x64', '.exe')], {
    maxBuffer: 2 ** 27,
  });
  assert.ok(report.includes('Name: NODE_SEA_BLOB'));
  assert.ok(report.includes('CertificateTableSize: 0x0\n'));
});
