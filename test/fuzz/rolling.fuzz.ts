/**
 * `npm run soak -- <minutes> rolling`: ten rolling restarts of three processes under load, however long they take. No
 * acknowledgement may wait longer than 2 s, and each replica has every message.
 * Options: --server PATH, --node PATH; others are ignored.
 */
import { parseArgs } from 'node:util';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { rollRestarts } from '../replication/steps/rolling-restart.ts';
import { lead } from '../replication/steps/stream-works.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
const kind = /\.[cm]?js$/.test(values.server ?? '.js') ? 'tnatsd' : 'nats-server';
if (values.server)
  process.env[kind === 'tnatsd' ? 'TNATSD_PROGRAM' : 'NATS_SERVER'] = values.server;
if (values.node) process.env.TNATSD_NODE = values.node;

const waitMsMax = 2000;
const cleanups: (() => unknown)[] = [];
try {
  const cluster = await ProcessJsCluster.start({ after: (one) => void cleanups.push(one) }, [
    kind,
    kind,
    kind,
  ]);
  const { acknowledged, longestWaitMs } = await rollRestarts(cluster, {
    rounds: 10,
    publishers: 10,
    restMs: 2,
    isHealthy: async (node) => (await node.healthError()) === undefined,
  });
  const held: number[] = [];
  for (const node of cluster.nodes) {
    held.push(
      (await (await lead(cluster, 'ROLLED', node)).api('STREAM.INFO.ROLLED')).state.messages,
    );
  }
  console.log(
    `  ${acknowledged} acknowledged, the slowest in ${Math.round(longestWaitMs)} ms; the replicas have ${held.join(', ')}`,
  );
  process.exitCode =
    longestWaitMs <= waitMsMax && held.every((count) => count === acknowledged) ? 0 : 1;
} finally {
  for (const cleanup of cleanups) await cleanup();
}
process.exit();
