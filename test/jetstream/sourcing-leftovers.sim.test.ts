/** Mirrors and sources neither lose their copies nor pin the messages of their origins: alone, and with three replicas. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { leafListener, rawLeafAt } from '../security/internal-subjects/sim-hub.ts';

class World {
  readonly cluster: SimJsCluster;
  readonly replicas: number;
  client: JsClient;

  constructor(cluster: SimJsCluster) {
    this.cluster = cluster;
    this.replicas = cluster.nodes.length;
    this.client = cluster.client();
  }

  static async start(servers: number): Promise<World> {
    return new World(await (servers === 1 ? SimJsCluster.alone() : SimJsCluster.start()));
  }

  async put(verb: 'CREATE' | 'UPDATE', name: string, config: object): Promise<void> {
    const whole = { name, num_replicas: this.replicas, ...config };
    await this.client.api(`STREAM.${verb}.${name}`, whole);
    await this.cluster.sleep(3000);
  }

  async state(name: string) {
    return (await this.client.api(`STREAM.INFO.${name}`)).state;
  }

  /** Of the stream on each server. */
  messages(name: string): number[] {
    return this.cluster.running.map(
      (node) => node.jetstream!.account('A')!.streams.get(name)!.store.state().msgs,
    );
  }

  async restart(): Promise<void> {
    for (const node of this.cluster.nodes) await node.kill();
    await this.cluster.startAll();
    await this.cluster.sleep(15_000);
    this.client = this.cluster.client();
  }

  get complaints(): string[] {
    return this.cluster.nodes.flatMap(({ log }) =>
      log.filter((line) => /could not delete/.test(line)),
    );
  }
}

const readers = {
  mirror: { mirror: { name: 'O' } },
  source: { sources: [{ name: 'O' }] },
};

for (const servers of [1, 3]) {
  for (const [kind, reads] of Object.entries(readers)) {
    for (const storage of ['file', 'memory']) {
      test(`R${servers} ${storage}: a ${kind} keeps copies with a TTL until it allows TTLs`, async () => {
        const w = await World.start(servers);
        await w.put('CREATE', 'O', { allow_msg_ttl: true });
        await w.put('CREATE', 'COPY', { ...reads, storage });
        for (const ttl of ['2s', '1h'])
          await w.client.store('O', 'x', { headers: { 'Nats-TTL': ttl } });
        await w.cluster.sleep(10_000);
        if (storage === 'file' && kind === 'source') await w.restart();
        assert.deepEqual(w.messages('O'), Array(servers).fill(1));
        assert.deepEqual(w.messages('COPY'), Array(servers).fill(2));
        await w.put('UPDATE', 'COPY', { ...reads, storage, allow_msg_ttl: true });
        assert.deepEqual(w.messages('COPY'), Array(servers).fill(1));
      });
    }

    for (const retention of ['interest', 'workqueue']) {
      test(`R${servers}: the consumer of a ${kind} leaves an origin with ${retention} retention with it`, async () => {
        const w = await World.start(servers);
        await w.put('CREATE', 'O', { retention });
        const ends = [
          () => w.client.api('STREAM.DELETE.COPY'),
          () => w.put('UPDATE', 'COPY', { subjects: ['c'] }),
        ];
        for (const end of ends) {
          await w.put('CREATE', 'COPY', reads);
          assert.equal((await w.state('O')).consumer_count, 1);
          await end();
          await w.cluster.sleep(500);
          assert.equal((await w.state('O')).consumer_count, 0);
        }
        await w.cluster.sleep(900_000);
        assert.deepEqual(w.complaints, []);
      });
    }
  }

  test(`R${servers}: a consumer that the user has made for a source stays`, async () => {
    const w = await World.start(servers);
    await w.put('CREATE', 'O', { retention: 'interest' });
    const config = { durable_name: 'C', deliver_subject: 'd', ack_policy: 'flow_control' };
    await w.client.api('CONSUMER.CREATE.O.C', { stream_name: 'O', config });
    await w.put('CREATE', 'COPY', {
      sources: [{ name: 'O', consumer: { name: 'C', deliver_subject: 'd' } }],
    });
    await w.client.api('STREAM.DELETE.COPY');
    await w.cluster.sleep(5000);
    assert.equal((await w.state('O')).consumer_count, 1);
  });

  test(`R${servers}: a source whose consumer gets another name misses nothing, and leaves no old one`, async () => {
    const w = await World.start(servers);
    const from = (...filters: string[]) => ({
      sources: filters.map((filter_subject) => ({ name: 'O', filter_subject })),
    });
    await w.put('CREATE', 'O', { subjects: ['a', 'b'], retention: 'interest' });
    await w.put('CREATE', 'COPY', from('a'));
    let sent = 0;
    for (const filters of [['a', 'b'], ['a']]) {
      const changed = w.put('UPDATE', 'COPY', from(...filters));
      for (let i = 0; i < 50; i++, sent++) {
        await w.client.store('a');
        await w.cluster.sleep(10);
      }
      await changed;
      assert.equal((await w.state('O')).consumer_count, filters.length);
      assert.equal((await w.state('COPY')).messages, sent);
    }
  });
}

