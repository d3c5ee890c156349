/** `npm run bench -- idle`: what streams and consumers cost while they have few messages or none. */
import type { TargetKind } from '../../test/conformance/target.ts';
import { withCleanup } from '../../test/offload/outside-tests.ts';
import { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import type { Figures } from './costs.ts';
import { measureManyConsumers } from './many-consumers.ts';
import { measureThinTraffic } from './thin-traffic.ts';

type Load = (cluster: ProcessJsCluster, count: number, note: Figures) => Promise<void>;

const scale = Number(process.argv[2]);
const restScale = Number(process.argv[3]);
const only = process.argv[4] ?? '';

const many =
  (perStream: number, hasPulls: boolean): Load =>
  (cluster, count, note) =>
    measureManyConsumers(cluster, { count, perStream, hasPulls, restScale }, note);
const thin: Load = (cluster, count, note) =>
  measureThinTraffic(cluster, { count, restScale }, note);

const rows: readonly [name: string, kind: TargetKind, size: number, load: Load, more?: string][] = [
  ['consumers', 'tnatsd', 20_000, many(1000, false)],
  ['pulls', 'tnatsd', 20_000, many(1000, true)],
  ['streams', 'tnatsd', 1000, many(1, false)],
  ['thin', 'tnatsd', 500, thin],
  ['thin replicated', 'tnatsd', 500, thin, 'durability: replicated'],
  ['thin', 'nats-server', 500, thin],
  ['consumers', 'nats-server', 6000, many(1000, false)],
];

for (const [name, kind, size, load, jetstream = ''] of rows) {
  if (!`${name} ${kind}`.includes(only)) continue;
  const count = Math.ceil(size * scale);
  console.log(`\n| ${name} ${kind} | ${count} |\n| --- | --- |`);
  await withCleanup(async (t) => {
    const cluster = await ProcessJsCluster.start(t, [kind, kind, kind], { jetstream });
    await load(cluster, count, (title, value) => console.log(`| ${title} | ${value} |`));
  });
}
