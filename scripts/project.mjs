// Where the project is, and how scripts run other commands in it.
import { spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import checkNode from '../bin/node-version.cjs';

checkNode(true);

export const root = dirname(import.meta.dirname);

/** Runs a command with inherited output; exits with its status when it fails. */
export function run(command, args, options = {}) {
  const result = spawnSync(command, args, { cwd: root, stdio: 'inherit', ...options });
  if (result.error) throw result.error;
  if (result.status !== 0) process.exit(result.status ?? 1);
}
