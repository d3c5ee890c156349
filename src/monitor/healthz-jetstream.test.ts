import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JetStream } from '../jetstream/local/jetstream.ts';
import { jetStreamFindings } from './healthz-jetstream.ts';

test('a disk that takes no writes makes JetStream unhealthy until it does', () => {
  const committer = { error: 'ENOSPC: no space left on device' as string | undefined };
  const js = { committer, accounts: new Map(), account: () => undefined, unserved: [] };
  const options = {
    jsEnabled: false,
    jsEnabledOnly: false,
    jsServerOnly: false,
    jsMetaOnly: false,
    account: '',
    stream: '',
    consumer: '',
    details: false,
  };
  const [finding] = jetStreamFindings(js as unknown as JetStream, options);
  assert.equal(finding?.code, 503);
  assert.equal(finding.error.type, 'JETSTREAM');
  assert.match(finding.error.error ?? '', /^JetStream write error: ENOSPC/);
  committer.error = undefined;
  assert.deepEqual(jetStreamFindings(js as unknown as JetStream, options), []);
});
