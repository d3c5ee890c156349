import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DirectGetRequest, decodeDirectRequest, noRequest } from './direct-request.ts';

const decode = (text: string) => decodeDirectRequest(Buffer.from(text));

test('what clients ask most means the same however it is written', () => {
  const bodies: [string, Partial<DirectGetRequest>][] = [
    ['{"seq":7}', { seq: 7 }],
    ['{"seq":999999999999999}', { seq: 999_999_999_999_999 }],
    ['{"last_by_subj":"$KV.b.a[1]!"}', { lastBySubject: '$KV.b.a[1]!' }],
  ];
  for (const [text, expected] of bodies) {
    assert.deepEqual(decode(text), { ...noRequest, ...expected });
    assert.deepEqual(decode(text.replace(':', ' : ')), { ...noRequest, ...expected });
  }
});

test('what only looks like it is read as JSON', () => {
  assert.equal(decode('{"last_by_subj":"a\\u002eb"}')?.lastBySubject, 'a.b');
  assert.equal(decode('{"last_by_subj":"é"}')?.lastBySubject, 'Ã©');
  assert.equal(decode('{"seq":7,"no_hdr":true}')?.noHeaders, true);
  assert.equal(decode('{"seq":07}'), undefined);
  assert.equal(decode('{"seq":-7}'), undefined);
  assert.equal(decode('{"seq":7}x'), undefined);
});
