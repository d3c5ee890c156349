import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { identifyFolder, type KernelFiles, mountIdOf } from './folder-identity.ts';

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

/** A machine whose temporary folder is in the volume that is mounted at `/my data`. */
function kernel(
  { id = 40, type = 'ext4', inode = '7', diskseq = '3', root = '/', source = '/dev/sdb' } = {},
  more: Record<string, string> = {},
): KernelFiles {
  const files: Record<string, string> = {
    '/proc/self/mountinfo': `20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
${id} 20 8:16 ${root} /my\\040data rw - ${type} ${source} rw
50 20 0:30 / /my rw - tmpfs tmpfs rw`,
    '/sys/dev/block/8:16/diskseq': diskseq,
    '/sys/fs/ext4/sdb': inode,
    ...more,
  };
  const links: Record<string, string> = {
    '/sys/dev/block/8:16': '/sys/devices/block/sdb',
    [tmpdir()]: '/my data/jetstream',
  };
  return {
    read: (path) => files[path] ?? files[path.replace(/\d+:\d+/, '*')],
    list: () => ['eth0', 'veth1', 'wlan0'],
    resolve: (path) => links[path],
    inodeOf: (path) => files[path],
  };
}

const identityWith = (...changes: Parameters<typeof kernel>) =>
  identifyFolder(tmpdir(), undefined, kernel(...changes))!;
const inStaging = { '/etc/resolv.conf': 'search staging.svc.cluster.local svc.cluster.local' };

test('the disk of a partition and the namespace of a pod are read from the system', () => {
  const serial = { '/sys/dev/block/*/../device/serial': 'vol0a1b' };
  const { disk, namespace, mount } = identityWith({}, { ...serial, ...inStaging });
  assert.deepEqual([disk, namespace, mount], ['vol0a1b', 'staging', '']);
});

for (const [mount, volume] of [
  [{}, '/jetstream'],
  [{ root: '/volumes/pvc-1' }, '/volumes/pvc-1/jetstream'],
  [{ type: 'btrfs', root: '/@snapshots/7' }, '/@snapshots/7/jetstream'],
  [{ type: 'zfs', source: 'tank/clone' }, 'tank/clone/jetstream'],
  [{ type: 'nfs4', source: 'files.example.com:/pvc-1' }, '/pvc-1/jetstream'],
  [{ type: 'nfs4', source: '[fd00::1]:/', root: '/pvc-1' }, '/pvc-1/jetstream'],
  [{ type: 'ceph', source: '10.0.0.1:6789,10.0.0.2:6789:/csi/1' }, '/csi/1/jetstream'],
  [{ type: 'cifs', source: '//files/share' }, '/share/jetstream'],
] as const)
  test(`the volume of ${JSON.stringify(mount)} is ${volume}`, () => {
    assert.equal(identityWith(mount).volume, volume);
  });

test('a machine is known by the fixed addresses of its network cards, and a pod is not', () => {
  const cards = {
    '/sys/class/net/eth0/device': '1',
    '/sys/class/net/eth0/addr_assign_type': '0',
    '/sys/class/net/eth0/address': '52:54:00:00:00:01',
    '/sys/class/net/veth1/addr_assign_type': '0',
    '/sys/class/net/veth1/address': '52:54:00:00:00:02',
    '/sys/class/net/wlan0/device': '2',
    '/sys/class/net/wlan0/addr_assign_type': '3',
    '/sys/class/net/wlan0/address': '52:54:00:00:00:03',
  };
  assert.equal(identityWith({}, cards).machine, '52:54:00:00:00:01');
  assert.equal(identityWith({}, { ...cards, ...inStaging }).machine, '');
});

const idWith = (changes = {}) => mountIdOf('/my data/jetstream', kernel(changes));

test('a volume that is mounted or attached again has another id, although the kernel reuses its numbers', () => {
  assert.equal(idWith(), '8:16-3-i7');
  assert.notEqual(idWith({ inode: '8' }), idWith());
  assert.notEqual(idWith({ diskseq: '4' }), idWith());
});

test('a file system whose new mount can look like the old one never has the same id twice', () => {
  for (const type of ['nfs4', 'btrfs', 'zfs']) assert.notEqual(idWith({ type }), idWith({ type }));
  assert.equal(idWith({ type: 'tmpfs' }), idWith({ type: 'tmpfs' }));
});

test('a container that restarts on the same ext4 volume has the same id', () => {
  assert.equal(idWith({ id: 41 }), idWith());
});

test('a folder whose name begins like a mount point is not on that mount', () => {
  assert.equal(mountIdOf('/my database', kernel()), '8:1--m20');
});

test('the root of this machine has a lasting id', { skip: process.platform !== 'linux' }, () => {
  assert.match(mountIdOf('/') ?? '', /^\d+:\d+-\d*-[im]\d+$/);
  assert.equal(mountIdOf('/'), mountIdOf('/'));
});
