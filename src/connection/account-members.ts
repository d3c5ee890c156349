import type { Account } from '../account/account.ts';
import { Connection, connectionKinds } from './connection.ts';

/** Local connections of an account by kind; internal clients do not count. */
export function countMembers(account: Account): { clients: number; leafNodes: number } {
  let clients = 0;
  let leafNodes = 0;
  for (const member of account.connections) {
    if (!(member instanceof Connection)) continue;
    if (member.kind === connectionKinds.client) clients++;
    else if (member.kind === connectionKinds.leaf) leafNodes++;
  }
  return { clients, leafNodes };
}

/** The leaf node connections of an account, here and at other servers. */
export function countLeafNodes(account: Account): number {
  return countMembers(account).leafNodes + account.remote.leafNodes;
}

/** How many leaf nodes it has beyond its limit, here and at other servers; negative: so many may come. */
export function excessLeafNodes(account: Account): number {
  const { maxLeafnodes } = account.limits;
  if (maxLeafnodes < 0) return Number.NEGATIVE_INFINITY;
  return countLeafNodes(account) - maxLeafnodes;
}

/** The same for clients; leaf nodes are members, too, but do not count. */
export function excessClients(account: Account): number {
  // They are counted one by one only when it may matter.
  if (!account.full) return Number.NEGATIVE_INFINITY;
  return countMembers(account).clients + account.remote.clients - account.limits.maxConnections;
}
