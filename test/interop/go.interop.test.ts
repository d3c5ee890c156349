/** The official Go client: a small program, compiled into .cache. */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { runProgram } from './program.ts';
import { type Client, interopSuite } from './suite.ts';

const binary = join(projectRoot, '.cache', 'interop-go');

function client(): Client {
  mkdirSync(join(projectRoot, '.cache'), { recursive: true });
  const cwd = join(projectRoot, 'test/interop/go');
  const built = spawnSync('go', ['build', '-o', binary, '.'], { encoding: 'utf8', cwd });
  if (built.error) return { missing: 'go is not installed' };
  if (built.status !== 0) return { missing: `go build failed: ${built.stderr.slice(-600)}` };
  return { run: runProgram(binary, []) };
}

interopSuite('Go', client());
