// Installs what the lock file says, unless it is there: all of it, or the little that a build needs, so that who only
// wants to run the server does not wait for the tools of developers.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { root, run } from './project.mjs';

/** What src/ imports, and what bundles it. */
const buildPackages = [
  '@nats-io/nats-core',
  '@nats-io/transport-node',
  '@noble/ciphers',
  '@rgrove/parse-xml',
  'aws4',
  'bcryptjs',
  'esbuild',
  'jose',
  'preact',
  'socks',
  'uplot',
];

const readJson = (name) => JSON.parse(readFileSync(join(root, name), 'utf8'));
const readLock = () => readJson('package-lock.json');

/** Packages by their paths, as npm writes down what it installed. */
function installed() {
  const name = 'node_modules/.package-lock.json';
  return existsSync(join(root, name)) ? readJson(name).packages : {};
}

function areInstalled(paths) {
  const { packages } = readLock();
  const found = installed();
  return paths.every((path) => found[path]?.version === packages[path].version);
}

/** Whether everything is there. What is optional depends on the system. */
export function isInstalled() {
  const needed = Object.entries(readLock().packages).filter(
    ([path, { optional, devOptional }]) => path !== '' && !optional && !devOptional,
  );
  return areInstalled(needed.map(([path]) => path));
}

/** Without scripts: `postprepare` would build what is built anyway, or end up here again. */
function installLocked(cwd) {
  // The user's settings, and NODE_ENV=production, would leave out what is needed.
  const everything = ['--include=dev', '--include=optional', '--ignore-scripts'];
  // npm's own output goes to stderr: stdout belongs to the program that is being set up.
  run('npm', ['ci', ...everything, '--no-fund', '--no-audit', '--loglevel=error'], {
    cwd,
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  });
}

/** Installs everything. */
export function ensureInstalled() {
  if (isInstalled()) return;
  console.error('tnatsd: installing dependencies (npm ci)…');
  installLocked(root);
}

/** Installs what a build needs. Who has more already gets everything. */
export function ensureBuilder() {
  if (areInstalled(buildPackages.map((name) => `node_modules/${name}`))) return;
  const needed = packagesBelow(readLock().packages, buildPackages);
  const isMore = (path) => !(path in needed);
  if (Object.keys(installed()).some(isMore)) {
    ensureInstalled();
    return;
  }
  console.error('tnatsd: installing what the build needs…');
  const folder = join(root, '.cache', 'builder');
  const modules = join(root, 'node_modules');
  writeProject(folder);
  installLocked(folder);
  try {
    rmSync(modules, { recursive: true, force: true });
    renameSync(join(folder, 'node_modules'), modules);
  } catch {
    // It is a mount, for example.
    ensureInstalled();
  }
  rmSync(folder, { recursive: true, force: true });
}

/** A project that wants the builder only, in the locked versions. */
function writeProject(folder) {
  const { devDependencies: all } = readJson('package.json');
  const devDependencies = Object.fromEntries(buildPackages.map((name) => [name, all[name]]));
  const project = { name: 'tnatsd-builder', private: true, devDependencies };
  const lock = readLock();
  lock.packages = { '': project, ...packagesBelow(lock.packages, buildPackages) };
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify(project));
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(lock));
  copyFileSync(join(root, '.npmrc'), join(folder, '.npmrc'));
}

/** Those of `packages` that `names` need, themselves included. */
function packagesBelow(packages, names) {
  const wanted = new Set(names);
  // What is added meanwhile has its turn, too.
  for (const name of wanted) {
    const { dependencies, optionalDependencies } = packages[`node_modules/${name}`] ?? {};
    for (const other in { ...dependencies, ...optionalDependencies }) wanted.add(other);
  }
  return Object.fromEntries(
    Object.entries(packages).filter(([path]) => wanted.has(path.split('node_modules/').at(-1))),
  );
}
