/**
 * Keeps the JetStream systems of a hub and its leaf node apart. Both answer the same subjects, so requests to
 * `$JS.API.` do not cross the connection. To reach the other side, a client uses its domain (`$JS.<domain>.API.`),
 * which the server there maps. Messages published into buckets stay on their side in the same way. nats-server's
 * addLeafNodeConnection.
 *
 * One difference: a leaf node that shares our system account and domain does not become part of our JetStream. Its
 * start says so.
 */
import { goQuote } from '../../base/go-quote.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { LeafNode } from './leaf-node.ts';

const ofAccounts = ['$JS.API.>', '$KV.>', '$OBJ.>'];
const ofServers = ['$JSC.>', '$NRG.>', ...ofAccounts];

export function separateJetStream(leaf: LeafNode, host: ClusterHost): void {
  const { account, connection, link, remoteDomain } = leaf;
  const { jetstream, jsAccDefaultDomain } = host.options;
  const { domain, enabled } = jetstream;
  const system = account === host.systemAccount;
  if (!system && jsAccDefaultDomain[account.name] === '') {
    // Set up before there were domains: both ends are one JetStream.
    connection.logDebug(
      `Skipping deny "$JS.API.>" for account ${goQuote(account.name)} due to default domain`,
    );
    return;
  }
  if (system) {
    const { remoteCluster, remoteName } = link;
    const from = remoteCluster === '' ? remoteName : `${remoteName}/${remoteCluster}`;
    connection.logNotice(`System account connected from ${from}`);
    connection.logNotice('JetStream not extended, domains differ');
    const { cluster, gateway } = host.options;
    if (enabled && domain === remoteDomain && !link.spoke && (cluster.port || gateway.port)) {
      host.logger.warn(
        `Leaf node ${from} cannot extend this JetStream: to run its own it needs another domain`,
      );
    }
  } else {
    const shown = `local ${goQuote(domain)}, remote ${goQuote(remoteDomain)}`;
    connection.logNotice(`JetStream using domains: ${shown}`);
  }
  const denied = system ? ofServers : ofAccounts;
  const other = domain !== remoteDomain || !enabled;
  const own = enabled && domain !== '' && other ? [`$JS.${domain}.API.>`] : [];
  leaf.usePermissions(leaf.permissions.without([...denied, ...own], denied));
}
