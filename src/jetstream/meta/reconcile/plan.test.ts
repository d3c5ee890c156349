import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from '../../../base/test-support/fast-check.ts';
import { firstSeed } from '../../../base/test-support/seeds.ts';
import type { AssetId } from '../../context/owner-file.ts';
import { isSameId } from '../group/asset-id.ts';
import type { Assigned, Facts, Stored, Tenure } from './facts.ts';
import { plan } from './plan.ts';

/** Two streams that had one name, one after the other. */
const first: AssetId = { createdNs: 100n, group: 'G1', sync: 'S1' };
const second: AssetId = { createdNs: 200n, group: 'G2', sync: 'S2' };
/** The first, after an older nats-server was sent its create again. */
const renewed: AssetId = { ...first, createdNs: 150n };

const marked = (id: AssetId): Stored => ({
  recorded: id,
  isRunning: false,
  createdNs: id.createdNs,
});
const running = (id: AssetId): Stored => ({ ...marked(id), isRunning: true });
const unmarked = (createdNs: bigint): Stored => ({
  recorded: undefined,
  isRunning: false,
  createdNs,
});
const detached: Stored = { ...marked(first), recorded: 'detached' };
const broken = (stored: Stored): Stored => ({ ...stored, createdNs: 0n, unreadable: 'damaged' });

const single = (id: AssetId): Assigned => ({
  id,
  isHere: true,
  isShared: false,
  hasGroupFolder: false,
});
const shared = (id: AssetId): Assigned => ({ ...single(id), isShared: true });
const member = (id: AssetId): Assigned => ({ ...shared(id), hasGroupFolder: true });
const elsewhere = (id: AssetId): Assigned => ({ ...shared(id), isHere: false });

const held = (id: AssetId, began: Tenure['began'] = 'beforeStart'): Tenure => ({
  id,
  firstCreatedNs: id.createdNs,
  began,
  isRestored: false,
});
type How = NonNullable<Tenure['end']>['how'];
const ended = (id: AssetId, how: How, isBeforeStart = false): Tenure => ({
  ...held(id),
  end: { how, isBeforeStart, isAfterConfirmed: false },
});
const buried = (dead: AssetId, how: 'removed' | 'moved' = 'removed'): Partial<Facts> => ({
  tombstoneOf: (id) => (isSameId(id, dead) ? how : undefined),
});

const nothing: Facts = {
  kind: 'stream',
  stored: undefined,
  assigned: undefined,
  tenures: [],
  isCaughtUp: true,
  tombstoneOf: () => undefined,
  hasAskedForTombstones: true,
  runsElsewhere: undefined,
};
const consumer = { kind: 'consumer' } as const;
const starting = { isCaughtUp: false, hasAskedForTombstones: false };
/** The own log ends with a stream that has replaced another. */
const replaced = [ended(first, 'removed', true), held(second)];

test('an only copy without files is created only if it cannot have had any', () => {
  const only: Assigned = { ...single(first), isOnlyCopy: true };
  const facts: Facts = { ...nothing, assigned: only, tenures: [held(first, 'afterStart')] };
  const uncreated = { ...facts, assigned: { ...only, mayBeUncreated: true } };
  assert.deepEqual(plan(facts), { action: 'offline', because: 'missing' });
  assert.deepEqual(plan(uncreated), { action: 'create' });
  assert.deepEqual(plan({ ...uncreated, ...starting }), { action: 'wait' });
  const tenures = [{ ...held(first, 'created'), isOfThisRun: true }];
  assert.deepEqual(plan({ ...facts, ...starting, tenures }), { action: 'create' });
});

type Case = [
  what: string,
  step: string,
  Stored | undefined,
  Assigned | undefined,
  Tenure[],
  Partial<Facts>?,
];

