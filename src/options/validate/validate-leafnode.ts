import { isNkeyId } from '../../auth/nkeys.ts';
import { errorText } from '../../base/error-text.ts';
import { goQuote } from '../../base/go-quote.ts';
import { withAccountHashes } from '../../subject/account-hash.ts';
import { redactUrl, tryGoUrl, UrlError } from '../read/go-url.ts';
import { permissionSubjectsProblem } from '../read/permission-subjects.ts';
import { invalidProxyUrl, remoteName } from '../rows/leaf-remote-name.ts';
import { pinnedCertsProblem } from '../rows/pinned-certs.ts';
import type { LeafNodeOptions, Options, RemoteLeafOptions } from '../types.ts';
import { normalizeCompression } from './validate-cluster.ts';

/*
 * What is wrong with the options of leaf nodes, in nats-server's words and order.
 */

function denyListProblem(remote: RemoteLeafOptions): string | undefined {
  const lists = { deny_imports: remote.denyImports, deny_exports: remote.denyExports };
  for (const [key, subjects] of Object.entries(lists)) {
    for (const subject of subjects) {
      try {
        withAccountHashes(subject, { own: remote.localAccount || '$G', leafRemote: '' });
      } catch (error) {
        return `invalid ${key} for remote ${remoteName(remote, true)}: permission subject ${goQuote(subject)}: ${errorText(error)}`;
      }
    }
  }
  return undefined;
}

export function leafNodeProblem(options: Options): string | undefined {
  const wrongDeny = options.leafNode.remotes.map(denyListProblem).find(Boolean);
  if (wrongDeny !== undefined) return wrongDeny;
  return (
    leafUsersProblem(options.leafNode) ??
    remotesProblem(options) ??
    accountsProblem(options) ??
    compressionProblem(options) ??
    connectionsProblem(options) ??
    listenerProblem(options)
  );
}

/** Why a single user and several do not go together, in nats-server's words. */
export function leafUsersProblem({ users, username, nkey }: LeafNodeOptions): string | undefined {
  if (users.length === 0) return undefined;
  if (username !== '') return 'can not have a single user/pass and a users array';
  if (nkey !== '') return 'can not have a single nkey and a users array';
  const seen = new Set<string>();
  for (const user of users) {
    if (seen.has(user.username)) {
      return `duplicate user ${goQuote(user.username)} detected in leafnode authorization`;
    }
    seen.add(user.username);
  }
  return undefined;
}

function remotesProblem({ leafNode }: Options): string | undefined {
  const names = new Set<string>();
  for (const remote of leafNode.remotes) {
    remote.localAccount ||= '$G';
    const shown = () => remoteName(remote, true);
    const imports = permissionSubjectsProblem(remote.denyImports, false);
    if (imports !== undefined) return `invalid deny_imports for remote ${shown()}: ${imports}`;
    const exports = permissionSubjectsProblem(remote.denyExports, false);
    if (exports !== undefined) return `invalid deny_exports for remote ${shown()}: ${exports}`;
    const name = remoteName(remote, false);
    if (names.has(name)) return `duplicate remote ${shown()}`;
    names.add(name);
  }
  return undefined;
}

function accountsProblem(options: Options): string | undefined {
  return options.operatorJwts.length > 0
    ? operatorAccountsProblem(options)
    : configuredAccountsProblem(options);
}

