/** The advice about load and drains, followed on a simulated cluster while publishers go on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { balanceRules } from '../../src/jetstream/meta/balance/balance-rules.ts';
import {
  busyCluster,
  grow,
  plainStreams,
  setOption,
  steadyLoad,
} from '../replication/moves/balance-world.ts';
import { Operator } from './operator.ts';

/** Sends the request that the nats CLI sends for a command of a finding. */
async function run({ client, system }: Operator, command: string): Promise<void> {
  const move = /^nats request '\$JS\.API\.(\S+)' '(.*)' +# in the system account$/.exec(command);
  const stepDown = /^nats (\w+) cluster step-down --preferred=(\w+) -- (.*?) +#/.exec(command);
  const removal = /^nats server cluster peer-remove (\w+) +# in the system account$/.exec(command);
  if (move) await system.api(move[1]!, move[2]!);
  else if (removal) await system.api('SERVER.REMOVE', { peer: removal[1] });
  else {
    const [, kind, preferred, names] = stepDown ?? assert.fail(command);
    const subject = `${kind!.toUpperCase()}.LEADER.STEPDOWN.${names!.replace(' ', '.')}`;
    await client.api(subject, { placement: { preferred } });
  }
}

const isFound = async (operator: Operator, kind: string): Promise<boolean> =>
  (await operator.findings()).some((one) => one.kind === kind);

/** Their consumers have no client, which is not what these tests are about. */
const patient = { own: () => 'stalled_after: 1h' };

test('the commands of the plan even out the load', async () => {
  const { cluster, names } = await busyCluster(plainStreams(4), patient);
  const operator = new Operator(cluster);
  const endLoad = steadyLoad(cluster, names);
  await grow(cluster, 6);
  for (let plan = 0; plan < 2; plan++) {
    const advice = /^Run the commands of the plan and look again/;
    for (const command of (await operator.reads('load_uneven', advice)).commands!) {
      await run(operator, command);
      await cluster.sleep(5000);
    }
    await cluster.sleep(40_000);
  }
  await operator.seesNoFinding();
  await endLoad();
});

test('a stream that saturates a thread is split with a subject mapping', async (t) => {
  const { loadMin } = balanceRules.saturated;
  t.after(() => Object.assign(balanceRules.saturated, { loadMin }));
  balanceRules.saturated.loadMin = 0.5;
  const operator = new Operator((await busyCluster([], patient, 0.95)).cluster);
  const { cluster, client } = operator;
  await operator.addStream('S', { subjects: ['orders.*'] });
  let count = 0;
  const publishUntil = (isSaturated: boolean) =>
    cluster.until(
      `saturated: ${isSaturated}`,
      async () => {
        for (let key = 0; key < 4; key++) await client.store(`orders.${key}`, `${++count}`);
        return (await isFound(operator, 'stream_saturates')) === isSaturated;
      },
      240_000,
      2000,
    );
  await publishUntil(true);
  await operator.reads('stream_saturates', /split it .* "One stream is too much" in BALANCE\.md/);
  for (const part of [0, 1])
    await operator.addStream(`S${part}`, { subjects: [`orders.${part}.*`] });
  const mapping = 'mappings { "orders.*": "orders.{{partition(2,1)}}.{{wildcard(1)}}" }';
  await operator.reload('A { ', `A { ${mapping}, `);
  await publishUntil(false);
  for (let i = 0; i < 20; i++) await publishUntil(false).then(() => cluster.sleep(2000));
  assert.equal(await isFound(operator, 'stream_saturates'), false);
  const parts = [await operator.stored(), await operator.stored('S0'), await operator.stored('S1')];
  assert.ok(parts.every((part) => part.length > 0));
  assert.deepEqual([parts.flat().length, new Set(parts.flat()).size], [count, count]);
});

test('the server to which a move failed is started', async () => {
  const operator = await Operator.ofCluster();
  const { cluster } = operator;
  await operator.fill();
  await grow(cluster, 4);
  await cluster.sleep(5000);
  await operator.node('n4').kill();
  await operator.system.api('ACCOUNT.STREAM.MOVE.A.S', { server: 'n2', tnatsd_to: 'n4' });
  const { server } = await operator.reads('move_failed', /^Check .* the new server/);
  await operator.node(server).start();
  await operator.seesNoFinding(600_000);
  await operator.seesWholeStream();
});

test('a drain gets a server to move to, and the drained server is removed and stopped', async () => {
  const { cluster, names } = await busyCluster(plainStreams(2), patient, 0);
  const operator = new Operator(cluster);
  const endLoad = steadyLoad(cluster, names);
  await setOption(cluster.nodes, 'drain', '[n2]');
  await cluster.sleep(20_000);
  const { cause } = await operator.reads('server_draining', /^Fix that/);
  assert.match(cause, /no other server can take it/);
  await grow(cluster, 4);
  const { commands } = await operator.reads('server_drained', /^Remove it .* and then stop it/);
  await run(operator, commands![0]!);
  await operator.node('n2').stop();
  await operator.seesNoFinding();
  await endLoad();
});
