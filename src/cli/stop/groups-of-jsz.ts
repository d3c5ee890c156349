/**
 * The groups of a server without /stopz, which is the server that an upgrade or a migration replaces. Another member is
 * ready if there is a route to it. Whether it has caught up is known only for the groups that this server leads.
 */
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import type { GroupName, OtherMember, OwnGroup } from '../../monitor/stop/stop-verdict.ts';

export function groupsOfJsz(self: string, jsz: Json, routez: Json): OwnGroup[] {
  if (countOf(objectOf(jsz.meta_cluster).cluster_size) === 0) return [];
  const routed = new Set(listOf(routez.routes).map((route) => textOf(objectOf(route).remote_name)));
  return [...assetsOf(jsz)].map(([name, cluster]) => {
    const others = othersOf(self, cluster, routed);
    return { name, quorum: Math.floor((others.length + 1) / 2) + 1, others };
  });
}

function* assetsOf(jsz: Json): Generator<[GroupName, Json]> {
  for (const detail of listOf(jsz.account_details).map(objectOf)) {
    const account = textOf(detail.id) || textOf(detail.name);
    for (const one of listOf(detail.stream_detail).map(objectOf)) {
      const stream = textOf(one.name);
      yield [{ kind: 'stream', account, stream }, objectOf(one.cluster)];
      for (const { name, cluster } of listOf(one.consumer_detail).map(objectOf))
        yield [{ kind: 'consumer', account, stream, consumer: textOf(name) }, objectOf(cluster)];
    }
  }
}

function othersOf(self: string, cluster: Json, routed: ReadonlySet<string>): OtherMember[] {
  const leader = textOf(cluster.leader);
  const replicas = listOf(cluster.replicas).map(objectOf);
  const behind = replicas.filter(({ current }) => leader === self && current !== true);
  const errorOf = (server: string): string | undefined => {
    if (!routed.has(server)) return 'there is no route to it';
    return behind.some(({ name }) => name === server) ? 'its replica has not caught up' : undefined;
  };
  return [...new Set([leader, ...replicas.map(({ name }) => textOf(name))])]
    .filter((server) => server !== '' && server !== self)
    .map((server) => ({ server, error: errorOf(server) }));
}
