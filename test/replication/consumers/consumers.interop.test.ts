/** Groups of consumers with members of both servers. */
import { test } from 'node:test';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { ConsumedStream } from '../steps/consumed-stream.ts';
import { consumerStories, mixedStories } from './consumer-stories.ts';

test('consumers in a cluster with nats-server', { concurrency: 4 }, async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'nats-server', 'nats-server']);
  await Promise.all(
    Object.entries({ ...consumerStories, ...mixedStories }).map(([name, story], i) =>
      t.test(name, () => story(new ConsumedStream(cluster, `S${i}`))),
    ),
  );
});