function configuredAccountsProblem(options: Options): string | undefined {
  const { leafNode } = options;
  const known = new Set(['$G', '', ...options.accounts.map((account) => account.name)]);
  if (options.systemAccount === '' && !options.noSystemAccount) known.add('$SYS');
  const missing = (name: string, where: string) =>
    known.has(name)
      ? undefined
      : `cannot find local account ${goQuote(name)} specified in leafnode ${where}`;
  for (const name of [leafNode.account, ...leafNode.users.map((user) => user.account ?? '')]) {
    const problem = missing(name, 'authorization');
    if (problem !== undefined) return problem;
  }
  for (const remote of leafNode.remotes) {
    const problem = missing(remote.localAccount, 'remote');
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function operatorAccountsProblem({ leafNode }: Options): string | undefined {
  if (leafNode.users.length > 0) {
    return 'operator mode does not allow specifying users in leafnode config';
  }
  if (leafNode.remotes.some((remote) => !isNkeyId(remote.localAccount, 'account'))) {
    return (
      'operator mode requires account nkeys in remotes. ' +
      'Please add an `account` key to each remote in your `leafnodes` section, to assign it to an account. ' +
      "Each account value should be a 56 character public key, starting with the letter 'A'"
    );
  }
  const foreign = leafNode.account !== '' && !isNkeyId(leafNode.account, 'account');
  return leafNode.port !== 0 && foreign
    ? 'operator mode and non account nkeys are incompatible'
    : undefined;
}

function compressionProblem({ leafNode }: Options): string | undefined {
  return leafNode.compression.mode === ''
    ? undefined
    : normalizeCompression(leafNode.compression, 's2_auto');
}

function connectionsProblem({ leafNode }: Options): string | undefined {
  for (const remote of leafNode.remotes) {
    const problem = proxyProblem(remote) ?? schemesProblem(remote);
    if (problem !== undefined) return problem;
    if (remote.compression.mode === '') continue;
    const compression = normalizeCompression(remote.compression, 's2_auto');
    if (compression !== undefined) return compression;
  }
  return undefined;
}

function isWebsocket(scheme: string): boolean {
  return scheme === 'ws' || scheme === 'wss';
}

function schemesProblem(remote: RemoteLeafOptions): string | undefined {
  const [first, ...others] = remote.urls.map((url) => isWebsocket(url.scheme));
  if (others.every((other) => other === first)) return undefined;
  const urls = remote.urls.map((url) => goQuote(redactUrl(url))).join(' ');
  return `remote leaf node configuration cannot have a mix of websocket and non-websocket urls: [${urls}]`;
}

/** What is wrong with the HTTP proxy of a remote, in nats-server's words. */
export function proxyProblem({ proxy, urls, tls }: RemoteLeafOptions): string | undefined {
  const { username, password } = proxy;
  if (proxy.url === '') {
    const others = username !== '' || password !== '' || proxy.timeoutNs !== 0n || proxy.tls;
    return others ? 'proxy URL must be specified when other proxy options are set' : undefined;
  }
  const url = tryGoUrl(proxy.url);
  if (url instanceof UrlError) return invalidProxyUrl(proxy.url, url);
  if (url.scheme !== 'http' && url.scheme !== 'https') {
    return `proxy URL scheme must be http or https, got: ${url.scheme}`;
  }
  if (url.host === '') return 'proxy URL must specify a host';
  if (proxy.tls !== undefined && url.scheme !== 'https') {
    return `proxy TLS configuration requires an https proxy URL, got: ${url.scheme}`;
  }
  if (proxy.timeoutNs < 0n) return 'proxy timeout must be >= 0';
  if ((proxy.tls?.timeoutSeconds ?? 0) < 0) return 'proxy TLS timeout must be >= 0';
  if ((username === '') !== (password === '')) {
    return 'proxy username and password must both be specified or both be empty';
  }
  const bare = tls === undefined ? urls.find((one) => one.scheme === 'wss') : undefined;
  if (bare === undefined) return undefined;
  return (
    `proxy is configured but remote URL ${redactUrl(bare)} requires TLS and no TLS configuration is provided. ` +
    'When using proxy with TLS endpoints, ensure TLS is properly configured for the leafnode remote'
  );
}

function listenerProblem(options: Options): string | undefined {
  const { leafNode, gateway } = options;
  if (leafNode.port === 0) return undefined;
  const version = minVersionProblem(leafNode.minVersion);
  if (version !== undefined) return version;
  if (gateway.name === '' && gateway.port === 0) return undefined;
  if (options.systemAccount === '') {
    return 'leaf nodes and gateways (both being defined) require a system account to also be configured';
  }
  const pinned = pinnedCertsProblem(leafNode.tls);
  return pinned && `leafnode: ${pinned}`;
}

/** What is wrong with the lowest version of leaf nodes that is accepted. */
export function minVersionProblem(version: string): string | undefined {
  if (version === '') return undefined;
  const match = /^v?(\d+)\.(\d+)\.(\d+)/.exec(version);
  if (match === null) return "invalid leafnode's minimum version: invalid semver";
  const [major = 0, minor = 0] = match.slice(1).map(Number);
  const enough = major > 2 || (major === 2 && minor >= 8);
  return enough ? undefined : 'the minimum version should be at least 2.8.0';
}
