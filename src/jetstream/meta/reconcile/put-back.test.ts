import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AssetId } from '../../context/owner-file.ts';
import type { Departure } from '../group/tombstones.ts';
import type { Facts, Tenure } from './facts.ts';
import { mayBePutBack } from './put-back.ts';

/** Two streams that had the same name. The files belong to the first. */
const first: AssetId = { createdNs: 100n, group: 'G1', sync: 'S1' };
const second: AssetId = { createdNs: 200n, group: 'G2', sync: 'S2' };

function ended(id: AssetId, how: Departure | 'unexplained', isAfterConfirmed: boolean): Tenure {
  const end = { how, isBeforeStart: false, isAfterConfirmed };
  return { id, firstCreatedNs: id.createdNs, began: 'beforeStart', isRestored: false, end };
}

type Case = [what: string, isKept: boolean, Departure, Tenure[], assignedElsewhere?: AssetId];

// biome-ignore format: a table
const cases: Case[] = [
  ['was deleted while the server was up to date', false, 'removed', [ended(first, 'removed', true)]],
  ['is missing from a snapshot that came after the server had caught up', false, 'removed', [ended(first, 'unexplained', true)]],
  ['was deleted before the server caught up', true, 'removed', [ended(first, 'removed', false)]],
  ['is missing from the snapshot with which the server caught up', true, 'removed', [ended(first, 'unexplained', false)]],
  ['is known only from a tombstone', true, 'removed', []],
  ['was deleted earlier than another stream of its name', true, 'removed', [ended(second, 'removed', true)]],
  ['was moved to other servers, which still have it', false, 'moved', [ended(first, 'moved', false)], first],
  ['was moved, and no longer exists', true, 'moved', [ended(first, 'moved', false)]],
  ['was moved, and another stream has its name now', true, 'moved', [ended(first, 'moved', false)], second],
  ['was moved and deleted while the server was up to date', false, 'moved', [ended(first, 'moved', true)]],
];

for (const [what, isKept, because, tenures, id] of cases) {
  test(`a stream that ${what} is ${isKept ? 'kept for a day' : 'deleted at once'}`, () => {
    const facts: Facts = {
      kind: 'stream',
      stored: { recorded: first, isRunning: false, createdNs: first.createdNs },
      assigned: id && { id, isHere: false, isShared: true, hasGroupFolder: false },
      tenures,
      isCaughtUp: true,
      tombstoneOf: () => undefined,
      hasAskedForTombstones: true,
      runsElsewhere: undefined,
    };
    assert.equal(mayBePutBack(facts, because), isKept);
  });
}