// biome-ignore format: a table
const cases: Case[] = [
  ['nothing', 'none', undefined, undefined, []],
  ['assigned to others', 'none', undefined, elsewhere(first), []],
  ['assigned and not stored', 'create', undefined, shared(first), [held(first, 'created')], starting],

  ['runs', 'keep', running(first), shared(first), [held(first)]],
  ['runs, and its time is renewed', 'keep', running(first), single(renewed), [held(renewed)]],
  ['has its owner file, with no leader yet', 'keep', marked(first), single(first), [held(first)], starting],
  ['was scaled and renewed while away', 'keep', marked(first), single({ ...second, sync: 'S1' }), []],
  ['has the time of its assignment', 'keep', unmarked(100n), shared(first), [], starting],
  ['is older than its assignment, with its Raft log', 'keep', unmarked(101n), member(renewed), [held(renewed)], starting],
  ['is older than its assignment, with no leader yet', 'wait', unmarked(101n), single(renewed), [held(renewed)], starting],
  ['is older than its assignment', 'keep', unmarked(101n), single(renewed), [held(renewed)]],
  ['is older than its assignment, and has lost its Raft log', 'keep', unmarked(101n), shared(renewed), [held(renewed)]],
  ['is the only replica, and the meta group was lost here', 'keep', unmarked(50n), single(first), [held(first, 'afterStart')]],
  ['has the time of a deleted stream: left by a crash, or restored by nats-server', 'offline doubt', unmarked(100n), single(second), [held(second)], buried(first)],
  ['the same, and others run the stream', 'delete removed', unmarked(100n), shared(second), [held(second)], { ...buried(first), runsElsewhere: true }],
  ['the same, and the own log says that it was restored', 'keep', unmarked(100n), single(second), [replaced[0]!, { ...held(second), isRestored: true }], buried(first)],
  ['is younger than the second of its name', 'keep', unmarked(201n), single(second), replaced],
  ['was moved away and back, as an old log says', 'keep', marked(first), shared(first), [ended(first, 'moved', true), held(first)]],

  ['is deleted while it runs', 'delete removed', running(first), undefined, [ended(first, 'removed')], starting],
  ['is moved while it runs', 'delete moved', running(first), elsewhere(first), [ended(first, 'moved')]],
  ['is deleted and restored while it runs', 'delete removed', running(first), shared(first), [ended(first, 'removed'), held(first, 'created')], consumer],
  ['was deleted, with no leader yet', 'wait', marked(first), undefined, [ended(first, 'removed')], starting],
  ['was deleted, as the log says', 'delete removed', marked(first), undefined, [ended(first, 'removed')]],
  ['is missing from a snapshot', 'ask tombstones', marked(first), undefined, [ended(first, 'unexplained')], { hasAskedForTombstones: false }],
  ['was deleted, as others say', 'delete removed', marked(first), undefined, [], buried(first)],
  ['was moved, as others say', 'delete moved', marked(first), elsewhere(first), [], buried(first, 'moved')],
  ['was deleted, and has files of nats-server', 'delete removed', unmarked(101n), undefined, [ended(first, 'unexplained')], buried(first)],
  ['was deleted and made again', 'delete removed', marked(first), single(second), [held(second)], buried(first)],
  ['the same, with files of nats-server', 'delete removed', unmarked(300n), shared(second), [ended(first, 'removed'), held(second, 'afterStart')]],

  ['is unknown to a meta group that began anew', 'quarantine', marked(first), undefined, []],
  ['is missing from the snapshot of other servers', 'quarantine', running(first), undefined, [ended(first, 'unexplained')]],
  ['has lost all its servers', 'quarantine', marked(first), elsewhere(first), [ended(first, 'unexplained')]],
  ['was made alone, after one of its name was deleted', 'quarantine', unmarked(300n), undefined, [ended(first, 'removed', true)]],
  ['is in the way of a new stream', 'quarantine', unmarked(300n), single(second), [held(second, 'created')]],
  ['is in the way of one from a snapshot', 'quarantine', marked(first), single(second), [ended(first, 'unexplained'), held(second, 'afterStart')]],

  ['is of nobody, and others may hold the stream', 'ask holders', unmarked(50n), shared(first), [held(first, 'afterStart')]],
  ['is of nobody, and others run the stream', 'quarantine', unmarked(50n), shared(first), [held(first, 'afterStart')], { runsElsewhere: true }],
  ['is of nobody, and nobody runs the stream', 'offline doubt', unmarked(50n), shared(first), [held(first, 'afterStart')], { runsElsewhere: false }],
  ['may be of the first or the second of its name', 'offline doubt', unmarked(150n), single(second), replaced],
  ['has only the time of the first', 'offline doubt', unmarked(100n), single(second), replaced],
  ['names another owner than the last life has run', 'offline doubt', marked(first), single(second), [held(second)]],
  ['was made alone in the place of a replica', 'quarantine', { ...unmarked(300n), isOtherKind: true }, member(first), [held(first)], { runsElsewhere: true }],

  ['is detached, and the only replica', 'keep', detached, single(second), [held(second)]],
  ['is detached, and others run the stream', 'quarantine', detached, member(first), [held(first)], { runsElsewhere: true }],
  ['is detached, as all replicas are', 'offline doubt', detached, member(first), [held(first)], { runsElsewhere: false }],
  ['is detached, and its stream was deleted', 'quarantine', detached, undefined, [ended(first, 'removed')], buried(first)],

  ['cannot be read', 'ask holders', broken(marked(first)), member(first), [held(first)]],
  ['cannot be read, and runs elsewhere', 'quarantine', broken(marked(first)), member(first), [held(first)], { runsElsewhere: true }],
  ['cannot be read, and runs nowhere', 'offline unreadable', broken(marked(first)), member(first), [held(first)], { runsElsewhere: false }],
  ['cannot be read, and is the only copy', 'offline unreadable', broken(marked(first)), single(first), [held(first)]],
  ['cannot be read, and is not assigned', 'none', broken(unmarked(0n)), undefined, []],
  ['cannot be read, and was deleted', 'delete removed', broken(marked(first)), undefined, [], buried(first)],

  ['is a consumer that cannot be read', 'offline unreadable', broken(unmarked(0n)), single(first), [held(first)], consumer],
  ['is a consumer that others can read', 'quarantine', broken(unmarked(0n)), member(first), [held(first)], consumer],
  ['is a consumer that is older than its assignment', 'keep', unmarked(199n), single(second), [held(second)], consumer],
  ['is a consumer that a crash left of its predecessor', 'delete removed', unmarked(100n), single(second), [held(second)], { ...consumer, ...buried(first) }],
  ['is an ephemeral consumer without an assignment', 'delete expired', { ...unmarked(100n), isEphemeral: true }, undefined, [], consumer],
  ['comes with a backup', 'none', { ...unmarked(100n), isFromBackup: true }, undefined, [], { ...consumer, ...buried(first) }],
  ['comes with a backup, and is assigned here', 'keep', { ...unmarked(100n), isFromBackup: true }, shared(first), [held(first, 'created')], consumer],
  ['comes with a backup, and is assigned to others', 'delete moved', { ...unmarked(100n), isFromBackup: true }, elsewhere(first), [], consumer],
];

for (const [what, step, stored, assigned, tenures, more] of cases) {
  test(`${what}: ${step}`, () => {
    const planned = plan({ ...nothing, stored, assigned, tenures, ...more });
    assert.equal(Object.values(planned).join(' '), step);
  });
}

test('no stream is deleted without an op that says so, and none begins over files', async () => {
  const oneOf = <T>(all: readonly T[]): fc.Arbitrary<T> => fc.constantFrom(...all);
  const facts = fc.record({
    stored: oneOf(
      cases.flatMap(([, , one]) => (one?.isEphemeral || one?.isFromBackup ? [] : (one ?? []))),
    ),
    assigned: oneOf(cases.map(([, , , assigned]) => assigned)),
    tenures: oneOf(
      cases.map(([, , , , all]) => all.filter(({ end }) => !end || end.how === 'unexplained')),
    ),
    isCaughtUp: fc.boolean(),
    hasAskedForTombstones: fc.boolean(),
    runsElsewhere: oneOf([undefined, true, false]),
  });
  const isHarmless = (some: Partial<Facts>): boolean =>
    !['delete', 'create'].includes(plan({ ...nothing, ...some }).action);
  await fc.assert(fc.property(facts, isHarmless), { seed: firstSeed, numRuns: 5000 });
});
