/** The objects that a test gets for a server and for a cluster. */
import { checkName, checkOptions, wrongArgument } from './arguments.ts';
import { type Deadline, electionMs, namesOrNone } from './deadline.ts';
import { type Asset, untilLeader } from './leaders.ts';
import type { Member } from './member.ts';
import type { Rig } from './rig.ts';
import type { TestCluster, TestServer } from './test-api.ts';
import { testControlsOf } from './test-controls.ts';

export function testServerOf(rig: Rig, member: Member): TestServer {
  const { url, ports, mqttUrl, httpApiUrl, websocketUrl, monitoringUrl } = member.embedded;
  const close = (): Promise<void> => member.close();
  return {
    ...testControlsOf(rig, [member]),
    get server() {
      return member.embedded;
    },
    get name() {
      return member.embedded.name;
    },
    url,
    port: ports.nats!,
    ...(mqttUrl !== '' && { mqttUrl }),
    ...(httpApiUrl !== '' && { httpApiUrl }),
    ...(websocketUrl !== '' && { websocketUrl }),
    ...(monitoringUrl !== '' && { monitoringUrl }),
    log: member.log,
    close,
    stop: () => member.stop(),
    kill: () => member.kill(),
    restart: () => member.restart(),
    [Symbol.asyncDispose]: close,
  };
}

export function testClusterOf(rig: Rig): TestCluster {
  const servers = rig.members.map((member) => testServerOf(rig, member));
  const handleOf = (member: Member): TestServer => servers[rig.members.indexOf(member)]!;
  const close = (): Promise<void> => rig.close();
  return {
    ...testControlsOf(rig, rig.members),
    servers,
    urls: servers.map(({ url }) => url),
    ready: () => rig.ready(),
    close,
    async leaderOf(...args) {
      const { asset, deadline } = readAsset(rig, 'leaderOf', args);
      return handleOf((await untilLeader(rig, asset, deadline)).member);
    },
    async stepDown(...args) {
      const { asset, deadline, election } = readAsset(rig, 'stepDown', args);
      await untilLeader(rig, asset, deadline);
      rig.offset.noteFault();
      return handleOf(await stepDown(rig, asset, election));
    },
    isolate(server, options = {}) {
      const { silent = false } = checkOptions(options, 'silent');
      if (typeof silent !== 'boolean') throw wrongArgument('silent', 'true or false', silent);
      rig.partitions.isolate(indexOfServer(servers, server), silent);
      rig.offset.noteFault();
    },
    heal() {
      rig.partitions.heal();
      return rig.ready();
    },
    [Symbol.asyncDispose]: close,
  };
}

export function indexOfServer(servers: readonly TestServer[], wanted: unknown): number {
  const index = servers.findIndex((server) => server === wanted || server.name === wanted);
  if (index >= 0) return index;
  const names = namesOrNone(servers.map(({ name }) => name));
  throw wrongArgument('the server', `a server of this cluster or its name (${names})`, wanted);
}

function readAsset(
  rig: Rig,
  method: string,
  [stream, consumer, options = {}]: Parameters<TestCluster['leaderOf']>,
): { asset: Asset; deadline: Deadline; election: Deadline } {
  const { account, timeout } = checkOptions(options, 'account', 'timeout');
  if (stream !== undefined || consumer !== undefined) checkName('stream', stream);
  if (consumer !== undefined) checkName('consumer', consumer);
  const names = [stream, consumer].flatMap((name) => (name === undefined ? [] : `'${name}'`));
  // Where no election is under way, a wrong name is reported before the test runner gives up.
  const usualMs = rig.missing === undefined ? undefined : electionMs;
  const call = `${method}(${names.join(', ')})`;
  return {
    asset: { stream, consumer, isWanted: rig.accountFilter(account) },
    deadline: rig.deadline(call, timeout, usualMs),
    election: rig.deadline(call, timeout, electionMs),
  };
}

async function stepDown(rig: Rig, asset: Asset, deadline: Deadline): Promise<Member> {
  const { member: old, group } = await untilLeader(rig, asset, deadline);
  if (group === undefined)
    throw new Error(
      `${asset.consumer ?? asset.stream} has one replica, so no other server can lead it. Create it with num_replicas: 3`,
    );
  const successor = rig.connected
    .filter((member) => member !== old)
    .map(({ server }) => server.serverHash)
    .find((peer) => group.core.members.peers.includes(peer));
  if (successor === undefined)
    throw new Error(
      `${old.server.serverName} cannot step down, because no other member is running and connected`,
    );
  for (;;) {
    await deadline.until(() => rig.missing);
    const { term } = group.core;
    // Left to itself, it may choose a server that has just been killed or isolated.
    await group.stepDown(successor);
    const { member } = await untilLeader(rig, asset, deadline, (leader) =>
      leader.member === old && group.core.term === term
        ? `${old.server.serverName} is still the leader`
        : undefined,
    );
    if (member !== old) return member;
  }
}
