/** A server is away for minutes while the others work, and has to be current soon after its return, while they go on. */
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { lagOf } from './health.ts';
import type { Trial } from './trial.ts';

export interface Absence {
  readonly node: SimJsNode;
  readonly how: 'stop' | 'kill' | 'pause' | 'partition';
  readonly awayMs: number;
  /** Published one by one, so that each is an entry of the log. */
  readonly messages: number;
}

/** A member that was cut off deposes the leaders. An election takes up to 9 s, and may fail once. */
const healMsMax = 25_000;
const burstsWhileAway = 20;

export async function playAbsence(trial: Trial, absence: Absence): Promise<void> {
  const { cluster, users } = trial;
  const { node, how, awayMs, messages } = absence;
  await trial.settle();
  if (trial.hasFailed) return;
  const history = await users.createStream('MISSED');
  await cluster.leaderOf('MISSED');
  trial.tell(`${how} ${node.name} for ${awayMs} ms, in which ${messages} messages come`);
  if (how === 'partition') cluster.partition(node);
  else await node[how]();
  const client = cluster.client(cluster.others(node)[0]);
  const publish = () => users.send(history, history.attempt('MISSED.a'), { client });
  for (let i = 0; i < burstsWhileAway; i++) {
    trial.burst();
    for (let sent = 0; sent < messages / burstsWhileAway; sent++) await publish();
    await cluster.sleep(awayMs / burstsWhileAway);
  }
  trial.tell(`${node.name} is back`);
  await trial.endFaults();
  const lag = (): string | undefined => {
    trial.meanwhile(publish());
    return lagOf(cluster, node);
  };
  if (await trial.reach('heals', lag, healMsMax)) history.check(await users.held('MISSED'));
}
