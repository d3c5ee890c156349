// `npm run bench -- wide`: many short rows of ordinary operations, beside nats-server. The rows are in bench/load/wide_*.go.
import { execFileSync } from 'node:child_process';
import { mosquittoArms } from '../many-devices.mjs';
import { runGenerator } from '../measure.mjs';
import { roundOrder } from '../statistics.mjs';
import { SetupError } from '../toolchain.mjs';
import { removePerfMap, withPerf } from './perf.mjs';
import { setups, startFloor, startSetup } from './setups.mjs';
import { renderHead, renderRow, renderSummary, summarize } from './table.mjs';

/** One for each row of the generator and each of its setups, in the order of the setups. */
export function chooseRows({ generator }, only) {
  const known = JSON.parse(execFileSync(generator, ['wide-rows'], { encoding: 'utf8' }));
  const usable = Object.keys(setups).filter(
    (one) => one !== 'mosquitto' || mosquittoArms().length > 0,
  );
  const pattern = new RegExp(only ?? '');
  const rows = usable
    .flatMap((setup) =>
      known
        .filter(({ on }) => on.split(' ').includes(setup))
        .map((row) => ({ ...row, setup, title: `${setup}: ${row.name}` })),
    )
    .filter(({ title }) => pattern.test(title));
  if (rows.length === 0) throw new SetupError(`no wide row matches "${only}"`);
  return rows;
}

export function runLoad(context, servers, row, more = {}) {
  const [first, ...others] = servers.all;
  const peers = others.map(({ pid }) => pid);
  const server = { ...first, peers, far: others.length > 0 ? [others.at(-1).url] : undefined };
  const { seconds, scale } = context;
  const flags = {
    replicas: 1,
    ...servers.flags,
    row: row.name,
    monitor: `http://${first.http}`,
    seconds,
    scale,
  };
  return runGenerator(context, server, { load: 'wide', flags, tls: servers.isTls }, more);
}

/** The servers of one setup stay for all its rows, as those of a user do. A cold row, and one after a failure, gets new ones. */
class RunningSetups {
  running = new Map();

  constructor(context) {
    this.context = context;
  }

  async measure(row, arm) {
    if (this.setup !== row.setup || row.traits === 'cold') await this.stop();
    this.setup = row.setup;
    if (!this.running.has(arm))
      this.running.set(arm, await startSetup(this.context, row.setup, arm));
    const servers = this.running.get(arm);
    const load = () => runLoad(this.context, servers, row);
    return this.context.profile && arm.id === 'tested' ? withPerf(servers.pids, load) : load();
  }

  /** As many publishers as the row has clients wait for servers that do nothing but sync. */
  async measureFloor(publishers) {
    const { context, running } = this;
    const { replicas } = running.get(context.arms.find(({ id }) => id === 'tested')).flags;
    if (!running.has('floor')) running.set('floor', await startFloor(context, replicas));
    return runLoad(context, running.get('floor'), { name: 'floor' }, { publishers });
  }

  async stop() {
    for (const servers of this.running.values()) {
      await servers.stop();
      servers.pids.forEach(removePerfMap);
    }
    this.running.clear();
  }
}

async function measureRow(context, running, row) {
  const samples = { reference: [], tested: [], floor: [] };
  const arms = context.arms.filter(({ id }) => id in samples);
  for (let round = 0; round < context.pairs; round++) {
    for (const arm of roundOrder(arms, round)) {
      try {
        samples[arm.id].push(await running.measure(row, arm));
      } catch (error) {
        context.problems.push(`${row.title}, ${arm.label}: ${error.message}`);
        await running.stop();
        return undefined;
      }
    }
    if (row.traits === 'synced')
      samples.floor.push(await running.measureFloor(samples.tested[0].clients));
  }
  return summarize(row, samples);
}

/** Prints each row when it is measured, and resolves with those that did not fail. */
export async function compareWide(context, only) {
  const running = new RunningSetups(context);
  const measured = [];
  console.log(renderHead());
  for (const row of chooseRows(context, only)) {
    const summary = await measureRow(context, running, row);
    if (summary === undefined) continue;
    measured.push(summary);
    console.log(renderRow(summary));
  }
  await running.stop();
  console.log(context.quick ? 'A smoke run compares nothing.' : renderSummary(measured));
  return measured;
}
