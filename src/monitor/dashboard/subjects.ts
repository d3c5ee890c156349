/**
 * /ui/subjects: one level of the tree of subscribed subjects: the accounts, or in `account` the tokens behind `prefix`.
 * Its rates are deliveries. What is published is not counted by subject: that would slow down every message, and tell
 * keys and inboxes to people who have not logged in.
 */
import type { Account } from '../../account/account.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { Query } from '../query.ts';
import type { Dashboard } from './dashboard.ts';
import type { SubjectRow } from './documents.ts';
import { entriesPerStep, type ListRules, listPage } from './list-page.ts';
import { addRates } from './rate-meter.ts';

export interface Found {
  readonly account: Account;
  readonly sub: Subscription;
}

/** Left out unless `system` is asked for. */
const systemSubject = /^(\$(SYS|JS|JSC|NRG|LDS|GR)|_R_|_GR_)\./;

const rules: ListRules<SubjectRow, SubjectRow> = {
  keys: {
    name: (row) => row.name,
    rate: (row) => row.rate,
    msgs: (row) => row.msgs,
    subscriptions: (row) => row.subscriptions,
  },
  textOf: (row) => row.name,
  rowOf: (row) => row,
};

export function buildSubjects(from: Dashboard, query: Query) {
  const [name, prefix, system] = [
    query.text('account'),
    query.latin1('prefix'),
    query.bool('system'),
  ];
  const accounts = [...from.context.accounts()].filter((one) => name === '' || one.name === name);
  const found = subscriptionsOf(
    accounts,
    (subject) => subject.startsWith(prefix) && (system || !systemSubject.test(subject)),
  );
  return listPage(summed(from, found, name === '' ? undefined : prefix), rules, query);
}

/** With an undefined at the end of each step. */
export function* subscriptionsOf(
  accounts: readonly Account[],
  isWanted: (subject: string) => boolean,
  piecesOf = (account: Account): Iterable<readonly Subscription[]> => account.sublist.pieces(),
): Generator<Found | undefined> {
  let looked = 0;
  for (const account of accounts) {
    for (const piece of piecesOf(account)) {
      for (const sub of piece) {
        if (isWanted(sub.subject)) yield { account, sub };
        if (++looked % entriesPerStep === 0) yield undefined;
      }
    }
  }
}

function* summed(
  { rates }: Dashboard,
  all: Iterable<Found | undefined>,
  prefix: string | undefined,
): Generator<SubjectRow | undefined> {
  const rows = new Map<string, SubjectRow>();
  for (const found of all) {
    if (found === undefined) {
      yield undefined;
      continue;
    }
    const { sub } = found;
    const [name, hasChildren] = branchOf(found, prefix);
    const row = rows.get(name) ?? { name, subscriptions: 0, msgs: 0, rate: undefined, hasChildren };
    rows.set(name, row);
    row.subscriptions++;
    row.msgs += sub.delivered;
    row.rate = addRates(row.rate, rates.delivered.of(sub, sub.delivered));
    row.hasChildren ||= hasChildren;
  }
  yield* rows.values();
}

function branchOf(
  { account, sub }: Found,
  prefix: string | undefined,
): [name: string, hasChildren: boolean] {
  if (prefix === undefined) return [account.name, true];
  const end = sub.subject.indexOf('.', prefix.length);
  return [utf8FromLatin1(sub.subject.slice(prefix.length, end < 0 ? undefined : end)), end >= 0];
}
