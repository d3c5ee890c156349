/** The official Python client, installed into .cache by pip when it is not there. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';

const version = 'nats-py==2.17.0';
const packages = join(projectRoot, '.cache/python', version);

function python(args: string[], env: NodeJS.ProcessEnv = {}): string | undefined {
  const result = spawnSync('python3', args, { encoding: 'utf8', env: { ...process.env, ...env } });
  if (result.error) return 'python3 is not installed';
  return result.status === 0 ? undefined : result.stderr.slice(-600);
}

/** `pip install --target` needs neither a virtual environment nor the right to write elsewhere. */
function install(): string | undefined {
  if (existsSync(join(packages, 'nats', 'aio', 'client.py'))) return undefined;
  const pip = [
    '-m',
    'pip',
    'install',
    '-q',
    '--disable-pip-version-check',
    '--target',
    packages,
    version,
  ];
  return python(pip);
}

/** The environment in which `python3` finds the client, or why there is none. */
export function pythonWithClient(): { env: Record<string, string> } | { missing: string } {
  const missing = python(['--version']) ?? install();
  return missing === undefined
    ? { env: { PYTHONPATH: packages, PYTHONDONTWRITEBYTECODE: '1' } }
    : { missing };
}
