/** The S3 client and `tnatsd offload check` with a real S3 server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BucketCheck } from '../../src/cli/offload/bucket-check.ts';
import type { S3Settings } from '../../src/s3/s3-settings.ts';
import { assertBucketContract, listedKeys, patternOf, whole } from './bucket-contract.ts';
import { hostFor, openBucket, runCheck, settingsFor } from './client.ts';
import { FaultProxy, withFlippedByte } from './fault-proxy.ts';
import { s3Error } from './loopback.ts';
import { domain, limitedKeys, SeaweedFs } from './seaweedfs.ts';

test('SeaweedFS', async (t) => {
  const { url } = await SeaweedFs.start(t);
  const byName = (name: string): string => url.replace('127.0.0.1', name);

  await t.test(
    'is a bucket in both addressing styles, with listings of several pages',
    async (t) => {
      await assertBucketContract(openBucket(t, settingsFor(url), { pageKeys: 2 }));
      const virtual = settingsFor(byName(domain), {
        pathStyle: false,
        insecure: true,
        prefix: 'a/b',
      });
      await assertBucketContract(openBucket(t, virtual, { pageKeys: 3 }));
    },
  );

  await t.test('keeps an object of 32 MiB intact through faults', async (t) => {
    const proxy = await FaultProxy.start(t, url);
    const bucket = openBucket(t, settingsFor(proxy.url, { prefix: 'faults' }));
    const body = patternOf(32 * 1024 * 1024);
    proxy.inject({ drop: 'close' });
    await bucket.put('large', body);
    proxy.inject({ truncateAt: 1000 }, { respond: s3Error(503, 'SlowDown') });
    assert.ok(body.equals(await bucket.get('large', whole)));
    assert.equal(proxy.closeIdleConnections('unnoticed'), 1);
    const part = await bucket.get('large', { offset: 20_000_000, length: 131_072 });
    assert.ok(part.equals(body.subarray(20_000_000, 20_131_072)));
    proxy.faultOf = ({ method }) => (method === 'PUT' ? { alterRequest: withFlippedByte } : {});
    await assert.rejects(bucket.put('altered', patternOf(5000)), { code: 'BadDigest' });
    assert.deepEqual(await listedKeys(bucket, ''), ['large']);
  });

  await t.test('passes the check, which leaves nothing', async (t) => {
    assert.match(await runCheck(t, settingsFor(url)), /The bucket works\.\nexit 0$/);
    assert.deepEqual(await openBucket(t, settingsFor(url)).list(''), []);
  });

  await t.test('has its refusals explained', async (t) => {
    const check = async (more: Partial<S3Settings>, aheadMs = 0): Promise<string> => {
      const settings = settingsFor(url, more);
      const host = hostFor(t, settings);
      const clock = { nowMs: () => Date.now() + aheadMs, monotonicMs: () => performance.now() };
      const lines: string[] = [];
      const works = await new BucketCheck(settings, { ...host, clock }, (line) =>
        lines.push(line),
      ).run();
      assert.equal(works, false, lines.join('\n'));
      return lines.join('\n');
    };
    assert.match(await check({ accessKey: 'other' }), /does not know the access key/);
    assert.match(await check({ secretKey: 'other' }), /secret does not belong/);
    assert.match(await check({}, 3_600_000), /clock of this machine is 60 minutes ahead/);
    assert.match(await check({ bucket: 'none' }), /bucket none does not exist/);
    assert.match(await check({ accessKey: limitedKeys.reader }), /s3:PutObject.*s3:DeleteObject/s);
    assert.match(await check({ accessKey: limitedKeys.writer }), /s3:ListBucket.*s3:GetObject/s);
    const inHost = { endpoint: byName('other.test'), pathStyle: false, insecure: true };
    assert.match(await check(inHost), /addressing style is wrong.*"path_style: true"/);
    const twice = { endpoint: byName(`logs.${domain}`), insecure: true };
    assert.match(await check(twice), /addressing style is wrong.*Remove the bucket from endpoint/);
    assert.deepEqual(await openBucket(t, settingsFor(url)).list(''), []);
  });
});
