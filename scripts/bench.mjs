// npm run bench -- [rows…] [options]: tnatsd beside nats-server under the same load, in turns.
// See bench/README.md for how to read what it prints.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { jetStreamArms } from '../bench/jetstream-rows.mjs';
import { measureRow, runGenerator, startFor } from '../bench/measure.mjs';
import { help, parseCommandLine } from '../bench/options.mjs';
import { summarizeProfiles } from '../bench/profile.mjs';
import { rows, selectRows } from '../bench/rows.mjs';
import { checkStoreParent, scratch } from '../bench/servers.mjs';
import { checkSizing } from '../bench/sizing.mjs';
import { compareSpread } from '../bench/spread.mjs';
import { printStoreCosts } from '../bench/store.mjs';
import { renderTable, renderThreads, summarize, verdict } from '../bench/table.mjs';
import {
  ensureGenerator,
  ensureReference,
  preloadPrefix,
  referenceVersion,
  SetupError,
} from '../bench/toolchain.mjs';
import { perfFlags } from '../bench/wide/perf.mjs';
import { compareWide } from '../bench/wide/run.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

/** How to run a server program: by Node when it is a script. */
function command(path, options, extraFlags = []) {
  if (!/\.[cm]?js$/.test(path)) return [resolve(path)];
  return [options.node, ...options['node-flag'], ...extraFlags, resolve(path)];
}

function testedArms(options, extraFlags) {
  const given = options.server.length > 0 ? options.server : [join(root, 'bin', 'nats-server.cjs')];
  const prefix = preloadPrefix(root, options);
  const arms = given.map((text, i) => {
    const named = /^(\w[\w.-]*)=(.+)$/.exec(text);
    const label = named?.[1] ?? (i === 0 ? 'tnatsd' : `server ${i + 1}`);
    const id = i === 0 ? 'tested' : `tested${i + 1}`;
    const program = command(named?.[2] ?? text, options, extraFlags);
    return {
      id,
      label,
      command: [...prefix, ...program],
      isReplicated: options.replicated && i === 0,
    };
  });
  const workers = options['io-workers'];
  if (workers === undefined) return arms;
  const withWorkers = [...arms[0].command, '--io_workers', workers];
  return [
    ...arms,
    { id: `tested${arms.length + 1}`, label: `io_workers ${workers}`, command: withWorkers },
  ];
}

async function prepare(options) {
  // Before anything slow: a machine without Go learns it at once.
  const reference = options.reference ?? ensureReference(root);
  const generator = ensureGenerator(root);
  if (options.server.length === 0) await ensureBuilt();
  const arms = [
    { id: 'reference', label: 'nats-server', command: [reference] },
    ...testedArms(options),
  ];
  if (!options['no-noise'] && !options.quick)
    arms.push({ id: 'noise', label: 'nats-server again', command: [reference] });
  const certs = join(scratch(), 'certs');
  mkdirSync(certs);
  spawnSync(generator, ['cert', certs], { stdio: 'inherit' });
  return {
    arms,
    bare: {
      id: 'bare',
      label: 'bare node',
      bare: true,
      command: [options.node, join(root, 'bench', 'bare-listener.cjs')],
    },
    generator,
    certs,
    pairs: options.pairs,
    seconds: options.seconds,
    warmup: options.warmup,
    quick: options.quick,
    calm: options.calm && !options.quick,
    fresh: !options.keep,
    storeParent: checkStoreParent(options.store ?? join(root, '.cache')),
    problems: [],
    skipped: [],
    progress: (text) => {
      if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
    },
  };
}

