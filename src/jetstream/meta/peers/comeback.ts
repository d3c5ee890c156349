/** A server that is back asks to get no new consumers until its streams have caught up, because their clients would have to wait for that. */
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'system' | 'meta' | 'peers' | 'delays' | 'assets'>;

/** Takes `{ peer }` as JSON, and has no response. All servers listen. */
const behindSubject = '$JSC.TNATSD.BEHIND';
const reportEveryMs = 500;

export function listenForComebacks(cluster: ClusterView): void {
  cluster.system.subscribe(behindSubject, (_subject, _reply, _header, payload) =>
    cluster.peers.table.processBehind(textOf(parseObject(payload.toString())?.peer)),
  );
}

/** Call it at the start. */
export async function reportUntilCurrent(cluster: ClusterView): Promise<void> {
  const { meta, assets, delays, system, self } = cluster;
  if (meta.group.core.lastIndex === 0) return;
  const isBehind = ({ stream: { replica } }: LocalAsset): boolean =>
    replica !== undefined && !(replica.group.isCurrent && replica.rights.leads);
  while (!meta.hasCaughtUp || [...assets.all()].some(isBehind)) {
    system.publish(behindSubject, Buffer.from(JSON.stringify({ peer: self })));
    if (!(await delays.wait(reportEveryMs))) return;
  }
}
