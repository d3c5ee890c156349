import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { type KernelFiles, mountIdOf } from './mount-id.ts';

function kernel({ id = 40, type = 'ext4', inode = '7', diskseq = '3' } = {}): KernelFiles {
  const files: Record<string, string> = {
    '/proc/self/mountinfo': `20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
${id} 20 8:16 / /my\\040data rw - ${type} /dev/sdb rw
50 20 0:30 / /my rw - tmpfs tmpfs rw\n`,
    '/sys/dev/block/8:16/diskseq': `${diskseq}\n`,
  };
  return {
    read: (path) => files[path],
    resolve: (path) => (path === '/sys/dev/block/8:16' ? '/sys/devices/block/sdb' : undefined),
    inodeOf: (path) => (path === '/sys/fs/ext4/sdb' ? inode : undefined),
  };
}

const idWith = (changes = {}) => mountIdOf('/my data/jetstream', kernel(changes));

test('a volume that is mounted or attached again has another id, although the kernel reuses its numbers', () => {
  assert.equal(idWith(), '8:16-3-i7');
  assert.notEqual(idWith({ inode: '8' }), idWith());
  assert.notEqual(idWith({ type: 'btrfs', diskseq: '4' }), idWith({ type: 'btrfs' }));
  assert.notEqual(idWith({ type: 'btrfs', id: 41 }), idWith({ type: 'btrfs' }));
});

test('a container that restarts on the same ext4 volume has the same id', () => {
  assert.equal(idWith({ id: 41 }), idWith());
});

test('a folder whose name begins like a mount point is not on that mount', () => {
  assert.equal(mountIdOf('/my database', kernel()), '8:1--m20');
});

test('this machine has a lasting id', { skip: process.platform !== 'linux' }, () => {
  assert.match(mountIdOf(tmpdir()) ?? '', /^\d+:\d+-\d*-[im]\d+$/);
  assert.equal(mountIdOf(tmpdir()), mountIdOf(tmpdir()));
});
