/** What the options as a whole say about accounts. */

import { type Account, globalAccountName, systemAccountName } from '../../account/account.ts';
import { importsApi } from '../../jetstream/local/api-listener.ts';
import type { Options } from '../../options/types.ts';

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

/**
 * Whether API requests of the account go to all servers. Where this one runs no JetStream itself only those of accounts
 * that have it do; without accounts everybody has it.
 */
export function usesRemoteJetStream(account: Account, options: Options): boolean {
  const { name, spec } = account;
  const { accounts, jetstream } = options;
  if (!isOneOfMany(options)) return false;
  if (jetstream.enabled) return !importsApi(account);
  if (spec?.jetstream !== undefined || spec?.jetstreamTiers !== undefined) return true;
  const plain = accounts.every((one) => one.name === systemAccountOf(options));
  return name === globalAccountName && plain;
}
