// `npm run bench -- spread`: the same load on three servers and on twelve, of which four count as one machine.
// A small machine cannot show the rate of such a cluster, so this compares processor time for each message.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runGenerator } from './measure.mjs';
import { freshStore, startCluster } from './servers.mjs';
import { quantile, roundOrder } from './statistics.mjs';

const machines = 3;
const row = { load: 'js-spread', flags: { streams: 24, replicas: 3 }, timeoutMs: 600_000 };
const work = { warmup: 960_000, count: 1_920_000 };
/** Streams are placed only on servers that have reported to the meta leader. */
const settleMs = 3000;

const sum = (values) => values.reduce((a, b) => a + b, 0);

async function measure(context, { arm, nodes }, round) {
  const store = freshStore(context.storeParent);
  const more = (i) => `server_name: n${i}
server_tags: ["machine:${i % machines}"]
jetstream { store_dir: ${JSON.stringify(join(store.path, `n${i}`))}, unique_tag: "machine:" }\n`;
  const cluster = await startCluster(arm, { nodes, more });
  try {
    await sleep(settleMs);
    const [warmup, count] = [work.warmup, work.count].map((n) => Math.ceil(n * context.scale));
    const { servers } = await runGenerator(context, cluster, row, { warmup, count, seed: round });
    return figuresOf(servers);
  } finally {
    await cluster.stop();
    store.remove();
  }
}

function figuresOf(servers) {
  const ofBusiestMachine = (key) =>
    Math.max(
      ...Array.from({ length: machines }, (_, machine) =>
        sum(servers.filter((_, i) => i % machines === machine).map((server) => server[key])),
      ),
    );
  const mainThreads = servers.map((server) => server.main_thread_ns / 1000);
  return {
    busiest: Math.max(...mainThreads),
    average: sum(mainThreads) / servers.length,
    machine: ofBusiestMachine('all_threads_ns') / 1000,
    memory: ofBusiestMachine('rss') / 2 ** 20,
  };
}

function lineOf({ arm, nodes, samples }) {
  const median = (key) =>
    quantile(
      samples.map((sample) => sample[key]),
      0.5,
    );
  const time = (key) => `${median(key).toFixed(1)} µs`;
  // nats-server has no main thread.
  const threads = arm.id === 'reference' ? ['', ''] : [time('busiest'), time('average')];
  const cells = [...threads, time('machine'), `${median('memory').toFixed(0)} MiB`];
  return `| ${nodes} × ${arm.label} | ${cells.join(' | ')} |`;
}

/** Prints the medians of `context.pairs` rounds. Rejects if a message is lost. */
export async function compareSpread(context) {
  const clusters = context.arms.flatMap((arm) =>
    (arm.id === 'reference' ? [3] : [3, 12]).map((nodes) => ({ arm, nodes, samples: [] })),
  );
  for (let round = 0; round < context.pairs; round++) {
    for (const cluster of roundOrder(clusters, round)) {
      const sample = await measure(context, cluster, round);
      cluster.samples.push(sample);
      console.error(`bench: round ${round + 1} ${lineOf({ ...cluster, samples: [sample] })}`);
    }
  }
  console.log(`
| servers | busiest main thread | average main thread | busiest machine, all threads | memory of a machine |
| --- | --- | --- | --- | --- |
${clusters.map(lineOf).join('\n')}`);
}