const afar = { mirror: { name: 'O', external: { api: 'far' } } };

test('the deletion is repeated while the origin is away, and the log says when it never came back', async () => {
  const w = new World(await SimJsCluster.alone({ own: () => leafListener }));
  await w.put('CREATE', 'COPY', afar);
  await w.client.api('STREAM.DELETE.COPY');
  await w.cluster.sleep(100_000);
  const asked = w.client.collect('far.CONSUMER.DELETE.O.*');
  const { reply } = await w.cluster.until('a request', () => asked[0], 100_000);
  rawLeafAt(w.cluster, w.cluster.node('n1')).publish(reply, { success: true });
  await w.cluster.sleep(900_000);
  assert.deepEqual([asked.length, w.complaints], [1, []]);

  await w.put('CREATE', 'COPY', afar);
  await w.client.api('STREAM.DELETE.COPY');
  await w.cluster.sleep(900_000);
  assert.match(
    w.complaints.join('\n'),
    /^[^\n]*'A > COPY'.*far.CONSUMER.DELETE.O.JS_MIRROR_\w+\): no response[^\n]*$/,
  );
});

for (const [end, isMadeAgain] of [
  ['DELETE', false],
  ['UPDATE', false],
  ['DELETE', true],
] as const) {
  test(`a cluster continues the deletion after a crash: ${end}, made again: ${isMadeAgain}`, async () => {
    const w = await World.start(3);
    const config = { sources: [afar.mirror] };
    await w.put('CREATE', 'COPY', config);
    const cleaner = await w.cluster.leaderOf('COPY');
    if (end === 'UPDATE') await w.put(end, 'COPY', { subjects: ['c'] });
    else await w.client.api('STREAM.DELETE.COPY');
    await w.cluster.sleep(1000);
    await cleaner.kill();
    await w.cluster.sleep(20_000);
    w.client = w.cluster.client();
    if (isMadeAgain) await w.put('CREATE', 'COPY', { ...config, num_replicas: 1 });
    const asked = w.client.collect('far.CONSUMER.DELETE.O.*');
    await cleaner.start();
    await w.cluster.sleep(30_000);
    assert.equal(asked.length > 0, !isMadeAgain);
  });
}

test('a mirror that is made again is not robbed of its consumer by the deletion of the old one', async () => {
  const w = await World.start(1);
  await w.put('CREATE', 'COPY', afar);
  await w.client.api('STREAM.DELETE.COPY');
  await w.put('CREATE', 'COPY', afar);
  const asked = w.client.collect('far.CONSUMER.DELETE.>');
  await w.cluster.sleep(900_000);
  assert.deepEqual(asked, []);
});

test('a mirror that moves to other servers keeps its consumer', async () => {
  const w = await World.start(3);
  await w.put('CREATE', 'O', { retention: 'interest' });
  await w.put('CREATE', 'COPY', readers.mirror);
  const asked = w.client.collect('$JS.API.CONSUMER.DELETE.>');
  await w.put('UPDATE', 'COPY', { ...readers.mirror, num_replicas: 1 });
  await w.cluster.sleep(30_000);
  assert.deepEqual([asked, (await w.state('O')).consumer_count], [[], 1]);
});

test('the consumer also goes when the leader of the mirror is down', async () => {
  const w = await World.start(3);
  await w.put('CREATE', 'O', { retention: 'interest' });
  await w.put('CREATE', 'COPY', { ...readers.mirror, num_replicas: 2 });
  await (await w.cluster.leaderOf('COPY')).kill();
  await w.cluster.sleep(20_000);
  w.client = w.cluster.client();
  await w.client.tryApi('STREAM.DELETE.COPY');
  await w.cluster.sleep(500);
  assert.equal((await w.state('O')).consumer_count, 0);
});
