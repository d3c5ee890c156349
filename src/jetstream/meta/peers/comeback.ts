/**
 * A server that is back asks to get no new consumers until its streams have caught up, because their clients would have to wait for
 * that. One whose disk takes no more messages also asks to be relieved of its consumers with one replica.
 */
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { movableConsumers, vacate } from './vacate-server.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'system' | 'meta' | 'peers' | 'delays' | 'assets'>;

/** Takes `{ peer, vacate }` as JSON, and has no response. All servers listen. */
const behindSubject = '$JSC.TNATSD.BEHIND';
export const reportEveryMs = 500;

export function listenForComebacks(cluster: ClusterView): void {
  cluster.system.subscribe(behindSubject, (_subject, _reply, _header, payload) => {
    const report = parseObject(payload.toString()) ?? {};
    cluster.peers.table.processBehind(textOf(report.peer));
    if (report.vacate === true && cluster.meta.leads) relieve(cluster, textOf(report.peer));
  });
}

function relieve({ meta, peers }: ClusterView, peer: string): void {
  const movable = movableConsumers(peers.planner, meta.proposed, peer).map(
    ({ consumer, hosts }) => ({
      consumer,
      hosts: hosts.filter((id) => !peers.table.isBehind(id)),
    }),
  );
  for (const op of vacate(peers.planner, movable)) meta.propose(op);
}

export function reportBehind(
  { system, self }: Pick<ClusterView, 'system' | 'self'>,
  mustVacate = false,
): void {
  system.publish(behindSubject, Buffer.from(JSON.stringify({ peer: self, vacate: mustVacate })));
}

/** Call it at the start. */
export async function reportUntilCurrent(cluster: ClusterView): Promise<void> {
  const { meta, assets, delays } = cluster;
  if (meta.group.core.lastIndex === 0) return;
  const isBehind = ({ stream: { replica } }: LocalAsset): boolean =>
    replica !== undefined && !(replica.group.isCurrent && replica.rights.leads);
  while (!meta.hasCaughtUp || [...assets.all()].some(isBehind)) {
    reportBehind(cluster);
    if (!(await delays.wait(reportEveryMs))) return;
  }
}
