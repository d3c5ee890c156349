/** Explains why the servers of a cluster in one process are not ready yet. */
import type { JetStreamCluster } from '../../jetstream/meta/jetstream-cluster.ts';
import type { Server } from '../server.ts';

/** Returns undefined if the cluster is ready. */
export function missingInCluster(servers: readonly Server[]): string | undefined {
  const lonely = servers.find(({ links, options: { cluster } }) => {
    const toEach = Math.max(1, cluster.poolSize) + cluster.pinnedAccounts.length;
    return [...links.routeConnections()].length < toEach * (servers.length - 1);
  });
  if (lonely !== undefined) return `${lonely.serverName} is missing routes`;
  const members = servers.flatMap(({ jetstream }) => jetstream?.cluster ?? []);
  return members.length === 0 ? undefined : missingInJetStream(members);
}

function missingInJetStream(members: readonly JetStreamCluster[]): string | undefined {
  const leader = members.find(({ meta }) => meta.leads);
  if (leader === undefined) return 'JetStream has no meta leader';
  for (const { self, js, groups, clockWatch } of members) {
    const { serverName } = js.host;
    const { table } = leader.peers;
    const isKnown = table.isOnline(self) && table.get(self)?.free !== undefined;
    if (!isKnown || !leader.meta.group.core.members.peers.includes(self))
      return `${serverName} has not joined`;
    if (!clockWatch.isChecked) return `${serverName} has not compared its clock`;
    if (js.declared?.missing !== undefined)
      return `${serverName} is missing the ${js.declared.missing}`;
    for (const { name, isCurrent, core } of groups.all.values()) {
      // It cannot have a leader before more of its servers are back.
      const present = members.filter((member) => core.members.peers.includes(member.self));
      if (present.length > 0 && present.length < core.quorum) continue;
      const leading = members
        .map((member) => member.groups.all.get(name))
        .find((group) => group?.leads);
      // A deposed leader and its followers feel current until they hear of the new term.
      const isLed = leading?.core.term === core.term;
      if (!isLed || !isCurrent) return `${serverName} is waiting for a leader of ${name}`;
    }
  }
  return undefined;
}