function output(program, args) {
  return spawnSync(program, args, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? '';
}

/** What a reader needs to know to repeat the run. */
function describeRun(options) {
  const commit = output('git', ['rev-parse', '--short', 'HEAD']) || 'unknown';
  const changed = output('git', ['status', '--porcelain', '--untracked-files=no'])
    ? ' + changes'
    : '';
  return {
    date: new Date().toISOString(),
    commit: commit + changed,
    node: output(options.node, ['--version']),
    reference: `nats-server ${referenceVersion}`,
    machine: `${os.cpus().length} × ${os.cpus()[0]?.model ?? 'CPU'}, ${os.platform()} ${os.release()}`,
    load: os
      .loadavg()
      .map((n) => n.toFixed(1))
      .join(' '),
    ...(options.syncDelayMs && {
      syncs: `${options.syncDelayMs} ms slower for the tested servers`,
    }),
    pairs: options.pairs,
    seconds: options.seconds,
    servers: options.keep ? 'one per row' : 'a new one per measurement',
  };
}

function printRun(run) {
  for (const [key, value] of Object.entries(run)) console.log(`${key}: ${value}`);
}

function save(options, run, rows, problems) {
  const name = `${run.date.replace(/[:.]/g, '-')}.json`;
  const file = resolve(options.json ?? join(root, 'bench', 'results', name));
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ run, rows, problems }, null, 1)}\n`);
  return file;
}

/** Once per row and server: what failed in one round mostly fails in all of them. */
function printProblems(problems) {
  const seen = new Map();
  for (const problem of problems) {
    const where = problem.split(': ', 1)[0];
    if (!seen.has(where)) console.log(`PROBLEM ${problem}`);
    seen.set(where, (seen.get(where) ?? 0) + 1);
  }
  for (const [where, count] of seen)
    if (count > 1) console.log(`${where}: ${count} failures in all`);
}

/** Rows that compare the same arms stand in one table. */
function tables(measured, arms) {
  const byArms = new Map();
  for (const one of measured) {
    const own = one.row.jetstream ? one.arms : arms;
    const key = own.map(({ label }) => label).join(' ');
    const table = byArms.get(key) ?? { arms: own, measured: [] };
    table.measured.push(one);
    byArms.set(key, table);
  }
  return byArms.values();
}

async function compare(options, chosen) {
  const context = await prepare(options);
  const run = describeRun(options);
  printRun(run);
  const begin = performance.now();
  const measured = [];
  for (const row of chosen) {
    const one = await measureRow(context, row);
    const summary = summarize(one);
    measured.push({ ...one, summary });
    context.progress('');
    // The table comes last, and may never come.
    const times = summary.arms.tested?.ratio.median.toFixed(2);
    console.error(`bench: ${row.name} done, ${times} × ${one.arms[0].label}`);
  }
  for (const table of tables(measured, context.arms))
    console.log(`\n${renderTable(table.measured, table.arms, !options.quick)}\n`);
  const threads = renderThreads(measured, options['io-workers'] !== undefined);
  if (threads !== undefined) console.log(`${threads}\n`);
  for (const text of context.skipped) console.log(`SKIPPED ${text}`);
  printProblems(context.problems);
  const minutes = ((performance.now() - begin) / 60_000).toFixed(1);
  const saved = measured.map(({ summary, samples }) => ({ ...summary, samples }));
  console.log(`${minutes} minutes; numbers in ${save(options, run, saved, context.problems)}`);
  if (context.problems.length > 0) return 1;
  const missed = measured.some(({ row, summary }) => verdict(row, summary) === false);
  return options.assert && !options.quick && missed ? 2 : 0;
}

/** Runs only the tested server, under V8's profiler. */
async function profile(options, chosen) {
  const context = await prepare({ ...options, 'no-noise': true });
  for (const row of chosen) {
    const work = row.guess ? { count: row.guess * 10, warmup: row.guess } : row.work;
    if (work?.count === undefined) {
      console.log(`\n${row.name}: not profiled, as it measures no rate`);
      continue;
    }
    const folder = mkdtempSync(join(scratch(), 'profile-'));
    const [plain] = testedArms(options, ['--cpu-prof', `--cpu-prof-dir=${folder}`]);
    const arms = row.jetstream ? jetStreamArms(row, [context.arms[0], plain]) : [plain];
    const arm = arms.find(({ id }) => id === 'tested');
    const server = await startFor(context, row, arm);
    const result = await runGenerator(context, server, row, work);
    await server.stop();
    console.log(
      `\n${row.name}: ${row.title}, ${Math.round(result.rate)} msgs/s under the profiler`,
    );
    console.log(summarizeProfiles(folder));
  }
  return 0;
}

/** Runs the rows of bench/large/, and resolves with the exit code. */
async function large(options) {
  if (process.platform !== 'linux') throw new SetupError('the large rows need Linux');
  const reference = options.reference ?? ensureReference(root);
  // The rows use the official JavaScript client, which may not be installed before this.
  ensureInstalled();
  if (options.server.length === 0) await ensureBuilt();
  const { compareLarge } = await import('../bench/large/run.mjs');
  return compareLarge({
    tested: testedArms(options)[0],
    reference: { id: 'reference', label: 'nats-server', command: [reference] },
    scale: options.scale,
    only: options.only,
    quick: options.quick,
    storeParent: checkStoreParent(options.store ?? join(root, '.cache')),
  });
}

/** Runs a bench that uses the servers of the tests, and resolves with its exit code. */
async function runWithTestServers(node, file, args, env = process.env) {
  ensureInstalled();
  await ensureBuilt();
  return spawnSync(node, [join(root, file), ...args], { stdio: 'inherit', env }).status ?? 1;
}

function offload(options) {
  const { quick, scale, node } = options;
  const [{ command }] = testedArms(options);
  return runWithTestServers(node, 'bench/offload.ts', [`${quick ? 0.03 : scale}`, ...command]);
}

function maintenance({ quick, scale, node, reference, only = '' }) {
  const env = { ...process.env, NATS_SERVER: reference ?? ensureReference(root) };
  return runWithTestServers(
    node,
    'bench/maintenance.ts',
    [`${scale}`, quick ? 'quick' : 'all', only],
    env,
  );
}

function idle({ quick, scale, node, reference, server, rest, only = quick ? 'tnatsd' : '' }) {
  const env = { ...process.env, NATS_SERVER: reference ?? ensureReference(root) };
  if (server.length > 0)
    env[/\.[cm]?js$/.test(server[0]) ? 'TNATSD_PROGRAM' : 'SPAWN_PROGRAM'] = resolve(server[0]);
  return runWithTestServers(
    node,
    'bench/idle/run.ts',
    [`${quick ? 0.01 : scale}`, `${rest}`, only],
    env,
  );
}

async function sizing(options) {
  if (process.platform !== 'linux')
    throw new SetupError('the check of the sizing rule needs Linux');
  return checkSizing({ ...(await prepare(options)), scale: options.scale }, options.only);
}

async function spread(options) {
  if (process.platform !== 'linux') throw new SetupError('the spread rows need Linux');
  const context = await prepare({ ...options, 'no-noise': true });
  await compareSpread({ ...context, scale: options.scale });
  return 0;
}

async function wide(options) {
  if (process.platform !== 'linux') throw new SetupError('the wide rows need Linux');
  const { profile, scale } = options;
  const flags = [...options['node-flag'], ...(profile ? perfFlags : [])];
  const context = await prepare({ ...options, 'no-noise': true, 'node-flag': flags });
  const run = { ...describeRun(options), servers: 'one for each setup' };
  printRun(run);
  const rows = await compareWide({ ...context, profile, scale }, options.only);
  printProblems(context.problems);
  console.log(`numbers in ${save(options, run, rows, context.problems)}`);
  return context.problems.length > 0 ? 1 : 0;
}

async function calls(options) {
  if (process.platform !== 'linux') throw new SetupError('counting calls needs Linux');
  const { scale, lines, only = '^one: counted' } = options;
  const { printCalls } = await import('../bench/calls/run.ts');
  await printCalls({ ...(await prepare({ ...options, 'no-noise': true })), scale, lines }, only);
  return 0;
}

async function timeline(options) {
  ensureInstalled();
  if (options.server.length === 0) await ensureBuilt();
  const { printTimeline } = await import('../bench/timeline/run.mjs');
  const storeParent = checkStoreParent(options.store ?? join(root, '.cache'));
  const [arm] = testedArms({ ...options, isTraced: true });
  await printTimeline({ storeParent }, arm, options.quick ? 50 : Math.ceil(3000 * options.scale));
  return 0;
}

async function main() {
  const options = parseCommandLine(process.argv.slice(2));
  if (options.help) return console.log(help);
  if (options.list) {
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    console.log(`tnatsd ${version} bench`);
    for (const row of rows)
      console.log(`${row.group.padEnd(8)} ${row.name.padEnd(10)} ${row.title}`);
    return;
  }
  if (options.names.join() === 'store') return printStoreCosts(options);
  const ownRun = new Map(
    Object.entries({ calls, idle, large, maintenance, offload, sizing, spread, timeline, wide }),
  ).get(options.names.join());
  if (ownRun !== undefined) {
    process.exitCode = await ownRun(options);
    return;
  }
  const chosen = selectRows(options.names, options.quick);
  process.exitCode = await (options.profile ? profile(options, chosen) : compare(options, chosen));
  const isWholeSmokeRun = options.quick && options.names.length === 0 && !options.profile;
  if (isWholeSmokeRun && process.platform === 'linux' && (await large(options)) !== 0)
    process.exitCode = 1;
}

main().catch((error) => {
  const plain = error instanceof SetupError || error instanceof RangeError;
  console.error(plain ? `bench: ${error.message}` : error);
  process.exitCode = 1;
});
