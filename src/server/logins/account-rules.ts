/** What the options as a whole say about accounts. */

import { type Account, globalAccountName, systemAccountName } from '../../account/account.ts';
import { importsApi } from '../../jetstream/local/api-listener.ts';
import type { Options } from '../../options/types.ts';
import { isSubsetMatch } from '../../subject/match.ts';

/** JetStream needs one, whatever `no_system_account` says. */
export function hasSystemAccount({ noSystemAccount, jetstream }: Options): boolean {
  return !noSystemAccount || jetstream.enabled;
}

export function systemAccountOf({ systemAccount }: Options): string {
  return systemAccount === '' ? systemAccountName : systemAccount;
}

/** Other servers know the accounts, too. */
export function isOneOfMany({ cluster, gateway }: Options): boolean {
  return cluster.port !== 0 || gateway.port !== 0;
}

/** It dials a hub in the system account, lets Raft come from there, and is not told to stay apart. */
export function mayExtendHub(options: Options): boolean {
  const remote = options.leafNode.remotes.find(
    ({ localAccount }) => localAccount === systemAccountOf(options),
  );
  if (remote === undefined || options.jetstream.extensionHint === 'no_extend') return false;
  return !remote.denyImports.some((denied) => isSubsetMatch('$NRG.>', denied));
}

/** JetStream of other servers may be its own. One without a cluster must be told so, unless it has no JetStream to lose. */
export function sharesJetStream(options: Options): boolean {
  const { enabled, domain, extensionHint } = options.jetstream;
  const isTold = extensionHint === 'will_extend' || (!enabled && domain !== '');
  return isOneOfMany(options) || (isTold && mayExtendHub(options));
}

/**
 * Whether API requests of the account go to all servers. Where this one runs no JetStream itself only those of accounts
 * that have it do; without accounts everybody has it.
 */
export function usesRemoteJetStream(account: Account, options: Options): boolean {
  const { name, spec } = account;
  const { accounts, jetstream } = options;
  if (!sharesJetStream(options)) return false;
  if (jetstream.enabled) return !importsApi(account);
  if (spec?.jetstream !== undefined || spec?.jetstreamTiers !== undefined) return true;
  const plain = accounts.every((one) => one.name === systemAccountOf(options));
  return name === globalAccountName && plain;
}
