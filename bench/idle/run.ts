/** `npm run bench -- idle`: what streams and consumers cost while they have few messages or none. */

import { startLimit, type TargetKind } from '../../test/conformance/target.ts';
import { withCleanup } from '../../test/offload/outside-tests.ts';
import { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';
import type { Figures } from './costs.ts';
import { measureManyConsumers } from './many-consumers.ts';
import { measureSessions, withMqtt } from './sessions.ts';
import { measureThinTraffic } from './thin-traffic.ts';

type Load = (cluster: ProcessJsCluster, count: number, note: Figures) => Promise<void>;

const scale = Number(process.argv[2]);
const restScale = Number(process.argv[3]);
const only = process.argv[4] ?? '';

startLimit.ms *= Math.max(1, scale);

const many =
  (perStream: number, pulls?: object): Load =>
  (cluster, count, note) =>
    measureManyConsumers(cluster, { count, perStream, pulls, restScale }, note);
const thin: Load = (cluster, count, note) =>
  measureThinTraffic(cluster, { count, restScale }, note);
const sessions: Load = (cluster, count, note) =>
  measureSessions(cluster, { count, restScale }, note);

const rows: readonly [name: string, kind: TargetKind, size: number, load: Load, more?: object][] = [
  ['consumers', 'tnatsd', 20_000, many(1000)],
  ['pulls', 'tnatsd', 20_000, many(1000, {})],
  // As `consume()` of the official clients pulls.
  ['renewed', 'tnatsd', 20_000, many(1000, { expires: 30e9, idle_heartbeat: 15e9 })],
  ['streams', 'tnatsd', 1000, many(1)],
  ['sessions', 'tnatsd', 5000, sessions, withMqtt],
  ['thin', 'tnatsd', 500, thin],
  ['thin replicated', 'tnatsd', 500, thin, { jetstream: 'durability: replicated' }],
  ['thin', 'nats-server', 500, thin],
  ['consumers', 'nats-server', 6000, many(1000)],
];

for (const [name, kind, size, load, options] of rows) {
  if (!`${name} ${kind}`.includes(only)) continue;
  const count = Math.ceil(size * scale);
  console.log(`\n| ${name} ${kind} | ${count} |\n| --- | --- |`);
  await withCleanup(async (t) => {
    const cluster = await ProcessJsCluster.start(t, [kind, kind, kind], options);
    await load(cluster, count, (title, value) => console.log(`| ${title} | ${value} |`));
  });
}
