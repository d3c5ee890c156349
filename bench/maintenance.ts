/** `npm run bench -- maintenance`: what applications notice of step-downs, moves, scaling, restarts and a crash. */
import type { Cleanup } from '../test/conformance/spawned-server.ts';
import type { TargetKind } from '../test/conformance/target.ts';
import { gatherLeaders, killLeader, plannedOperations } from '../test/maintenance/operations.ts';
import { addBallast, startSite } from '../test/maintenance/site.ts';
import type { Figures } from '../test/maintenance/tally.ts';
import { crashes, playCrash } from '../test/maintenance/watchers.ts';
import { portable, Workload } from '../test/maintenance/workload.ts';
import { withCleanup } from '../test/offload/outside-tests.ts';

const megabytes = Math.ceil(Number(process.argv[2]));
const isQuick = process.argv[3] === 'quick';
const only = process.argv[4] ?? '';

const printRow = (...cells: readonly (string | number)[]): void =>
  console.log(`| ${cells.join(' | ')} |`);

function printFigures(kind: TargetKind, title: string, all: ReadonlyMap<string, Figures>): void {
  for (const place of ['cluster', 'leaf', 'gateway']) {
    const here = [...all].filter(([name]) => name.endsWith(place));
    const sum = (count: (figures: Figures) => number): number =>
      here.reduce((total, [, figures]) => total + count(figures), 0);
    const [slowest, { pauseMs }] = here.toSorted(([, a], [, b]) => b.pauseMs - a.pauseMs)[0]!;
    const pause = `${(pauseMs / 1000).toFixed(2)} s (${slowest.split('-')[0]})`;
    const losers = here.flatMap(([name, { losses }]) =>
      losses > 0 ? [`${losses} (${name.split('-')[0]})`] : [],
    );
    printRow(
      kind,
      title,
      place,
      sum(({ errors }) => errors.length),
      losers.join(', ') || 0,
      sum(({ redeliveries }) => redeliveries),
      pause,
    );
  }
}

async function measure(t: Cleanup, kind: TargetKind): Promise<void> {
  const site = await startSite(t, kind);
  await addBallast(site, megabytes);
  const workload = await Workload.start(site, portable);
  for (const [title, operation] of Object.entries(plannedOperations)) {
    printFigures(kind, title, await workload.measure(operation));
    if (isQuick) return;
  }
  await workload.measure(gatherLeaders);
  printFigures(kind, '`kill -9` of a leader', await workload.measure(killLeader));
}

const heads = [
  'Server',
  'Operation',
  'Clients at',
  'Errors',
  'Losses',
  'Redeliveries',
  'Longest pause',
];
console.log(`The stream has ${megabytes} MB.\n`);
printRow(...heads);
printRow(...heads.map(() => '---'));
for (const kind of ['tnatsd', 'nats-server'] as const)
  if (kind.includes(only)) await withCleanup((t) => measure(t, kind));

/** Longer than JavaScript's watch needs to find out by itself. */
const blindMsMax = 100_000;

async function measureWatchers(t: Cleanup, kind: TargetKind, title: string): Promise<void> {
  const { blindMs } = await playCrash(t, kind, crashes[title]!, blindMsMax);
  const shown = (ms: number): string =>
    ms > blindMsMax ? `over ${blindMsMax / 1000} s` : `${(ms / 1000).toFixed(2)} s`;
  printRow(kind, title, ...[...blindMs.values()].map(shown));
}

if (!isQuick) {
  const readers = ['Go', 'Python', 'JavaScript'].flatMap((one) => [`${one} watch`, 'ordered']);
  console.log('\nThe time from `kill -9`, or from reconnecting, until the next change is seen:\n');
  printRow('Server', 'Killed', ...readers);
  printRow('---', '---', ...readers.map(() => '---'));
  for (const kind of ['tnatsd', 'nats-server'] as const) {
    for (const title of kind.includes(only) ? Object.keys(crashes) : [])
      await withCleanup((t) => measureWatchers(t, kind, title));
  }
}
