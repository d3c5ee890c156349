import assert from 'node:assert/strict';
import test from 'node:test';
import type { Account } from '../../account/account.ts';
import type { Interest } from '../announced-interest.ts';
import { decodeInterest, encodeInterest, type RouteDialect } from './route-lines.ts';
import { poolIndexOf } from './route-table.ts';

const modern = { accountName: '', origins: true, originsInUnsub: true, leafNodes: true };
/** Of servers that knew leaf nodes' clusters, but not when interest ends. */
const old = { accountName: '', origins: true, originsInUnsub: false, leafNodes: false };
const pinned = { ...modern, accountName: 'A' };

const interest = (more: Partial<Interest> = {}): Interest => ({
  account: { name: 'A', wireName: 'A' } as Account,
  subject: 'foo.*',
  queue: '',
  leaf: false,
  origin: '',
  count: 1,
  ...more,
});

test('interest is written as each server understands it', () => {
  const lines = (dialect: RouteDialect, one: Interest): string[] =>
    [one, { ...one, count: 0 }].map((state) => encodeInterest(state, dialect).trimEnd());
  const leaf = { leaf: true, origin: 'L' };
  assert.deepEqual(lines(modern, interest()), ['RS+ A foo.*', 'RS- A foo.*']);
  assert.deepEqual(lines(pinned, interest()), ['RS+ foo.*', 'RS- foo.*']);
  const group = interest({ queue: 'q', count: 3 });
  assert.deepEqual(lines(modern, group), ['RS+ A foo.* q 3', 'RS- A foo.* q']);
  assert.deepEqual(lines(modern, interest(leaf)), ['LS+ L A foo.*', 'LS- L A foo.*']);
  assert.deepEqual(lines(old, interest(leaf)), ['LS+ L A foo.*', 'LS- A foo.*']);
  assert.deepEqual(lines(modern, interest({ leaf: true })), ['LS+ _ A foo.*', 'LS- _ A foo.*']);
  assert.deepEqual(lines(old, interest({ leaf: true })), ['RS+ A foo.*', 'RS- A foo.*']);
});

test('what ends interest finds what began it, in every dialect', () => {
  for (const dialect of [modern, old, pinned]) {
    const keys = new Set<string>();
    for (const queue of ['', 'q'])
      for (const more of [{}, { leaf: true }, { leaf: true, origin: 'L' }]) {
        const [begin, end] = [2, 0].map((count) => {
          const line = encodeInterest(interest({ queue, ...more, count }), dialect).trimEnd();
          return decodeInterest(line.slice(0, 3), line.slice(4), dialect);
        });
        assert.ok(begin !== undefined && end !== undefined);
        assert.equal(begin.key, end.key);
        assert.deepEqual([begin.accountName, begin.subject, begin.queue], ['A', 'foo.*', queue]);
        assert.equal(begin.weight, queue === '' ? 1 : 2);
        keys.add(begin.key);
      }
    // Old servers cannot tell a leaf node without a cluster from themselves.
    assert.equal(keys.size, dialect === old ? 4 : 6);
  }
});

test('lines that make no sense are refused, odd weights count as one', () => {
  for (const line of ['', 'A', 'A foo q', 'A foo q 1 2']) {
    assert.equal(decodeInterest('RS+', line, modern), undefined, line);
  }
  for (const weight of ['0', '-3', 'x']) {
    assert.equal(decodeInterest('RS+', `A foo q ${weight}`, modern)?.weight, 1);
  }
});

test('accounts are spread over the pool by FNV-1a', () => {
  assert.equal(poolIndexOf('foobar', 1000), 0xbf9cf968 % 1000);
  assert.equal(poolIndexOf('a', 7), 0xe40c292c % 7);
  assert.equal(poolIndexOf('a', 1), 0);
});
