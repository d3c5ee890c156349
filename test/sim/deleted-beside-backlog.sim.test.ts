/** When a consumer of an interest stream goes or changes, the backlog of the other consumers is not read. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Audiences } from '../../src/jetstream/consumer/audiences.ts';
import type { JsClient } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { countCalls } from './count-calls.ts';

const backlog = 1500;

const create = (client: JsClient, name: string, more: object = {}) =>
  client.api(`CONSUMER.CREATE.S.${name}`, {
    stream_name: 'S',
    config: { durable_name: name, ack_policy: 'explicit', ...more },
  });

async function publish(client: JsClient, kinds: readonly string[], count: number): Promise<void> {
  const one = (n: number) => client.store(`s.${kinds[n % kinds.length]}.${n % 100}`, 'x');
  await Promise.all(Array.from({ length: count }, (_, n) => one(n)));
}

/** The stream has the messages of `s.a` and `s.b`, and consumers with these filters that have taken none. */
async function begin(t: TestContext, filters: readonly string[], more: object = {}) {
  const isAlone = !('num_replicas' in more);
  const cluster = await (isAlone ? SimJsCluster.alone({ accounts: '' }) : SimJsCluster.start());
  const client = await cluster.connect();
  const config = { name: 'S', subjects: ['s.>'], retention: 'interest', ...more };
  await client.api('STREAM.CREATE.S', config);
  for (const [n, filter_subject] of filters.entries())
    await create(client, `archive${n}`, { filter_subject });
  await publish(client, ['a', 'b'], backlog);
  const judged = countCalls(t, cluster.platform.time, Audiences, 'anyNeeds');
  const messages = async (): Promise<number> => {
    await cluster.sleep(2000);
    return (await client.api('STREAM.INFO.S')).state.messages;
  };
  return { client, judged, messages };
}

const changes: Record<string, (client: JsClient) => Promise<unknown>> = {
  deleting: (client) => client.api('CONSUMER.DELETE.S.visitor'),
  'changing the filter of': (client) => create(client, 'visitor', { filter_subject: 's.c.*' }),
  resetting: (client) => client.api('CONSUMER.RESET.S.visitor', { seq: backlog }),
};

for (const filters of [[''], ['s.>'], ['s.a.*', 's.b.*']]) {
  for (const more of [{}, { storage: 'memory' }, { num_replicas: 3 }]) {
    test(`beside consumers of ${JSON.stringify(filters)} on a stream with ${JSON.stringify(more)}`, async (t) => {
      const { client, judged, messages } = await begin(t, filters, more);
      for (const [name, change] of Object.entries(changes)) {
        await create(client, 'visitor');
        judged.all = 0;
        await change(client);
        assert.equal(await messages(), backlog);
        assert.ok(judged.all <= 512, `${name} a consumer has read ${judged.all} messages`);
      }
    });
  }
}

for (const storage of ['file', 'memory']) {
  test(`what only the deleted consumer needs goes, also behind a backlog, ${storage}`, async (t) => {
    // The filters overlap, and a message that two of them match must not stand in for one that none matches.
    const { client, messages } = await begin(t, ['s.a.*', 's.b.*', 's.*.1'], { storage });
    await create(client, 'visitor');
    await publish(client, ['c'], 1);
    assert.equal(await messages(), backlog + 1);
    await client.api('CONSUMER.DELETE.S.visitor');
    assert.equal(await messages(), backlog);
  });
}
