import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { filesIn, PackageUser } from './package-user.ts';

/* The package as `npm install git+…` makes it: in a clone of its own, with packages from the registry. */

const user = new PackageUser();
after(() => user.remove());

/** A repository with the checkout as it is now. */
function makeRepository(name = 'repository'): string {
  const path = join(user.directory, name);
  user.run('git', ['init', '--quiet', path]);
  const git = (...args: readonly string[]) =>
    user.run('git', [`--git-dir=${path}/.git`, `--work-tree=${projectRoot}`, ...args]);
  git('-C', projectRoot, 'add', '--all');
  git('-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '-qm', 'All of it');
  return path;
}

test('a package from a git URL is that of the tarball, and does its job', () => {
  user.install(`git+file://${makeRepository()}`);
  const { filename } = user.pack();
  user.run('tar', ['-xzf', filename]);
  const installed = filesIn(join(user.directory, 'node_modules/tnatsd'));
  assert.deepEqual(installed, filesIn(join(user.directory, 'package')));
  user.doMainJob();
});

test('the commands that the error about a missing dist names install the program globally', () => {
  const folder = join(user.directory, 'global');
  mkdirSync(folder);
  const url = `git+file://${makeRepository('for-global')}`;
  user.run('npm', ['pack', '--ignore-scripts=false', `--pack-destination=${folder}`, url]);
  const [tarball] = readdirSync(folder);
  user.run('npm', ['install', '--global', `--prefix=${folder}`, join(folder, tarball!)]);
  assert.match(user.run(join(folder, 'bin/tnatsd'), ['--version']), /tnatsd/);
});
