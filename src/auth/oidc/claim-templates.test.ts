import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../../base/foreign-json.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { PermissionSet } from '../permissions.ts';
import { expandClaims, TemplateError } from './claim-templates.ts';
import { conditionHolds } from './claims.ts';

function expand(claims: Json, allow?: string[], deny?: string[]) {
  const given = { publish: { allow, deny }, subscribe: undefined, response: undefined };
  return expandClaims(given, claims).publish;
}

test('conditions compare values, lists, scopes, prefixes and nested claims', () => {
  const claims = {
    sub: 'a b',
    groups: ['x', 'y', ['deep']],
    scope: 'read write',
    scp: 'one two',
    verified: true,
    level: 3,
    'a/b': { '~': ['z'] },
    'https://example.com/roles': ['r'],
    nothing: null,
  };
  const holds = (claim: string, ...values: string[]) => conditionHolds({ claim, values }, claims);
  assert.ok(holds('sub', 'a b') && holds('sub', 'a*') && holds('groups', 'no', 'y'));
  assert.ok(holds('scope', 'write') && holds('scp', 'two'));
  assert.ok(holds('verified', 'true') && holds('level', '3'));
  assert.ok(holds('/a~1b/~0', 'z') && holds('/groups/0', 'x'));
  assert.ok(holds('https://example.com/roles', 'r'));
  assert.ok(!holds('sub', 'a') && !holds('sub', '*b') && !holds('scope', 'rea'));
  assert.ok(!holds('groups', 'deep'));
  for (const claim of ['missing', 'nothing', 'a/b', '/groups/length', '/constructor/name'])
    assert.ok(!holds(claim, '*'), claim);
});

test('a list gives one subject for each value, and a repeated template has one value', () => {
  const claims = { g: ['a', 'b'], n: 7, mail: 'é@x.y' };
  const entries = ['{{claim(g)}}.{{claim(n)}}.{{claim(g)}}', 'm.{{claim-hex(mail)}}', 'plain.>'];
  assert.deepEqual(expand(claims, entries)?.allow, ['a.7.a', 'b.7.b', 'm.c3a940782e79', 'plain.>']);
});

test('an unusable value allows nothing, and is an error in a deny list', () => {
  const values = ['>', '*', 'a.b', 'a b', 'a\n', '\0', '\ud800', '', undefined, null, {}, 1.5];
  for (const sub of values) {
    assert.deepEqual(expand({ sub }, ['u.{{claim(sub)}}']), { allow: [], deny: ['>'] });
    assert.deepEqual(expand({ sub }, ['u.{{claim(sub)}}', 'x'])?.allow, ['x']);
    assert.throws(() => expand({ sub }, undefined, ['u.{{claim(sub)}}']), TemplateError);
  }
});

test('a value cannot lead to the subjects of the server or to inboxes', () => {
  const claims = { g: ['$JS', '_INBOX', 'team'] };
  assert.deepEqual(expand(claims, ['{{claim(g)}}.>'])?.allow, ['team.>']);
  assert.equal(expand(claims, ['u.{{claim(g)}}'])?.allow?.length, 3);
  assert.equal(expand(claims, undefined, ['{{claim(g)}}.>'])?.deny?.length, 3);
});

test('a value that looks like a template is not expanded', () => {
  const claims = { a: '{{claim(b)}}', b: '$&' };
  assert.deepEqual(expand(claims, ['x.{{claim(a)}}.{{claim(b)}}'])?.allow, ['x.{{claim(b)}}.$&']);
});

test('an emptied allow list leaves responses allowed', () => {
  const publish = { allow: ['u.{{claim(sub)}}'], deny: undefined };
  const response = { maxMsgs: 1, expiresNs: 0n };
  const expanded = expandClaims({ publish, subscribe: publish, response }, {});
  const set = new PermissionSet(expanded);
  assert.deepEqual(expanded.publish, { allow: [], deny: undefined });
  assert.ok(!set.canPublish('u.x') && !set.canSubscribe('u.x'));
});

test('the number of subjects is limited', () => {
  const list = Array.from({ length: 64 }, (_, i) => `v${i}`);
  const entry = ['{{claim(a)}}.{{claim(b)}}'];
  assert.equal(expand({ a: list, b: list }, entry)?.allow?.length, 4096);
  assert.throws(() => expand({ a: list, b: [...list, 'x'] }, entry), /more than 4096/);
});

test('no value of a claim reaches the subjects of another user', async () => {
  const unit = fc.constantFrom(...'.*> \t\r\n\v\f{}$_ab\u00a0\u2028');
  const text = fc.string({ unit, maxLength: 4 });
  const publish = { allow: ['u.{{claim(sub)}}.in'], deny: undefined };
  await fc.assert(
    fc.property(fc.oneof(text, fc.array(text), fc.jsonValue()), (sub) => {
      const given = { publish, subscribe: publish, response: undefined };
      const set = new PermissionSet(expandClaims(given, { sub }));
      for (const subject of ['u.somebody-else.in', 'u.a.b.in', 'u.a', 'other'])
        assert.ok(!set.canPublish(subject) && !set.canSubscribe(subject), subject);
    }),
    { numRuns: 3000 },
  );
});
