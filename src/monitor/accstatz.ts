/** /accstatz: traffic of the accounts that are in use, or of all with `unused=1`. */
import type { Account } from '../account/account.ts';
import type { JsonList } from '../base/go-json.ts';
import { jsonList } from '../base/json-pieces.ts';
import { countMembers } from '../connection/account-members.ts';
import { buildAccountStat } from '../events/account-stat.ts';
import type { MonitorContext } from './context.ts';
import { timeText } from './time-text.ts';

export interface Accstatz {
  server_id: string;
  now: string;
  /** Of `AccountStat`. */
  account_statz: JsonList | [];
}

export interface AccstatzOptions {
  readonly unused: boolean;
  /** Names; empty for all. */
  readonly accounts: readonly string[];
}

export function buildAccstatz(context: MonitorContext, options: AccstatzOptions): Accstatz {
  const wanted = new Set(options.accounts);
  const shown = [...context.accounts()].filter(
    (account) =>
      (wanted.size === 0 || wanted.has(account.name)) && (options.unused || isInUse(account)),
  );
  return {
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    account_statz: jsonList(shown, buildAccountStat) ?? [],
  };
}

function isInUse(account: Account): boolean {
  const { clients, leafNodes } = countMembers(account);
  return clients + leafNodes > 0;
}
