/** A handover is played again and again under load, and each time a server loses power one step later. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { HoldExchange } from '../../../src/cluster/holds/hold-exchange.ts';
import { HoldTable } from '../../../src/cluster/holds/hold-table.ts';
import { Stream } from '../../../src/jetstream/local/stream.ts';
import { ConsumerReplica } from '../../../src/jetstream/replication/consumer/consumer-replica.ts';
import { Succession } from '../../../src/jetstream/replication/consumer/succession.ts';
import { StreamMachine } from '../../../src/jetstream/replication/stream/stream-machine.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer } from '../steps/peers-world.ts';
import { create, messagesOf } from '../steps/stream-works.ts';

/** A step is a call of one of these, on any server. */
const steps: [{ prototype: object }, string[]][] = [
  [HoldTable, ['begin', 'end']],
  [HoldExchange, ['flush', 'onServing', 'release']],
  [Stream, ['setLeads']],
  [StreamMachine, ['onLeader']],
  [ConsumerReplica, ['onLeader']],
  [Succession, ['bequeath', 'resume']],
];

/** Returns false if the handover has fewer steps. */
async function crashAt(step: number, consumer: string | undefined, who: string): Promise<boolean> {
  const cluster = await SimJsCluster.start({ seed });
  await create(cluster.client(), 'S');
  await addConsumer(cluster.client(), 'S', { durable_name: 'C', ack_wait: 2e9 });
  const leader = await cluster.leaderOf('S', consumer);
  const [home, successor] = cluster.others(leader);
  const victim = who === 'leader' ? leader : successor!;
  const client = await cluster.connect(home);
  const confirmed: number[] = [];
  const finished = new Set<number>();
  const repeated: number[] = [];
  const received = new Set<number>();
  const pull = () => client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', { batch: 999 }, {}, 'jobs');
  client.subscribe('jobs', (job) => {
    if (job.reply === '') return pull();
    const number = Number(`${job.payload}`);
    received.add(number);
    if (finished.has(number)) repeated.push(number);
    void client.ack(job).then((isConfirmed) => isConfirmed && finished.add(number));
  });
  pull();
  await cluster.sleep(500);

  const patches = new Patches();
  let count = 0;
  for (const [owner, names] of steps) {
    for (const name of names)
      patches.around(owner, name, (_, original) => {
        if (count++ === step) cluster.time.after(0, () => victim.powerCut());
        return original();
      });
  }
  const subject = consumer ? 'CONSUMER.LEADER.STEPDOWN.S.C' : 'STREAM.LEADER.STEPDOWN.S';
  for (let number = 0; number < 30; number++) {
    if (number === 10) void client.tryApi(subject, { placement: { preferred: successor!.name } });
    void client.ask('S.a', `${number}`).then((ack) => ack?.seq && confirmed.push(number));
    await cluster.sleep(1);
  }
  await cluster.sleep(1000);
  patches.undo();
  if (count > step) await victim.start();
  await cluster.sleep(8000);

  const stored = (await messagesOf(client, 'S')).map(({ data }) => Number(atob(data)));
  assert.ok(confirmed.length > 0);
  assert.deepEqual(
    {
      step,
      lost: confirmed.filter((number) => !stored.includes(number)),
      misplaced: stored.filter((number, at) => at > 0 && number <= stored[at - 1]!),
      undelivered: stored.filter((number) => !received.has(number)),
      repeated,
    },
    { step, lost: [], misplaced: [], undelivered: [], repeated: [] },
  );
  return count > step;
}

for (const consumer of [undefined, 'C']) {
  for (const who of ['leader', 'successor']) {
    test(`the ${who} of a ${consumer ? 'consumer' : 'stream'} loses power at each step`, async () => {
      let step = 0;
      while (await crashAt(step, consumer, who)) step++;
      assert.ok(step >= 10, `only ${step} steps`);
    });
  }
}
