// Set-up shared by the npm scripts: installs and builds when needed, and does nothing twice. Every step is keyed by the
// content it depends on.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ensureBuilder } from './install.mjs';
import { root } from './project.mjs';

export { ensureInstalled } from './install.mjs';
export { root, run } from './project.mjs';

/** Every file below `dir` (relative to the project) with its size and time: cheap to compare. */
function fingerprint(dirs) {
  const hash = createHash('sha256');
  const walk = (path) => {
    const stat = statSync(path, { throwIfNoEntry: false });
    if (!stat) return;
    if (stat.isDirectory()) {
      for (const name of readdirSync(path).sort()) walk(join(path, name));
      return;
    }
    if (path.endsWith('.test.ts')) return;
    hash.update(`${path}\0${stat.size}\0${stat.mtimeMs}\n`);
  };
  for (const dir of dirs) walk(join(root, dir));
  return hash.digest('hex');
}

/** Calls `build` unless it succeeded with exactly these sources; `stamp` is the file in dist/ that says so. False: it has failed. */
export async function buildOnce(stamp, sources, build) {
  const file = join(root, 'dist', stamp);
  const key = fingerprint(sources);
  if (existsSync(file) && readFileSync(file, 'utf8') === key) return true;
  if ((await build()) === false) return false;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, key);
  return true;
}

/** Builds `dist/` and installs what that takes. Who needs other packages calls `ensureInstalled` first. */
export function ensureBuilt() {
  const scripts = ['build', 'bundle', 'dashboard-page', 'link-chunks'].map(
    (name) => `scripts/${name}.mjs`,
  );
  return buildOnce('.built-from', ['src', 'bin', ...scripts, 'package.json'], async () => {
    ensureBuilder();
    const { buildDist } = await import('./bundle.mjs');
    await buildDist();
  });
}

/** The environment of tests and of their programs, once dist/ is built. */
export const testEnv = (env = process.env) => ({
  ...env,
  // An exception must fail the test, where it would otherwise only close a connection.
  TNATSD_EXIT_ON_FAULT: '1',
  TNATSD_IS_BUILT: '1',
  // No folder can be made there, so a server without `store_dir` stays out of the home directory.
  XDG_STATE_HOME: '/dev/null',
});
