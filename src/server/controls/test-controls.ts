/** The methods that a test server and a test cluster have in common. */
import { closeReasons } from '../../connection/close-reason.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { checkCount, checkName, checkOptions, checkSubject, durationMs } from './arguments.ts';
import { electionMs, namesOrNone } from './deadline.ts';
import { missingInterest } from './interest.ts';
import { type Asset, findLeader, type Leader, untilLeader } from './leaders.ts';
import { type LossParts, loseAcks, loseReplies } from './losses.ts';
import type { Member } from './member.ts';
import { startRecorder } from './recorder.ts';
import type { Rig } from './rig.ts';
import { Settler } from './settle.ts';
import type { ClientFilter, LossOptions, TestControls } from './test-api.ts';
import { testClockOf } from './test-clock.ts';

/** `disconnect` concerns the clients of `members`. No method uses `this`, so a test can take them out of the object. */
export function testControlsOf(rig: Rig, members: readonly Member[]): TestControls {
  return {
    clock: testClockOf(rig),
    async subscribed(subject, options = {}) {
      const wire = checkSubject(subject);
      const { account, timeout } = checkOptions(options, 'account', 'timeout');
      const isWanted = rig.accountFilter(account);
      await rig.deadline(`subscribed('${subject}')`, timeout).until(() =>
        missingInterest(
          rig.connected.map(({ server }) => server),
          wire,
          isWanted,
        ),
      );
    },
    record(subject, options = {}) {
      const { account } = checkOptions(options, 'account');
      return startRecorder(rig, checkSubject(subject), rig.accountFilter(account));
    },
    async drained(stream, consumer, options = {}) {
      const { account, timeout } = checkOptions(options, 'account', 'timeout');
      const names = {
        stream: checkName('stream', stream),
        consumer: checkName('consumer', consumer),
      };
      const asset = { ...names, isWanted: rig.accountFilter(account) };
      await untilDrained(rig, asset, `drained('${stream}', '${consumer}')`, timeout);
    },
    loseAcks: (stream, consumer, options = {}) =>
      loseAcks(
        lossPartsOf(rig, options),
        checkName('stream', stream),
        checkName('consumer', consumer),
      ),
    loseReplies: (subject, options = {}) =>
      loseReplies(lossPartsOf(rig, options), checkSubject(subject)),
    disconnect: (filter = {}) =>
      disconnect(members, checkOptions(filter, 'name', 'user', 'account')),
  };
}

async function untilDrained(rig: Rig, asset: Asset, call: string, timeout: unknown): Promise<void> {
  const settler = new Settler(rig, call, timeout);
  const deadline = rig.deadline(call, timeout, electionMs);
  for (;;) {
    const usualMs = rig.missing === undefined ? undefined : electionMs;
    await untilLeader(rig, asset, rig.deadline(call, timeout, usualMs), workOf);
    // A message may be on its way to the stream, or to the replica that leads the consumer.
    await settler.recover();
    const leader = findLeader(rig, asset);
    if (typeof leader !== 'string' && workOf(leader) === undefined) return;
    deadline.check('new messages keep arriving');
  }
}

function workOf({ consumer }: Leader): string | undefined {
  const { num_pending, num_ack_pending, num_waiting, push_bound } = consumer!.info();
  if (num_pending + num_ack_pending === 0) return undefined;
  const idle = num_waiting > 0 || push_bound ? '' : '. No client is waiting for messages';
  return `messages not delivered yet: ${num_pending}; delivered and not acknowledged: ${num_ack_pending}${idle}`;
}

function lossPartsOf(rig: Rig, options: LossOptions): LossParts {
  const { account, count = 1, timeout } = checkOptions(options, 'account', 'count', 'timeout');
  return {
    traffic: rig.traffic,
    deadline: rig.deadline,
    isWanted: rig.accountFilter(account),
    count: checkCount(count),
    timeoutMs: timeout === undefined ? undefined : durationMs('the timeout', timeout),
  };
}

function disconnect(members: readonly Member[], filter: ClientFilter): number {
  const clients = members
    .flatMap(({ isRunning, server }) => (isRunning ? [...server.clients.values()] : []))
    .filter(({ kind }) => kind === connectionKinds.client);
  const wanted = Object.entries(filter).filter(([, value]) => value !== undefined);
  const chosen = clients.filter((client) =>
    wanted.every(([name, value]) => factsOf(client)[name as keyof ClientFilter] === value),
  );
  if (chosen.length === 0 && wanted.length > 0) {
    const known = namesOrNone(clients.map((client) => JSON.stringify(factsOf(client))));
    throw new Error(
      `disconnect(${JSON.stringify(filter)}) matches no client. These are connected: ${known}`,
    );
  }
  // With this reason, the socket is destroyed and nothing more is sent.
  for (const client of chosen) client.close(closeReasons.readError);
  return chosen.length;
}

function factsOf({ options, userName, account }: Connection): Required<ClientFilter> {
  return { name: options.name, user: userName, account: account.name };
}
