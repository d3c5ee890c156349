/** /subsz (and /subscriptionsz): numbers of the sublists and, if asked, the subscriptions. */
import type { Account } from '../account/account.ts';
import { type JsonList, utf8FromLatin1 } from '../base/go-json.ts';
import { JsonLater, jsonList } from '../base/json-pieces.ts';
import { Connection, connectionKinds } from '../connection/connection.ts';
import { accountNameTag } from '../events/account-stat.ts';
import { matchesSubject } from '../subject/match.ts';
import type { Subscription } from '../subject/subscription.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import type { MonitorContext } from './context.ts';
import { pageOf, pageSlice } from './page.ts';
import { BadArgumentError } from './query.ts';
import { buildSubDetail, type SubDetail } from './sub-detail.ts';
import { buildSublistTotals, type SublistTotals } from './sublist-totals.ts';
import { timeText } from './time-text.ts';

export interface SubszOptions {
  readonly subs: boolean;
  readonly offset: bigint;
  readonly limit: bigint;
  /** A literal subject (latin1): only subscriptions that would get it; '' for all. */
  readonly test: string;
  readonly account: string;
}

export interface Subsz extends SublistTotals {
  server_id: string;
  now: string;
  total: number;
  offset: bigint;
  limit: bigint;
  subscriptions_list: JsonList | undefined;
}

/** Throws BadArgumentError when `test` is no literal subject. */
export function buildSubsz(context: MonitorContext, options: SubszOptions): Subsz | JsonLater {
  const { test } = options;
  if (test !== '' && !isValidLiteralSubject(test)) {
    throw new BadArgumentError(
      `invalid test subject, must be valid publish subject: ${utf8FromLatin1(test)}`,
    );
  }
  const accounts = [...context.accounts()].filter(
    ({ name }) => options.account === '' || name === options.account,
  );
  if (!options.subs) return documentOf(context, options, accounts, []);
  return new JsonLater(function* () {
    return documentOf(context, options, accounts, yield* findSubscriptions(accounts, test));
  });
}

function documentOf(
  context: MonitorContext,
  options: SubszOptions,
  accounts: readonly Account[],
  found: readonly Found[],
): Subsz {
  const page = pageOf(options.offset, options.limit);
  return {
    server_id: context.info().server_id,
    now: timeText(context.clock.nowMs()),
    ...buildSublistTotals(accounts),
    total: found.length,
    offset: page.offset,
    limit: page.limit,
    subscriptions_list: jsonList(pageSlice(found, page), detailOf),
  };
}

/** Subscriptions before others have their turn. */
const lookedInRow = 1024;

interface Found {
  readonly account: Account;
  readonly sub: Subscription;
}

function* findSubscriptions(
  accounts: readonly Account[],
  test: string,
): Generator<undefined, Found[]> {
  const found: Found[] = [];
  let looked = 0;
  for (const account of accounts) {
    for (const piece of account.sublist.pieces()) {
      looked += piece.length;
      for (const sub of piece) {
        if (!isLocal(sub)) continue;
        if (test === '' || matchesSubject(sub.subject, test)) found.push({ account, sub });
      }
      if (looked < lookedInRow) continue;
      looked = 0;
      yield undefined;
    }
  }
  return found;
}

/** Not that of another server. */
function isLocal({ owner }: Subscription): boolean {
  return !(owner instanceof Connection) || owner.kind === connectionKinds.client;
}

/**
 * The owner is a connection or an internal client. Interest in an imported stream stands with the
 * exporter; the account that is shown is that of the connection.
 */
function detailOf({ account, sub }: Found): SubDetail {
  const { subject, queue, sid, max, delivered, owner } = sub;
  const shown = owner instanceof Connection ? owner.account : account;
  const cid = owner instanceof Connection ? owner.id : 0;
  const detail = { subject, queue, sid, msgs: delivered, max };
  return buildSubDetail(detail, cid, shown.name, accountNameTag(shown));
}
