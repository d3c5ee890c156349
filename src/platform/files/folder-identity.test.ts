import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { identifyFolder } from './folder-identity.ts';

test('a folder stays the same while its files change, and its copy is another', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'tnatsd-identity-'));
  t.after(() => rmSync(root, { recursive: true }));
  const [store, copy] = [join(root, 'store'), join(root, 'copy')];
  assert.equal(identifyFolder(store, 'boot'), undefined);
  mkdirSync(store);
  const first = identifyFolder(store, 'boot')!;
  writeFileSync(join(store, 'file'), '');
  cpSync(store, copy, { recursive: true, preserveTimestamps: true });
  const later = identifyFolder(store, 'boot')!;
  assert.deepEqual(later, { ...first, born: first.born || later.born });
  assert.notEqual(identifyFolder(copy, 'boot')!.inode, first.inode);
});

test('the disk of a partition and the namespace of a pod are read from the system', () => {
  const read = (path: string): string => {
    if (/^\/sys\/dev\/block\/\d+:\d+\/\.\.\/device\/serial$/.test(path)) return 'vol0a1b';
    return path === '/etc/resolv.conf' ? 'search staging.svc.cluster.local svc.cluster.local' : '';
  };
  const { disk, namespace, mount } = identifyFolder(tmpdir(), undefined, read)!;
  assert.deepEqual([disk, namespace, mount], ['vol0a1b', 'staging', '']);
});
