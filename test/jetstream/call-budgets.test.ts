/**
 * The calls of everyday operations on one server stay within their budgets. The loads are the rows `counted` of the wide bench, on
 * simulated time, so the counts are the same in every run. Only the product's own functions count here, and not Node's.
 * `CALLS=100 node test/jetstream/call-budgets.test.ts` prints 100 lines of each table.
 */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { test } from 'node:test';
import { renderCounts, sumOf } from '../../bench/calls/table.ts';
import { startCounting, takeCalls } from '../../src/base/test-support/count-calls.ts';
import type { JsClient } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';

const payload = Buffer.alloc(400, 'x');
const together = <T>(count: number, one: (n: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, n) => one(n)));
const expecting = (revision: number) => ({ 'Nats-Expected-Last-Subject-Sequence': revision });

/** Each load prepares its data, and returns a step that resolves with the number of its operations. */
type Load = (client: JsClient) => Promise<() => Promise<number>>;

const publishWithIds: Load = async (client) => {
  await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
  let ids = 0;
  const publish = (n: number) =>
    client.store(`s.${n % 100}.x`, payload, { headers: { 'Nats-Msg-Id': `order-${++ids}` } });
  return async () => (await together(500, publish)).length;
};

const locks: Load = async (client) => {
  await client.api('STREAM.CREATE.KV_B', {
    name: 'KV_B',
    subjects: ['$KV.B.>'],
    max_msgs_per_subject: 3,
    discard: 'new',
    allow_direct: true,
    allow_rollup_hdrs: true,
    deny_delete: true,
  });
  // As the official clients create a key that was deleted.
  const take = async (key: string): Promise<number> => {
    const { seq } = await client.ask(key, payload, { headers: expecting(0) });
    if (seq > 0) return seq;
    const marker = await client.request(`$JS.API.DIRECT.GET.KV_B.${key}`);
    const revision = Number(/Nats-Sequence: (\d+)/.exec(marker!.header)![1]);
    return client.store(key, payload, { headers: expecting(revision) });
  };
  const work = async (worker: number): Promise<void> => {
    const key = `$KV.B.lock.${worker}`;
    for (let n = 0; n < 3; n++)
      await client.store(key, '', {
        headers: { 'KV-Operation': 'DEL', ...expecting(await take(key)) },
      });
  };
  return async () => 6 * (await together(16, work)).length;
};

const jobs: Load = async (client) => {
  await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'], retention: 'workqueue' });
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  const work = async (): Promise<void> => {
    for (let n = 0; n < 15; n++) {
      const [job] = await client.fetch('S', 'C', 1, 30_000);
      assert.ok(await client.ack(job!));
    }
  };
  return async () => {
    await together(240, (n) => client.store(`s.${n % 100}.x`, payload));
    return 15 * (await together(16, work)).length;
  };
};

const consumers: Load = async (client) => {
  await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
  await together(200, (n) => client.store(`s.${n % 100}.x`, payload));
  let names = 0;
  const work = async (): Promise<void> => {
    for (let n = 0; n < 3; n++) {
      const config = { durable_name: `C${++names}`, ack_policy: 'explicit' };
      await client.api(`CONSUMER.CREATE.S.${config.durable_name}`, { stream_name: 'S', config });
      await client.api(`CONSUMER.DELETE.S.${config.durable_name}`);
    }
  };
  return async () => 3 * (await together(4, work)).length;
};

const budgets: [string, Load, number][] = [
  ['a publish with an id', publishWithIds, 141],
  ['taking or releasing a lock', locks, 356],
  ['a job', jobs, 518],
  ['creating and deleting a consumer', consumers, 1439],
];

const isProduct = (url: string): boolean =>
  url.includes('/src/') && !/\/(sim|test-support|node_modules)\//.test(url);

for (const [name, load, budget] of budgets) {
  test(`${name} takes at most a tenth more than ${budget} calls`, async (t) => {
    const cluster = await SimJsCluster.alone({ accounts: '' });
    const step = await load(await cluster.connect());
    await step();
    const session = new Session();
    session.connect();
    t.after(() => session.disconnect());
    await startCounting(session);
    await takeCalls(session);
    const operations = (await step()) + (await step());
    const calls = (await takeCalls(session))
      .filter(({ url }) => isProduct(url))
      .map((one) => ({ ...one, count: one.count / operations }));
    const table = renderCounts(
      `one: ${name}`,
      { calls, bytes: [] },
      Number(process.env.CALLS ?? 20),
    );
    if (process.env.CALLS !== undefined) console.log(table);
    assert.ok(sumOf(calls) <= 1.1 * budget, table);
    assert.ok(sumOf(calls) >= 0.8 * budget, `Lower the budget.\n${table}`);
  });
}
