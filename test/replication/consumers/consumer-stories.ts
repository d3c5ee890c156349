/** What holds for a replicated consumer whichever kind of server leads it. Each story has all three lead in turn. */
import assert from 'node:assert/strict';
import type { JsNode } from '../harness/js-cluster.ts';
import { type ConsumedStream, seconds, shown } from '../steps/consumed-stream.ts';

type Story = (s: ConsumedStream<JsNode>) => Promise<void>;

const turns = [0, 1, 2];

async function acknowledgements(s: ConsumedStream<JsNode>, config: object): Promise<void> {
  await s.create(config);
  await s.store(9);
  for (const turn of turns) {
    const before = 3 * turn;
    const [first, second, third] = await s.fetch(3);
    await s.ack(first, third);
    await s.client.request(second!.reply, '-NAK');
    assert.deepEqual((await s.fetch(1)).map(shown), [`${before + 2}x2`]);
    await s.handOver();
    assert.deepEqual(await s.position(), [before + 3, before + 1, 1, 1, 6 - before]);
    await s.ack(second);
  }
  assert.deepEqual(await s.position(), [9, 9, 0, 0, 0]);
}

async function removals(
  s: ConsumedStream<JsNode>,
  retention: string,
  ack_policy: string,
): Promise<void> {
  await s.create({ ack_policy }, { retention });
  await s.leader();
  await s.store(7);
  for (const turn of turns) {
    const got = await s.fetch(2);
    if (ack_policy !== 'none') await s.ack(...got.slice(ack_policy === 'all' ? 1 : 0));
    await s.untilStored(5 - 2 * turn);
    await s.handOver();
  }
  assert.deepEqual((await s.fetch(1)).map(shown), ['7']);
}

export const consumerStories: Record<string, Story> = {
  'the next leader knows deliveries and acknowledgements': (s) => acknowledgements(s, {}),
  'so does that of a consumer in memory': (s) => acknowledgements(s, { mem_storage: true }),
  'a work queue loses what is acknowledged': (s) => removals(s, 'workqueue', 'explicit'),
  'interest ends with an acknowledgement of all': (s) => removals(s, 'interest', 'all'),
  'interest ends with a delivery that needs no acknowledgement': (s) =>
    removals(s, 'interest', 'none'),

  async 'the next leader knows a reset'(s) {
    await s.create();
    await s.store(9);
    for (const seq of [5, 2, 7]) {
      await s.fetch(2);
      assert.equal((await s.client.api(`CONSUMER.RESET.${s.name}.C`, { seq })).reset_seq, seq);
      await s.handOver();
      assert.deepEqual(await s.position(), [seq - 1, seq - 1, 0, 0, 10 - seq]);
    }
  },

  async 'the next leader knows what was given up'(s) {
    await s.create({ max_deliver: 1 });
    await s.store(6);
    for (const turn of turns) {
      await s.client.request((await s.fetch(1))[0]!.reply, '-NAK');
      assert.deepEqual((await s.fetch(1)).map(shown), [`${2 * turn + 2}`]);
      await s.handOver();
      assert.equal((await s.info()).num_ack_pending, turn + 1);
    }
  },

  async 'the next leader keeps the delay of a nak'(s) {
    await s.create();
    await s.store(1);
    let [message] = await s.fetch(1);
    for (const turn of turns) {
      await s.client.request(message!.reply, `-NAK {"delay":${seconds}}`);
      await s.handOver();
      [message] = await s.fetch(1, 20_000);
      assert.equal(shown(message!), `1x${turn + 2}`);
    }
  },

  async 'a push consumer goes on behind what it has sent'(s) {
    const got = s.client.collect(`to.${s.name}`);
    await s.create({ deliver_subject: `to.${s.name}`, filter_subject: `${s.name}.a` });
    for (const turn of turns) {
      await s.store(3, 'b');
      await s.store(1);
      await s.cluster.until('the message', () => got.length > turn);
      await s.handOver();
    }
    assert.deepEqual(got.map(shown), ['4', '8', '12']);
  },

  async 'a consumer takes its state along to more replicas and to fewer'(s) {
    await s.create({ num_replicas: 1 });
    await s.store(6);
    for (const turn of turns) {
      await s.ack((await s.fetch(2))[1]);
      for (const num_replicas of [3, 1]) {
        await s.configure({ num_replicas });
        await s.cluster.until(`${num_replicas} replicas`, async () => {
          const group = (await s.client.tryApi(`CONSUMER.INFO.${s.name}.C`))?.cluster;
          return (
            group?.leader && !group.desired && (group.replicas?.length ?? 0) === num_replicas - 1
          );
        });
        if (num_replicas > 1) await s.handOver();
        assert.deepEqual(await s.position(), [2 * turn + 2, 0, turn + 1, 0, 4 - 2 * turn]);
      }
    }
  },
};

/** Among tnatsd alone the requests go on instead, as handover.sim.test.ts shows. */
export const mixedStories: typeof consumerStories = {
  async 'the next leader tells waiting pull requests'(s) {
    await s.create();
    for (const turn of turns) {
      const got = s.pull({ batch: 2 }, `inbox.${s.name}.${turn}`);
      await s.store(1);
      await s.cluster.until('the message', () => got.length > 0);
      await s.handOver();
      await s.cluster.until('the status', () => got.length > 1);
      assert.deepEqual(got.map(shown), [`${turn + 1}`, '409 Leadership Change']);
    }
  },
};
