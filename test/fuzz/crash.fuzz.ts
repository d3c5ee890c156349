/**
 * Kills a server under load for as long as it is told: test/crash/crash-run.ts. Run by `npm run soak -- <minutes> crash`.
 * Options: --minutes N, --seed N, --server PATH, --node PATH. Every directory lives for at most so many kills, so that
 * looking at everything stays quick.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { CrashRun } from '../crash/crash-run.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 31) },
    server: { type: 'string', default: join(builtRoot, 'bin/nats-server.cjs') },
    node: { type: 'string', default: process.execPath },
  },
});
const killsPerDirectory = 30;
const end = Date.now() + Number(values.minutes) * 60_000;
const command = /\.[cm]?js$/.test(values.server) ? [values.node, values.server] : [values.server];

/** The number of kills. */
async function oneDirectory(seed: number): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'tnatsd-crash-'));
  const run = new CrashRun({ command, directory, seed, loadMsMax: 800 });
  try {
    for (let kill = 0; kill < killsPerDirectory && Date.now() < end; kill++) await run.round();
    const counts = await run.finish();
    console.log(`crash: seed ${seed}: ${JSON.stringify(counts)}`);
    rmSync(directory, { recursive: true, force: true });
    return counts.kills;
  } catch (error) {
    console.log(`crash: seed ${seed}: ${JSON.stringify(run.counts)}, kept in ${directory}`);
    throw error;
  } finally {
    await run.stop();
  }
}

let kills = 0;
let seed = Number(values.seed);
try {
  while (Date.now() < end) kills += await oneDirectory(seed++);
  console.log(`crash: ${kills} kills, nothing lost, doubled or reordered`);
} catch (error) {
  console.log(error);
  process.exitCode = 1;
}
