// Runs a TypeScript program of test/ with the arguments of this command, and ends as it ends.
import { spawn } from 'node:child_process';
import { ensureBuilt, ensureInstalled, root, testEnv } from './setup.mjs';

export async function runProgram(file) {
  ensureInstalled();
  await ensureBuilt();
  const args = ['--min-semi-space-size=16', file, ...process.argv.slice(2)];
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit', env: testEnv() });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code) => process.exit(code ?? 1));
}
