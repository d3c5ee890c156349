/** Why no data may move now. */
import { tnatsdVersion } from '../../../base/version.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { PeerDirectory } from '../cluster-context.ts';
import type { Peers } from '../place/peer-sets.ts';
import type { Look } from './load-history.ts';

type Directory = Pick<PeerDirectory, 'table'>;

/** Returns undefined if all these servers are fit. */
export function pauseReason(directory: Directory, look: Look, peers: Peers): string | undefined {
  for (const peer of peers) {
    const error = errorOf(directory, look, peer);
    if (error !== undefined) return `server ${directory.table.nameOf(peer) || peer} ${error}`;
  }
  return undefined;
}

function errorOf({ table }: Directory, look: Look, peer: PeerId): string | undefined {
  const server = look.reports.get(peer)?.server;
  if (table.isLeaving(peer)) return 'is in lame duck mode or has stopped';
  if (table.isOnline(peer) && !table.hasFeature(peer, 'balance')) return 'runs another version';
  if (server === undefined) return 'is down';
  if (server.version !== tnatsdVersion) return 'runs another version';
  return server.isHealthy && !look.behind.has(peer) ? undefined : 'is behind';
}
