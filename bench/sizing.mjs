// `npm run bench -- sizing`: checks the rule for memory in docs/PRODUCTION.md. Each load runs on servers whose `GOMEMLIMIT` is what
// the rule gives, and fails if the resident size of a server ever exceeds that. The amounts are read from the page itself.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runGenerator } from './measure.mjs';
import { freshStore, startCluster, startServer } from './servers.mjs';

const mib = 2 ** 20;
const units = { bytes: 1, KiB: 1024, MiB: mib, times: 1 };
/** Streams are placed only on servers that have reported to the meta leader. */
const settleMs = 3000;
const busy = { streams: 24, replicas: 3, warmup: 24_000 };
const inFlight = busy.streams * 500;

/** `needs` has the beginnings of rows of the manual's table, and how many of each the load has. */
const loads = [
  {
    name: 'streams',
    title: '24 busy replicated streams, messages of 128 B',
    load: 'js-spread',
    flags: { ...busy, size: 128, count: 1_440_000 },
    // The smallest limit of the rule must be enough for this.
    needs: {},
  },
  {
    name: 'streams-1k',
    title: '24 busy replicated streams, messages of 1 KiB',
    load: 'js-spread',
    flags: { ...busy, size: 1024, count: 480_000 },
    needs: { 'a replicated stream': busy.streams, 'a message that was published': inFlight * 1024 },
  },
  {
    name: 'subjects',
    title: 'a stream with 1,000,000 subjects',
    load: 'js-subjects',
    flags: { size: 128, subjects: 1_000_000, publishers: 4, count: 60_000 },
    needs: { 'a key of a bucket': 1_000_000 },
  },
  {
    name: 'connections',
    title: '5,000 connections',
    load: 'hold',
    flags: { connections: 5000, seconds: 1 },
    needs: { 'an idle connection': 5000 },
  },
  {
    name: 'subscriptions',
    title: '500,000 subscriptions',
    load: 'hold',
    flags: { connections: 10, subscriptions: 500_000, seconds: 1 },
    needs: { 'an idle connection': 10, 'a subscription': 500_000 },
  },
];

function amountIn(page, pattern) {
  const [, number, unit] = pattern.exec(page) ?? [];
  if (!(unit in units)) throw new Error(`docs/PRODUCTION.md has no amount that matches ${pattern}`);
  return number * units[unit];
}

function limitMibFor(needs) {
  const page = readFileSync(new URL('../docs/PRODUCTION.md', import.meta.url), 'utf8');
  let bytes = amountIn(page, /Start from (\d+) (MiB), and add twice the sum/);
  for (const [row, count] of Object.entries(needs))
    bytes +=
      2 * count * amountIn(page, new RegExp(`^\\| ${row}[^|]*\\| (?:\\d+ to )?(\\d+) (\\w+)`, 'm'));
  return Math.ceil(bytes / mib);
}

const peakMibOf = (pid) =>
  /^VmHWM:\s*(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1] / 1024;

async function measurePeak(context, row, limitMib) {
  const { label, command } = context.arms.find(({ id }) => id === 'tested');
  const arm = { label, command: ['env', `GOMEMLIMIT=${limitMib}MiB`, ...command] };
  const store = freshStore(context.storeParent);
  const more = (i) =>
    `server_name: n${i}\njetstream { store_dir: ${JSON.stringify(join(store.path, `n${i}`))} }\n`;
  const nodes = row.flags.replicas;
  const servers = await (nodes
    ? startCluster(arm, { nodes, more })
    : startServer(arm, { config: more(0) }));
  try {
    if (nodes) await sleep(settleMs);
    const work = nodes ? { count: Math.ceil(row.flags.count * context.scale) } : {};
    await runGenerator(context, servers, { ...row, timeoutMs: 600_000 }, work);
    return Math.max(...[servers.pid, ...(servers.peers ?? [])].map(peakMibOf));
  } finally {
    await servers.stop();
    store.remove();
  }
}

/** Prints a table, and resolves with the exit code. `only` is the name of one load. */
export async function checkSizing(context, only) {
  const chosen = loads.filter(({ name }) => only === undefined || name === only);
  if (chosen.length === 0)
    throw new RangeError(`--only takes one of: ${loads.map(({ name }) => name).join(', ')}`);
  console.log('| load | limit by the rule | highest resident size | |\n| --- | --- | --- | --- |');
  let exitCode = 0;
  for (const row of chosen) {
    const limit = limitMibFor(row.needs);
    const peak = await measurePeak(context, row, limit);
    if (peak > limit) exitCode = 1;
    console.log(
      `| ${row.title} | ${limit} MiB | ${peak.toFixed(0)} MiB | ${peak > limit ? 'TOO MUCH' : 'ok'} |`,
    );
  }
  return exitCode;
}
