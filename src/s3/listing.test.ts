import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorReply, reply, scriptedBucket } from './test-support/scripted-bucket.ts';

const entry = (key: string, size = '1'): string =>
  `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`;
const last = '<IsTruncated>false</IsTruncated>';
const more = (token: string): string =>
  `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
const page = (inside: string) =>
  reply(200, `<?xml version="1.0"?><ListBucketResult xmlns="urn:s3">${inside}</ListBucketResult>`);
const first = page(entry('prod/s/1') + more('a+/='));

test('a listing follows its tokens, also past an empty page and a damaged one', async () => {
  const { bucket, requests } = scriptedBucket([
    first,
    page(more('b')),
    page(entry('prod/s/2') + entry('other') + last),
    page(entry('prod/s/2', '20') + entry('prod/s/&lt;&#252; ') + last),
  ]);
  assert.deepEqual(await bucket.list('s/'), [
    { key: 's/1', size: 1 },
    { key: 's/2', size: 20 },
    { key: 's/<ü ', size: 1 },
  ]);
  const queries = requests.map(({ url }) => new URL(url).searchParams);
  assert.deepEqual(
    queries.map((query) => query.get('continuation-token')),
    [null, 'a+/=', 'b', 'b'],
  );
  assert.ok(queries.every((query) => query.get('prefix') === 'prod/s/'));
});

test('a doubtful page rejects the whole listing', async () => {
  const good = entry('prod/s/2');
  const cases: [string, RegExp][] = [
    [good, /whether it is complete/],
    [good + last + last, /whether it is complete/],
    [good + more('b').replace('true', 'false'), /whether it is complete/],
    [good + more(''), /no valid continuation token/],
    [good + more('t'.repeat(4097)), /no valid continuation token/],
    [good + more('a+/='), /repeats a continuation token/],
    [entry('prod/s/1') + last, /a key twice/],
    [good + good + last, /a key twice/],
    [entry('prod/t/2') + last, /outside the prefix/],
    [entry('s/2') + last, /outside the prefix/],
    [entry('prod/s/2', '-1') + last, /valid key or size/],
    [entry('prod/s/2', '') + last, /valid key or size/],
    [entry('prod/s/<b>2</b>') + last, /valid key or size/],
    [entry(`prod/s/${'x'.repeat(1024)}`) + last, /valid key or size/],
    [`<KeyCount>2</KeyCount>${good}${last}`, /as many keys/],
    [`<Prefix>prod/s/2</Prefix>${good}${last}`, /another prefix/],
    [`<CommonPrefixes><Prefix>prod/s/a/</Prefix></CommonPrefixes>${last}`, /leaves out folders/],
    [entry('prod/s/&unknown;') + last, /not a complete listing/],
    ['<a>'.repeat(50_000), /not a complete listing/],
  ];
  for (const [inside, message] of cases) {
    const { bucket } = scriptedBucket([first, page(inside)], { attemptsMax: 2 });
    await assert.rejects(bucket.list('s/'), { kind: 'invalid', message }, inside.slice(0, 200));
  }
});

test('a page that is cut anywhere, is not UTF-8, or is something else rejects', async () => {
  const { body } = page(last + entry('prod/a') + entry('prod/b'));
  const bodies = Array.from({ length: body.length }, (_, length) => body.subarray(0, length));
  const notUtf8 = Buffer.from(body.toString().replace('prod/a', 'prod/\xff'), 'latin1');
  for (const one of [...bodies, notUtf8, '<html/>', errorReply(200, 'InternalError').body]) {
    const { bucket } = scriptedBucket([reply(200, one)], { attemptsMax: 1 });
    await assert.rejects(bucket.list(''), { kind: 'invalid' }, one.toString());
  }
  const { bucket } = scriptedBucket([first, errorReply(404, 'NoSuchKey')]);
  await assert.rejects(bucket.list(''), { kind: 'refused' });
});

test('a listing has a limit for its objects and for its pages', async () => {
  const pages = [first, page(more('b')), page(entry('prod/s/2') + last)];
  const list = (listedObjectsMax: number, listedPagesMax: number) =>
    scriptedBucket(pages, { listedObjectsMax, listedPagesMax }).bucket.list('');
  assert.equal((await list(2, 3)).length, 2);
  await assert.rejects(list(1, 3), { kind: 'too_large', message: /1 objects/ });
  await assert.rejects(list(2, 2), { kind: 'too_large', message: /2 pages/ });
});
