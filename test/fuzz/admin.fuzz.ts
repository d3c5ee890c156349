/**
 * Administration under load (test/sim/admin/administration.ts) on real processes: `npm run soak -- <minutes> admin`. A store
 * directory lives for some lives of the server, each 10 to 60 s long and ended by `kill -9` or SIGTERM, then comes the next
 * seed. Every other one lies on a small file system of its own, which is filled up now and then; that takes root.
 * Options: --minutes N, --seed N, --server PATH, --node PATH, --log FILE (for what servers said).
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { describeStep } from '../sim/admin/act.ts';
import { Administration } from '../sim/admin/administration.ts';
import { planOf } from '../sim/admin/plan.ts';
import { mountSmall, ProcessGround } from '../sim/admin/process-ground.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 31) },
    server: { type: 'string', default: join(builtRoot, 'bin/nats-server.cjs') },
    node: { type: 'string', default: process.execPath },
    log: { type: 'string' },
  },
});

const smallMegabytes = 600;
/** The machine may have much else to do. */
const patience = 6;
const told = { steps: 20, lines: 60 };

const watch = join(import.meta.dirname, '../spin-preload.ts');
const isScript = /\.[cm]?js$/.test(values.server);
const command = isScript ? [values.node, '--import', watch, values.server] : [values.server];
const endMs = Date.now() + Number(values.minutes) * 60_000;

/** Whether all was well. */
async function play(seed: number): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), 'tnatsd-admin-'));
  const mounted = seed % 2 === 1 && mountSmall(directory, smallMegabytes);
  if (seed % 2 === 1 && !mounted) console.log('admin: SKIPPED full disks: nothing can be mounted');
  const lives = planOf(seed, {
    lives: [2, 4],
    pauseMs: 100,
    stepBytesMax: 2_000_000,
    lifeMs: [20_000, 60_000],
    moods: mounted ? ['full'] : [],
  });
  const untilMs = endMs - Date.now();
  const ground = new ProcessGround({ command, directory, mounted });
  const { problems, steps, counts, slowest } = await new Administration(ground, lives, {
    patience,
    untilMs,
  })
    .run()
    .catch((error: Error) => ({
      problems: [error.stack ?? error.message],
      steps: [],
      counts: {},
      slowest: '',
    }));
  await ground.kill();
  console.log(`admin: seed ${seed}, ${lives.length} lives: ${JSON.stringify(counts)}`);
  console.log(`admin: slowest answer: ${slowest}`);
  if (values.log !== undefined) writeFileSync(values.log, ground.log.join('\n'));
  const isWell = problems.length === 0;
  if (!isWell) {
    console.log(ground.log.slice(-told.lines).join('\n'));
    console.log(steps.slice(-told.steps).map(describeStep).join('\n'));
    console.log(`admin: seed ${seed} fails:\n  ${problems.slice(0, 30).join('\n  ')}`);
    console.log(`admin: again: npm run soak -- 1 admin --seed ${seed}`);
  }
  if (mounted) execFileSync('umount', [directory]);
  rmSync(directory, { recursive: true, force: true });
  rmSync(`${directory}.conf`, { force: true });
  return isWell;
}

let seed = Number(values.seed);
do {
  if (!(await play(seed++))) process.exitCode = 1;
} while (Date.now() < endMs && process.exitCode !== 1);
process.exit();
