import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { findReference, startTarget, type TargetKind } from '../conformance/target.ts';
import { eventually } from '../patience.ts';

/* What the environment decides where the configuration says nothing, beside nats-server where there is one. */

async function startedWith(
  t: TestContext,
  kind: TargetKind,
  env: Record<string, string>,
): Promise<{ log: string; varz: Record<string, unknown> }> {
  const flags = ['-a', '127.0.0.1', '-p', '-1', '-m', '-1'];
  const server = await startTarget(kind, { text: 'jetstream: enabled', flags, env });
  t.after(() => server.stop());
  await eventually('the start', () => server.log().includes('Server is ready'));
  const [url] = server.ports.monitoring ?? [];
  const varz = (await (await fetch(`${url}/varz`)).json()) as Record<string, unknown>;
  return { log: server.log(), varz };
}

const kinds: TargetKind[] = findReference() === undefined ? ['tnatsd'] : ['tnatsd', 'nats-server'];

for (const kind of kinds) {
  test(`${kind}: TMPDIR has the store, and GOMEMLIMIT bounds the memory of JetStream`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-environment-'));
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const env = { TMPDIR: folder, TMP: '/nowhere', TEMP: '/nowhere', GOMEMLIMIT: '512MiB' };
    const { log, varz } = await startedWith(t, kind, env);
    assert.match(log, /Max Memory: +384\.00 MB/);
    assert.ok(log.includes(`Store Directory: "${folder}/nats/jetstream"`), log);
    assert.equal(varz.gomemlimit, 512 * 2 ** 20);
  });
}

test('a GOMEMLIMIT that cannot be read is ignored, and the log says so', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-environment-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const { log } = await startedWith(t, 'tnatsd', { TMPDIR: folder, GOMEMLIMIT: '512MB' });
  assert.match(log, /\[WRN\] GOMEMLIMIT is ignored: it must be/);
});
