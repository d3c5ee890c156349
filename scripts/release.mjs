// npm run release: the single executables and the container image, in build/release.
import { copyFileSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { buildExecutable } from './release/executable.mjs';
import { architectures, buildImage } from './release/image.mjs';
import { hostPlatform, nodeLicense, platforms, suffixOf } from './release/runtimes.mjs';
import { ReleaseError } from './release/tools.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

const usage = `Usage: npm run release -- [target…]

  host     the executable for this machine
  ${platforms.join(', ')}
  image    the container image, for the Linux targets that are named, or else for both

Without a target, all of them are built.`;

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const folderOf = (target) => join(root, 'build', 'release', target);
const isLinux = (target) => target in architectures;

function parseTargets(words) {
  const all = [...platforms, 'image'];
  const named = words.map((word) => (word === 'host' ? hostPlatform : word));
  const unknown = [hostPlatform, ...named].find((word) => !all.includes(word));
  if (unknown !== undefined) throw new ReleaseError(`there is no target "${unknown}"\n\n${usage}`);
  if (named.includes('image') && !named.some(isLinux)) named.push(...platforms.filter(isLinux));
  return all.filter((target) => named.length === 0 || named.includes(target));
}

function emptyFolder(target) {
  rmSync(folderOf(target), { recursive: true, force: true });
  mkdirSync(folderOf(target), { recursive: true });
  return folderOf(target);
}

async function releaseExecutable(platform) {
  const folder = emptyFolder(platform);
  const path = join(folder, `tnatsd${suffixOf(platform)}`);
  await buildExecutable(platform, path);
  for (const name of ['LICENSE', 'NOTICE']) copyFileSync(join(root, name), join(folder, name));
  copyFileSync(nodeLicense(platform), join(folder, 'LICENSE.node'));
  console.log(`${relative(root, path)}: ${(statSync(path).size / 1e6).toFixed(1)} MB`);
}

async function releaseImage(linuxes) {
  const folder = emptyFolder('image');
  await buildImage(
    folder,
    version,
    linuxes.map((platform) => [platform, folderOf(platform)]),
  );
  console.log(`${relative(root, folder)}: tag ${version}, for ${linuxes.join(' and ')}`);
}

async function release(targets) {
  // Other users than the builder read what is in the image.
  process.umask(0o022);
  ensureInstalled();
  await ensureBuilt();
  for (const target of targets) {
    await (target === 'image' ? releaseImage(targets.filter(isLinux)) : releaseExecutable(target));
  }
}

try {
  const words = process.argv.slice(2);
  if (words.includes('--help')) console.log(usage);
  else await release(parseTargets(words));
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`release: ${error.message}`);
  process.exitCode = 1;
}
