/** Bounded for CI; `npm run soak -- <minutes> crash` goes on for longer. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { sampleCount } from '../../src/base/test-support/sample.ts';
import { firstSeed, times } from '../../src/base/test-support/seeds.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { CrashRun } from './crash-run.ts';

const rounds = sampleCount(8, 16) * times;
const timeMsMax = 40_000 * times;

async function crash(t: TestContext, times: number, configuration = ''): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'tnatsd-crash-'));
  const command = [process.execPath, join(builtRoot, 'bin/nats-server.cjs')];
  const file = join(directory, 'server.conf');
  writeFileSync(file, configuration);
  const run = new CrashRun({
    command,
    directory,
    seed: firstSeed,
    loadMsMax: 400,
    args: ['-c', file],
  });
  t.after(async () => {
    await run.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const end = Date.now() + timeMsMax;
  for (let round = 0; round < times && Date.now() < end; round++) await run.round();
  t.diagnostic(JSON.stringify(await run.finish()));
}

test('kill -9 under load loses, doubles and reorders nothing', (t) => crash(t, rounds));

test('nor does it in interval mode: what was acknowledged was written', (t) =>
  crash(t, Math.ceil(rounds / 4), 'jetstream { sync_interval: "2m" }\n'));
