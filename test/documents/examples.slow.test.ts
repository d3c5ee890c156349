import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { transform } from 'esbuild';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { setBaselineOptions } from '../../src/options/baseline-options.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import { validateOptions } from '../../src/options/validate/validate-options.ts';
import { nodeConfigFiles } from '../../src/platform/node/node-config-files.ts';
import { patienceMs } from '../patience.ts';
import {
  type Block,
  blocksOf,
  commandsOf,
  manual,
  portsForExamples,
  withCertificates,
} from './blocks.ts';

/* Who copies an example of the manual gets something that works. */

const blocksOfManual = (language: string): Block[] =>
  manual.flatMap((document) => blocksOf(document, language));

test('a server starts with each configuration that the manual shows', () => {
  const blocks = blocksOfManual('conf');
  assert.ok(blocks.length >= 6, `${blocks.length} blocks`);
  for (const { place, text } of blocks) {
    const options = defaultOptions();
    assert.doesNotThrow(() => {
      const { warnings } = processConfigString(withCertificates(text), nodeConfigFiles, options);
      assert.deepEqual(warnings, []);
      setBaselineOptions(options);
      validateOptions(options);
      assert.deepEqual(optionWarnings(options), []);
    }, `${place}\n${text}`);
  }
});

// Inside the project: there the package finds itself by its name, as it is built.
mkdirSync(join(projectRoot, 'build'), { recursive: true });
const folder = mkdtempSync(join(projectRoot, 'build', 'examples-'));
after(() => rmSync(folder, { recursive: true, force: true }));

function runNode(args: readonly string[], place: string): void {
  // A test runner inside a test runner would report to the outer one.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder,
    env,
    encoding: 'utf8',
    timeout: 3 * patienceMs,
  });
  assert.equal(status, 0, `${place}\n${stdout}\n${stderr}`);
}

const programs = blocksOfManual('ts');

test('the README installs all that its programs and those of the embedding page import', () => {
  const install = commandsOf('README.md').find(({ text }) => text.startsWith('npm install'))?.text;
  for (const page of ['README.md', 'docs/EMBEDDING.md']) {
    for (const { place, text } of blocksOf(page, 'ts')) {
      for (const [, name = ''] of text.matchAll(/from '(?!node:)((?:@[^/]+\/)?[^/']+)/g)) {
        assert.ok(install?.includes(name), `${place}: ${name}`);
      }
    }
  }
});

test('the TypeScript of the manual has the right types', () => {
  assert.ok(programs.length >= 5, `${programs.length} blocks`);
  const files = programs.map(({ text }, i) => {
    writeFileSync(join(folder, `example-${i}.mts`), text);
    return `example-${i}.mts`;
  });
  const source = (name: string): string[] => [join(projectRoot, 'src', name)];
  const compilerOptions = {
    paths: { tnatsd: source('index.ts'), 'tnatsd/testing': source('testing.ts') },
    noUnusedLocals: false,
  };
  files.push(join(projectRoot, 'src/modules.d.ts'));
  const config = { extends: '../../tsconfig.json', compilerOptions, include: [], files };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const compiler = join(projectRoot, 'node_modules/typescript/bin/tsc');
  const places = programs.map(({ place }, i) => `example-${i}: ${place}`).join('\n');
  runNode([compiler, '-p', 'tsconfig.json'], places);
});

test('the TypeScript of the manual runs', async () => {
  const withFreePorts = await portsForExamples();
  for (const [i, { place, text }] of programs.entries()) {
    const { code } = await transform(withFreePorts(text), { loader: 'ts', format: 'esm' });
    writeFileSync(join(folder, `example-${i}.mjs`), code);
    runNode([`example-${i}.mjs`], place);
  }
});
