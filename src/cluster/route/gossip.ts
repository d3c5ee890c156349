/**
 * How servers of a cluster learn of each other. A server that gets a new neighbour sends the neighbour's INFO, with
 * its address, to the neighbours that it has already. All servers connect to all others, so each must hear of a new
 * one once, and nobody passes on what was told by another server.
 */
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { Route } from './route.ts';
import type { RouteTable } from './route-table.ts';

/** What INFO says about telling others of the connection that results. */
export const gossipModes = {
  /** As it comes: what was learned is not told again. */
  plain: 0,
  /** Not to be told. */
  disabled: 1,
  /** To be told although it was learned: `routes` of somebody name it, so that others may have missed it. */
  override: 2,
} as const;

/** Tells the others of the server at the end of `route`, which said `info`. */
export function tellOthers(table: RouteTable, matched: Route, info: PeerInfo): void {
  const learned = matched.target !== undefined && !matched.explicit;
  const { plain, disabled, override } = gossipModes;
  if (learned && matched.gossipMode !== override) return;
  if (info.gossip_mode === disabled) return;
  const tell = (to: Route): void => {
    const named = matched.target === undefined ? to.explicit : matched.explicit;
    const mode = named ? override : matched.target === undefined ? disabled : plain;
    // The nonce was for this connection.
    const line = encodePeerInfo({ ...info, nonce: undefined, gossip_mode: mode }, false);
    to.connection.sendUtf8(line);
  };
  const account = info.route_account ?? '';
  const own = account === '' ? undefined : table.dedicated.get(account);
  for (const [id, to] of own ?? []) if (id !== info.server_id) tell(to);
  for (const to of table.firsts()) {
    const { remoteId } = to.link;
    if (remoteId === info.server_id || own?.has(remoteId)) continue;
    if (account === '' || !to.noPool) tell(to);
  }
}
