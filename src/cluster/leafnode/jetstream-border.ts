/**
 * What of JetStream crosses a leaf node connection; nats-server's addLeafNodeConnection. Both ends answer the same
 * subjects, so in an ordinary account requests to `$JS.API.` and messages for buckets never do. To reach the other side,
 * a client uses its domain (`$JS.<domain>.API.`), which the server there maps.
 *
 * Where both ends share the system account and the domain they are one JetStream: requests and Raft cross in that account.
 */

import { goQuote } from '../../base/go-quote.ts';
import type { ClusterHost } from '../cluster-host.ts';
import type { LeafNode } from './leaf-node.ts';
import type { LeafPermissions } from './leaf-permissions.ts';

const ofAccounts = ['$JS.API.>', '$KV.>', '$OBJ.>'];
const ofServers = ['$JSC.>', '$NRG.>', ...ofAccounts];

/** `isDialled`: this server is the one that would extend the JetStream of the other. */
export function drawJetStreamBorder(leaf: LeafNode, host: ClusterHost, isDialled: boolean): void {
  const { account, connection, remoteDomain } = leaf;
  const { jetstream, jsAccDefaultDomain } = host.options;
  if (account === host.systemAccount) {
    drawSystemBorder(leaf, host, isDialled);
  } else if (jsAccDefaultDomain[account.name] === '') {
    // Set up before there were domains: both ends are one JetStream.
    connection.logDebug(
      `Skipping deny "$JS.API.>" for account ${goQuote(account.name)} due to default domain`,
    );
  } else {
    const shown = `local ${goQuote(jetstream.domain)}, remote ${goQuote(remoteDomain)}`;
    connection.logNotice(`JetStream using domains: ${shown}`);
    leaf.usePermissions(denying(leaf, host, ofAccounts));
  }
}

function drawSystemBorder(leaf: LeafNode, host: ClusterHost, isDialled: boolean): void {
  const { connection, link, remoteDomain } = leaf;
  const { remoteCluster, remoteName } = link;
  const from = remoteCluster === '' ? remoteName : `${remoteName}/${remoteCluster}`;
  const closed = denying(leaf, host, ofServers);
  const noteExtension = (): void =>
    host.logger.notice(
      `Extending JetStream domain ${goQuote(remoteDomain)} as System Account connected from server ${from}`,
    );
  const sharing = sharesDomain(leaf, host) ? host.jetStreamSharing(isDialled) : 'apart';
  const noteBorder = (): void => {
    connection.logNotice(`System account connected from ${from}`);
    connection.logNotice(`JetStream not extended, ${reasonForBorder(leaf, host, isDialled)}`);
  };
  if (sharing === 'undecided') leaf.holdBack(closed, noteExtension);
  else if (sharing === 'apart' || leaf.staysApart) noteBorder();
  else noteExtension();
  if (sharing === 'apart') leaf.usePermissions(closed);
}

function reasonForBorder(leaf: LeafNode, host: ClusterHost, isDialled: boolean): string {
  const { enabled, domain, extensionHint } = host.options.jetstream;
  if (domain !== leaf.remoteDomain) return 'domains differ';
  if (leaf.staysApart) return 'the leaf node runs its own';
  if (!sharesDomain(leaf, host))
    return enabled ? 'default_js_domain has an empty domain' : 'it is not enabled on this server';
  if (!isDialled) return 'this server has no JetStream cluster';
  return extensionHint === 'no_extend' ? 'extension_hint is no_extend' : 'this server runs its own';
}

function sharesDomain({ remoteDomain }: LeafNode, { options }: ClusterHost): boolean {
  const { enabled, domain, extensionHint } = options.jetstream;
  const hasDomain = enabled || domain !== '' || extensionHint === 'will_extend';
  return (
    hasDomain && domain === remoteDomain && !Object.values(options.jsAccDefaultDomain).includes('')
  );
}

/** What is for the own domain does not leave it either. */
function denying(leaf: LeafNode, host: ClusterHost, denied: readonly string[]): LeafPermissions {
  const { domain, enabled } = host.options.jetstream;
  const isForeign = enabled && domain !== '' && domain !== leaf.remoteDomain;
  return leaf.permissions.without(isForeign ? [...denied, `$JS.${domain}.API.>`] : denied, denied);
}
