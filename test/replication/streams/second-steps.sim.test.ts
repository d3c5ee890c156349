/**
 * Changes that have a second step, in a cluster. The power fails on all servers at each write to a journal, and afterwards
 * either both steps have happened or neither has.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations } from '../../../src/base/test-support/sample.ts';
import type { Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { ConsumedStream, seconds } from '../steps/consumed-stream.ts';

type Scene = ConsumedStream<SimJsNode>;

/** It begins with three messages on `a`, which are pending for the consumer C, and one on `b` before them for the consumer D. */
interface Change {
  readonly stream: object;
  /** Sends the request, or returns shortly before the timer. */
  begin(s: Scene): Promise<void> | void;
  /** What `look` may find afterwards. The last one is the result without a fault. */
  readonly results: readonly string[];
}

const untouched = 'a:3 b:1, C reads a with 3 pending';
const interest = { retention: 'interest' };
const send = (s: Scene, subject: string, body: object | '' = '') =>
  s.client.publish(`$JS.API.${subject}`, body, {}, 'ignored');

const changes: Record<string, Change> = {
  'a consumer of an interest stream is deleted': {
    stream: interest,
    begin: (s) => send(s, `CONSUMER.DELETE.${s.name}.C`),
    results: [untouched, 'b:1, C is gone'],
  },
  'a consumer of an interest stream gets another filter': {
    stream: interest,
    async begin(s) {
      // Messages that the new filter does not match would stay pending until they are due.
      await s.client.api(`CONSUMER.RESET.${s.name}.C`);
      const config = { ...(await s.info()).config, filter_subject: `${s.name}.c` };
      send(s, `CONSUMER.CREATE.${s.name}.C`, { stream_name: s.name, config });
    },
    results: ['a:3 b:1, C reads a with 0 pending', 'b:1, C reads c with 0 pending'],
  },
  'a subject is purged': {
    stream: {},
    begin: (s) => send(s, `STREAM.PURGE.${s.name}`, { filter: `${s.name}.a` }),
    results: [untouched, 'b:1, C reads a with 0 pending'],
  },
  'a TTL leaves a marker': {
    stream: {
      allow_msg_ttl: true,
      max_msgs_per_subject: 1,
      subject_delete_marker_ttl: 3600 * seconds,
    },
    async begin(s) {
      await s.client.store(`${s.name}.c`, 'x', { headers: { 'Nats-TTL': '1s' } });
      await s.cluster.sleep(950);
    },
    results: ['a:1 b:1 c:1, C reads a with 1 pending'],
  },
  'a schedule fires': {
    stream: { allow_msg_schedules: true },
    async begin(s) {
      const at = new Date(Date.parse((await s.info()).ts) + 1000).toISOString();
      const headers = { 'Nats-Schedule': `@at ${at}`, 'Nats-Schedule-Target': `${s.name}.b` };
      await s.client.store(`${s.name}.c`, 'x', { headers });
      await s.cluster.sleep(950);
    },
    results: ['a:3 b:2, C reads a with 3 pending'],
  },
};

async function look({ client, cluster, name }: Scene): Promise<string> {
  const { config, num_ack_pending }: Json = await cluster.until('an info', async () => {
    const info = await client.tryApi(`CONSUMER.INFO.${name}.C`);
    return (info?.cluster?.leader || info?.error?.err_code === 10_014) && info;
  });
  const { state } = await client.api(`STREAM.INFO.${name}`, { subjects_filter: '>' });
  const counts = Object.entries<number>(state.subjects).map(
    ([subject, count]) => `${subject.at(-1)}:${count}`,
  );
  const consumer = config
    ? `reads ${config.filter_subject.at(-1)} with ${num_ack_pending} pending`
    : 'is gone';
  return `${counts.sort().join(' ')}, C ${consumer}`;
}

/** Returns false if the journals get fewer writes. */
async function cutPowerAt(cluster: SimJsCluster, step: number): Promise<boolean> {
  let count = 0;
  const reached = new Promise<void>((resolve) => {
    cluster.time.after(300, resolve);
    for (const { disk } of cluster.nodes)
      disk.check = (operation, path) => {
        if (operation === 'write' && path.endsWith('.journal') && count++ === step) resolve();
      };
  });
  await cluster.time.drive(reached);
  for (const node of cluster.nodes) node.powerCut();
  return count > step;
}

const axes = { what: Object.keys(changes), replicas: [1, 3] };

for (const { what, replicas } of sampleCombinations(axes, 10)) {
  test(`${what} with ${replicas} replicas, and the power fails at each step`, async () => {
    const change = changes[what]!;
    const cluster = new SimJsCluster();
    // A small disk has a small journal, which is read at each of the many starts.
    const machine = { ...cluster.platform.machine, availableBytes: () => 4 << 20 };
    Object.assign(cluster.platform, { machine });
    await cluster.form();
    for (let step = 0, isReached = true; isReached; step++) {
      await cluster.ready();
      const s = new ConsumedStream(cluster, `S${step}`);
      await s.create(
        { filter_subject: `${s.name}.a` },
        { ...change.stream, num_replicas: replicas },
      );
      await s.configure({ filter_subject: `${s.name}.b` }, 'D');
      await s.store(1, 'b');
      await s.store(3);
      await s.fetch(3, 200);
      await cluster.sleep(500);
      await change.begin(s);
      isReached = await cutPowerAt(cluster, step);
      await cluster.form();
      await s.leader('');
      await s.leader('D');
      await cluster.sleep(5000);
      s.use();
      const found = await look(s);
      assert.ok(change.results.slice(isReached ? 0 : -1).includes(found), `step ${step}: ${found}`);
      await s.client.api(`STREAM.DELETE.${s.name}`);
    }
  });
}
