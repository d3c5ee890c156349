import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseObject } from '../../../base/foreign-json.ts';
import { History, tenuresMax } from '../reconcile/history.ts';
import { idOf } from './asset-id.ts';
import { labelOf, type StreamAssignment } from './assignment.ts';
import { Assignments } from './assignments.ts';
import { Tombstones, tombstoneKeysMax } from './tombstones.ts';

const state = new Assignments();

function stream(number: number, ...peers: string[]): StreamAssignment {
  return {
    kind: 'stream',
    client: { acc: 'A' },
    stream: 'SECRET',
    created: new Date(1e12 + number).toISOString(),
    group: { name: `G${number}`, peers, store: 'file' },
    sync: `S${number}`,
    config: {} as StreamAssignment['config'],
  };
}

const fateOf = (tombstones: Tombstones, one: StreamAssignment, peer = 'a') =>
  tombstones.find(labelOf(one), idOf(one), peer);

test('a tombstone is of one stream, survives in a file, and can be told by members only', () => {
  const [own, restarted, other] = [new Tombstones(), new Tombstones(), new Tombstones()];
  own.onRemoved(stream(1), [], state);
  const encoded = Buffer.from(JSON.stringify(own.list('a')));
  assert.ok(!encoded.includes('SECRET'));
  restarted.restore(JSON.parse(encoded.toString()));
  assert.equal(other.learn(encoded, new Set(['b'])), undefined);
  assert.equal(fateOf(other, stream(1)), undefined);
  assert.equal(other.learn(encoded, new Set(['a'])), 'a');
  for (const one of [own, restarted, other])
    assert.deepEqual([fateOf(one, stream(1)), fateOf(one, stream(2))], ['removed', undefined]);
});

test('what has another shape has no tombstones', () => {
  const tombstones = new Tombstones();
  for (const text of ['', 'null', '[]', '{"server":"a","streams":7,"moves":[null,{}]}']) {
    tombstones.restore(parseObject(text) ?? {});
    tombstones.learn(Buffer.from(text), new Set(['a']));
  }
  assert.equal(tombstones.version, 0);
});

test('a move counts while a holder stays, and until the server gets the stream back', () => {
  const tombstones = new Tombstones();
  const move = (from: string, to: string) => {
    tombstones.onAssigned(stream(1, ...from.split('')), stream(1, ...to.split('')), state);
    return fateOf(tombstones, stream(1));
  };
  assert.deepEqual(
    [move('ab', 'b'), move('b', 'ab'), move('a', 'c')],
    ['moved', undefined, undefined],
  );
});

test('the oldest tombstones are forgotten', () => {
  const tombstones = new Tombstones();
  const count = tombstoneKeysMax / 3;
  for (let number = 0; number <= count; number++) tombstones.onRemoved(stream(number), [], state);
  assert.deepEqual(
    [fateOf(tombstones, stream(0)), fateOf(tombstones, stream(1))],
    [undefined, 'removed'],
  );
});

test('a long history keeps its first tenure and its last', () => {
  const history = new History('a');
  const origin = { age: 'missed', isBeforeStart: false, isAfterConfirmed: false } as const;
  for (let number = 0; number <= tenuresMax; number++) {
    for (const op of ['assign', 'remove'] as const)
      history.onApplied({ op, assignment: stream(number, 'a') }, undefined, origin);
  }
  const groups = history.tenures.map(({ id }) => id.group);
  assert.deepEqual([groups.length, groups[0], groups.at(-1)], [tenuresMax, 'G0', `G${tenuresMax}`]);
});
