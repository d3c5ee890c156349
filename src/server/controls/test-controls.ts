/** The methods that a test server and a test cluster have in common. */
import { closeReasons } from '../../connection/close-reason.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { checkCount, checkName, checkOptions, checkSubject, durationMs } from './arguments.ts';
import { untilDrained, untilPulling, whyNoAcks } from './consumer-waits.ts';
import { namesOrNone } from './deadline.ts';
import { missingInterest } from './interest.ts';
import type { Asset } from './leaders.ts';
import { type LossParts, loseAcks, loseReplies } from './losses.ts';
import type { Member } from './member.ts';
import { startRecorder } from './recorder.ts';
import type { Rig } from './rig.ts';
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
      const { account, from = 'clients' } = checkOptions(options, 'account', 'from');
      return startRecorder(rig, checkSubject(subject), rig.accountFilter(account), from);
    },
    async drained(stream, consumer, options = {}) {
      const { account, timeout } = checkOptions(options, 'account', 'timeout');
      const asset = consumerOf(rig, stream, consumer, account);
      await untilDrained(rig, asset, `drained('${stream}', '${consumer}')`, timeout);
    },
    async pulling(stream, consumer, options = {}) {
      const { account, timeout } = checkOptions(options, 'account', 'timeout');
      const asset = consumerOf(rig, stream, consumer, account);
      await untilPulling(rig, asset, `pulling('${stream}', '${consumer}')`, timeout);
    },
    loseAcks(stream, consumer, options = {}) {
      const parts = lossPartsOf(rig, options);
      const asset = consumerOf(rig, stream, consumer, options.account);
      return loseAcks(parts, stream, consumer, () => whyNoAcks(rig, asset));
    },
    loseReplies: (subject, options = {}) =>
      loseReplies(lossPartsOf(rig, options), checkSubject(subject)),
    disconnect: (filter = {}) =>
      disconnect(rig, members, checkOptions(filter, 'name', 'user', 'account')),
  };
}

function consumerOf(rig: Rig, stream: string, consumer: string, account: unknown): Asset {
  return {
    stream: checkName('stream', stream),
    consumer: checkName('consumer', consumer),
    isWanted: rig.accountFilter(account),
  };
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

function disconnect(rig: Rig, members: readonly Member[], filter: ClientFilter): number {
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
  rig.offset.noteFault();
  return chosen.length;
}

function factsOf({ options, userName, account }: Connection): Required<ClientFilter> {
  return { name: options.name, user: userName, account: account.name };
}
