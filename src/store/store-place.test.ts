import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FolderIdentity } from '../platform/files/folder-identity.ts';
import { decodeFolder, whyCopy } from './store-place.ts';

const folder = {
  born: '100',
  inode: '12',
  disk: 'vol1',
  volume: '/pvc-1',
  machine: 'aa bb',
  namespace: 'prod',
  mount: 'boot1 8',
};
const original = { place: 'nats-0:/data', folder };

const cases: [what: string, isCopy: boolean, place: string, changes: Partial<FolderIdentity>][] = [
  ['a restart', false, 'nats-0:/data', {}],
  [
    'a pod that has moved to another node with its volume',
    false,
    'nats-0:/data',
    { mount: 'boot2 9' },
  ],
  ['a new container on the same volume', false, 'f00d:/data', {}],
  ['a mount with new inode numbers', false, 'nats-0:/data', { inode: '13' }],
  ['a system that shows less', false, 'nats-0:/data', { born: '', disk: '', namespace: '' }],
  ['a machine with a new network card', false, 'nats-0:/data', { machine: 'bb cc' }],
  ['a snapshot on the same file server', true, 'nats-0:/data', { volume: '/pvc-2' }],
  ['a clone with the same name and disk id', true, 'nats-0:/data', { machine: 'cc' }],
  ['copied files', true, 'nats-0:/data', { born: '200' }],
  ['copied files without a time of creation', true, 'nats-0:/data', { born: '', inode: '13' }],
  ['a volume from a snapshot', true, 'nats-0:/data', { disk: 'vol2' }],
  ['a snapshot in another namespace', true, 'nats-0:/data', { disk: '', namespace: 'staging' }],
  ['the clone of a virtual machine', true, 'clone:/data', { mount: 'boot2 8' }],
  ['a snapshot in another container', true, 'f00d:/data', { disk: '', mount: 'boot1 9' }],
  ['a snapshot in another directory', true, 'nats-0:/snapshot', {}],
  ['another host that shows nothing', true, 'f00d:/data', { mount: '' }],
];

for (const [what, isCopy, place, changes] of cases)
  test(`${what} counts as ${isCopy ? 'a copy' : 'the same store'}`, () => {
    const reason = whyCopy(original, { place, folder: { ...folder, ...changes } });
    assert.equal(reason !== undefined, isCopy, reason);
  });

test('a store of version 0.9.0 is known by its host and directory', () => {
  const before = { place: original.place };
  assert.equal(whyCopy(before, original), undefined);
  assert.equal(
    whyCopy(before, { place: 'f00d:/data', folder }),
    'its store comes from nats-0:/data',
  );
});

test('a store that has noted neither its volume nor its machine stays the same', () => {
  const noted = decodeFolder({ ...folder, volume: undefined, machine: undefined });
  assert.equal(whyCopy({ place: original.place, folder: noted }, original), undefined);
});
