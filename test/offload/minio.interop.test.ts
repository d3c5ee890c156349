/** A second real S3 server, with versioning and encryption of its own. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { eventually } from '../patience.ts';
import { assertBucketContract, listedKeys } from './bucket-contract.ts';
import { openBucket, runCheck, settingsFor } from './client.ts';
import { kmsKey, Minio } from './minio.ts';
import { metadata, OffloadServer } from './offload-server.ts';
import { isBookkeeping } from './sim-s3.ts';

test('MinIO', async (t) => {
  const minio = await Minio.start(t);
  const { url } = minio;
  const objects = async (): Promise<string[]> =>
    (await listedKeys(openBucket(t, settingsFor(url)), '')).filter(
      (key) => !isBookkeeping(`/${key}`),
    );

  await t.test('is a bucket, with listings of several pages', (t) =>
    assertBucketContract(openBucket(t, settingsFor(url, { prefix: 'contract' }), { pageKeys: 2 })),
  );

  await t.test(
    'encrypts with the key that kms_key_id names, and the check explains an unknown one',
    async (t) => {
      const check = (kmsKeyId: string) =>
        runCheck(t, settingsFor(url, { serverSideEncryption: 'aws:kms', kmsKeyId }));
      assert.match(await check(kmsKey), /The bucket works\.\nexit 0$/);
      assert.match(await check('other'), /FAILED {2}write the object.*KMS.*exit 1$/s);
    },
  );

  await t.test('keeps a stream through wrong credentials, a reload and a kill', async (t) => {
    const more = { key: 'first', serverSideEncryption: 'aws:kms', kmsKeyId: kmsKey };
    const server = await OffloadServer.start(t, url, { ...more, secretKey: 'outdated' });
    await server.ask('STREAM.CREATE.S', { name: 'S', metadata });
    await server.fill('S', 2500);
    await eventually('the finding', async () =>
      (await server.page('/findings')).includes('SignatureDoesNotMatch'),
    );
    server.configure(url, more);
    process.kill(server.pid, 'SIGHUP');
    await server.untilOffloaded('S', 40e6);
    await server.stop('SIGKILL');
    await server.run();
    await server.assertReplay('S', 2500);

    const check = (keys: object) => runCheck(t, { ...settingsFor(url), ...keys });
    assert.match(
      await check({ key: 'second' }),
      /FAILED {2}open the objects .* of [\da-f]{32}\n.*old_keys.*exit 1$/s,
    );
    assert.match(
      await check({ key: 'second', oldKeys: ['first'] }),
      /ok +open the objects.*exit 0$/s,
    );

    const [first = ''] = await objects();
    await server.ask('STREAM.PURGE.S');
    await eventually('the sweep', async () => (await objects()).length === 0);
    assert.ok((await minio.send('GET', 'versions')).includes(first), 'an old version stays');
  });

  await t.test('accepts the lifecycle rule of the manual', async () => {
    const manual = readFileSync(join(projectRoot, 'docs/OFFLOAD.md'), 'utf8');
    await minio.send('PUT', 'lifecycle', /```xml\n(.*?)```/s.exec(manual)![1]!);
    assert.match(await minio.send('GET', 'lifecycle'), /<NoncurrentDays>30</);
  });
});
