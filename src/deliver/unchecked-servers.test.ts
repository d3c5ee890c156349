import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UncheckedServers, uncheckedServersMax } from './unchecked-servers.ts';

test('the meta group decides who counts, and without one the word of the server does', () => {
  const servers = new UncheckedServers();
  servers.note('plain', false, false);
  assert.equal(servers.hasMembers, false);
  servers.note('storing', false, true);
  assert.deepEqual([servers.hasMembers, servers.members], [true, ['storing']]);
  servers.isMember = (name) => name === 'plain';
  assert.deepEqual(servers.members, ['plain']);
  servers.note('plain', true, true);
  assert.equal(servers.hasMembers, false);
});

test('the list is bounded, and servers without JetStream are forgotten first', () => {
  const servers = new UncheckedServers();
  servers.note('storing', false, true);
  for (let i = 0; i < uncheckedServersMax + 5; i++) servers.note(`s${i}`, false, false);
  assert.deepEqual(servers.members, ['storing']);
  servers.isMember = () => true;
  assert.equal(servers.members.length, uncheckedServersMax);
});
