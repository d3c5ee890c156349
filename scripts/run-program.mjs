// Runs a TypeScript program of test/ with the arguments of this command, and ends as it ends.
import { spawn } from 'node:child_process';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

/** `others`: what the program starts by itself, or needs beside it. */
export async function runProgram(file, ...others) {
  ensureInstalled();
  await ensureBuilt();
  const { bundleTests } = await import('./bundle.mjs');
  const { pathOf } = await bundleTests([file, ...others]);
  const args = [
    '--enable-source-maps',
    '--min-semi-space-size=16',
    pathOf(file),
    ...process.argv.slice(2),
  ];
  // An exception must end the server, where it would otherwise only close a connection.
  const env = { ...process.env, TNATSD_EXIT_ON_FAULT: '1' };
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code) => process.exit(code ?? 1));
}
