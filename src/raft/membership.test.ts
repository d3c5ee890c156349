import assert from 'node:assert/strict';
import test from 'node:test';
import type { AppendEntry } from './append-entry.ts';
import { EntryList, entryTypes } from './entry-list.ts';
import { Membership } from './membership.ts';
import { encodePeer } from './messages.ts';
import { encodePeerState } from './peer-state.ts';

test('a removed peer no longer counts as removed when a later list of members has it', () => {
  const [a, b] = ['aaaaaaaa', 'bbbbbbbb'] as const;
  const members = new Membership({ size: 2, peers: [a, b], extension: 0 }, 0);
  const store = (index: number, type: number, data: Buffer) =>
    members.store(index, { entries: EntryList.of([{ type, data }]) } as AppendEntry);
  store(1, entryTypes.removePeer, encodePeer(a));
  assert.equal(members.removedAt(a), 1);
  store(2, entryTypes.peerState, encodePeerState({ size: 1, peers: [a], extension: 0 }));
  assert.equal(members.removedAt(a), 0);
  members.truncate(1);
  assert.equal(members.removedAt(a), 1);
});
