// npm run bench -- large: what large requests and large data cost tnatsd and nats-server, and how
// long other clients wait meanwhile.

import { SetupError } from '../toolchain.mjs';
import { backup } from './rows/backup.mjs';
import { bucket } from './rows/bucket.mjs';
import { compressed, filters } from './rows/consumers.mjs';
import { jobs } from './rows/jobs.mjs';
import { leaf } from './rows/leaf.mjs';
import { gateway, route } from './rows/links.mjs';
import { reload } from './rows/reload.mjs';
import { deletes, front, interest, rollups, trim } from './rows/removals.mjs';
import { ids, object } from './rows/restarts.mjs';
import { sources } from './rows/sources.mjs';
import { devices, files, orders } from './rows/subjects.mjs';
import { renderHead, renderSteps } from './table.mjs';
import { Trial } from './trial.mjs';

/** Each is { name, run(trial) }. */
const rows = [
  filters,
  rollups,
  reload,
  compressed,
  bucket,
  trim,
  front,
  sources,
  interest,
  leaf,
  route,
  gateway,
  ids,
  object,
  deletes,
  ...orders,
  ...devices,
  files,
  jobs,
  backup,
];
/** How long one request, start or awaited result may take. */
const patienceMsOf = (scale, quick) => (quick ? 30_000 : 120_000 * Math.max(1, scale));
/** A whole row may take so many times as long. */
const rowPatience = 5;

function selectRows(only = '') {
  const exact = rows.filter(({ name }) => name === only);
  const chosen = exact.length > 0 ? exact : rows.filter(({ name }) => name.includes(only));
  if (chosen.length > 0) return chosen;
  const known = rows.map(({ name }) => name).join(' ');
  throw new SetupError(`no large row has "${only}" in its name; there are: ${known}`);
}

function within(ms, work) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`the row did not end in ${ms / 1000} s`)), ms);
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

/** Resolves with the steps that were right, and adds to `errors` and `stalls`. */
async function runRow(row, arm, settings, { errors, stalls }) {
  const trial = new Trial(arm, settings);
  const where = `${row.name}, ${arm.label}`;
  try {
    await within(rowPatience * settings.patienceMs, row.run(trial));
  } catch (error) {
    errors.push(`${where}, ${trial.place}: ${error.message}\n${trial.server?.log() ?? ''}`);
  }
  await trial.close();
  for (const stall of trial.stalls) stalls.push(`${where}, ${stall}`);
  return trial.steps;
}

/** Prints the table, and resolves with the exit code. A quick run does not fail for a stall. */
export async function compareLarge({ tested, reference, scale, only, quick, storeParent }) {
  const chosen = selectRows(only);
  const settings = { scale, quick, storeParent, patienceMs: patienceMsOf(scale, quick) };
  const found = { errors: [], stalls: [] };
  const beginMs = performance.now();
  console.log(`\nThe large rows at scale ${scale}. ${renderHead(tested, reference)}`);
  for (const row of chosen) {
    const theirs = runRow(row, reference, settings, found);
    // A quick run compares nothing, so its two servers may disturb each other.
    if (!quick) await theirs;
    const ours = await runRow(row, tested, settings, found);
    for (const line of renderSteps(row, ours, await theirs)) console.log(line);
  }
  console.log();
  for (const stall of found.stalls) console.log(`STALL ${stall}`);
  for (const error of found.errors) console.log(`PROBLEM ${error}`);
  console.log(`The large rows took ${Math.round((performance.now() - beginMs) / 1000)} s.`);
  return found.errors.length > 0 || (!quick && found.stalls.length > 0) ? 1 : 0;
}
