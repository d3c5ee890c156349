/** Paho for Python and Go. Importing this installs the one and builds the other. */
import { execFile } from 'node:child_process';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';

export const sources = join(projectRoot, 'test/mqtt/clients');
const paho = 'paho-mqtt==2.2.0';
const packages = join(projectRoot, '.cache/python', paho);
export const goClient = join(projectRoot, '.cache/interop-mqtt-go');
export const env = { ...process.env, PYTHONPATH: packages };

export async function run(program: string, args: string[], timeout = 60_000): Promise<string> {
  return (await promisify(execFile)(program, args, { env, timeout, cwd: join(sources, 'go') }))
    .stdout;
}

// Another test file may do the same at this moment.
const ownOf = (path: string) => `${path}.${process.pid}`;

async function buildGo(): Promise<void> {
  await run('go', ['build', '-o', ownOf(goClient), '.'], 240_000);
  renameSync(ownOf(goClient), goClient);
}

async function installPython(): Promise<void> {
  if (existsSync(packages)) return;
  await run('python3', ['-m', 'pip', 'install', '-q', '--target', ownOf(packages), paho], 240_000);
  if (existsSync(packages)) rmSync(ownOf(packages), { recursive: true });
  else renameSync(ownOf(packages), packages);
}

await Promise.all([buildGo(), installPython()]);
