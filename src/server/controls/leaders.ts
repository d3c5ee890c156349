/** Finds the server that leads a stream, a consumer or the meta group. */
import type { Account } from '../../account/account.ts';
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { GroupView } from '../../jetstream/context/membership.ts';
import type { Stream } from '../../jetstream/local/stream.ts';
import { type Deadline, namesOrNone } from './deadline.ts';
import type { Member } from './member.ts';
import type { Rig } from './rig.ts';

/** Without a stream it is the meta group. */
export interface Asset {
  readonly stream: string | undefined;
  readonly consumer: string | undefined;
  readonly isWanted: (account: Account) => boolean;
}

export interface Leader {
  readonly member: Member;
  /** Undefined with one replica. */
  readonly group: Pick<GroupView, 'name' | 'stepDown' | 'core'> | undefined;
  readonly consumer?: Consumer;
}

/** Returns a text that says what there is instead. Throws if several accounts have such a stream. */
export function findLeader(rig: Rig, asset: Asset): Leader | string {
  const leader = findClaimant(rig, asset);
  if (typeof leader === 'string' || leader.group === undefined) return leader;
  const { name, core } = leader.group;
  const isDeposed = rig.connected.some(
    ({ server }) => (server.jetstream?.cluster?.groups.all.get(name)?.core.term ?? 0) > core.term,
  );
  return isDeposed
    ? `${leader.member.server.serverName} has not heard of a later election`
    : leader;
}

/** The first server that believes it leads. */
function findClaimant(rig: Rig, asset: Asset): Leader | string {
  const { connected } = rig;
  if (connected.length === 0) return 'no server is running and connected';
  if (!connected.some(({ server }) => server.options.jetstream.enabled))
    throw new Error('JetStream is off. Start with { jetstream: true }');
  if (asset.stream === undefined) return findMetaLeader(connected);
  const all = connected.flatMap((member) =>
    streamsOf(member, asset).map((stream) => ({ member, stream })),
  );
  const replicas = all.filter(({ stream }) => stream.name === asset.stream);
  if (replicas.length === 0) {
    const names = namesOrNone(all.map(({ stream }) => stream.name));
    return `there is no stream ${asset.stream}. The running servers have these streams: ${names}`;
  }
  const accounts = new Set(replicas.map(({ stream }) => stream.account.name));
  if (accounts.size > 1)
    throw new Error(
      `the accounts ${namesOrNone(accounts)} have a stream ${asset.stream}. Choose one with the option account`,
    );
  if (asset.consumer !== undefined) return findConsumerLeader(replicas, asset.consumer);
  const found = replicas.find(({ stream }) => stream.leads);
  if (found === undefined) return `the stream has no leader. ${holdersOf(replicas)}`;
  return { member: found.member, group: found.stream.replica?.group };
}

/** `refuse` may say why a leader is not the one that is waited for. */
export async function untilLeader(
  rig: Rig,
  asset: Asset,
  deadline: Deadline,
  refuse: (leader: Leader) => string | undefined = () => undefined,
): Promise<Leader> {
  let leader: Leader | string = '';
  await deadline.until(() => {
    leader = findLeader(rig, asset);
    return typeof leader === 'string' ? leader : refuse(leader);
  });
  return leader as unknown as Leader;
}

function streamsOf({ server }: Member, { isWanted }: Asset): Stream[] {
  const accounts = [...(server.jetstream?.current?.accounts.values() ?? [])];
  return accounts
    .filter(({ account }) => isWanted(account))
    .flatMap(({ streams }) => [...streams.values()]);
}

function findMetaLeader(members: readonly Member[]): Leader | string {
  for (const member of members) {
    const meta = member.server.jetstream?.cluster?.meta;
    if (meta?.leads) return { member, group: meta.group };
  }
  return `there is no meta leader. ${holdersOf(members.map((member) => ({ member })))}`;
}

function findConsumerLeader(
  replicas: readonly { member: Member; stream: Stream }[],
  name: string,
): Leader | string {
  for (const { member, stream } of replicas) {
    const consumer = stream.consumers.get(name);
    if (consumer?.leads) return { member, group: consumer.replica?.group, consumer };
  }
  const holders = replicas.filter(({ stream }) => stream.consumers.get(name) !== undefined);
  if (holders.length > 0) return `the consumer has no leader. ${holdersOf(holders)}`;
  const names = replicas.flatMap(({ stream }) => [...stream.consumers.all].map((one) => one.name));
  return `there is no consumer ${name}. The stream has these consumers: ${namesOrNone(names)}`;
}

function holdersOf(holders: readonly { member: Member }[]): string {
  return `Members that are running and connected: ${namesOrNone(holders.map(({ member }) => member.server.serverName))}`;
}
