/** What `tnatsd permissions` and `tnatsd -t` say about users. They have no running server, so a verdict can be "it depends". */
import { clientMaySubscribe, PermissionSet } from '../auth/permissions.ts';
import { isOfJetStream, isPrivateInbox, type Right, rightText } from '../auth/rights.ts';
import { goQuote } from '../base/go-quote.ts';
import type { Options } from '../options/types.ts';
import { isSubsetMatch, subjectsCollide } from '../subject/match.ts';
import { wireSubject } from '../subject/tokens.ts';
import { decide, isQuestion, isRefusal, noFacts } from './decide.ts';
import type { Review } from './inquiry.ts';
import { policyOf } from './policy.ts';

export interface Explanation {
  readonly verdict: 'allowed' | 'refused' | 'depends';
  /** A wire string, like the texts of rules. */
  readonly reason: string;
}

type Entries = readonly string[] | undefined;

const namedMax = 20;

const reviewTexts: Readonly<Record<Review, string>> = {
  message: 'the user gets the message only if it may read its subject',
  direct: 'the user gets the message only if it may read its subject',
  counter: 'the response leaves out a value that the user may not read',
  subjects: 'the response lists only the subjects that the user may read',
  streams: 'the list has only the streams that a right names',
  consumers: "the list has only the user's readers, and the consumers that a right names",
};

const jobs: Readonly<Record<Right['verb'], string>> = {
  read: 'get, list and watch, with readers of its own',
  write: 'write',
  manage: 'create, change, purge, delete and read, with all consumers',
  work: 'take and acknowledge messages',
};

const publishable = ({ rights, source }: PermissionSet) =>
  rights?.publishable ?? source.publish?.allow;

/** Rows of a table: what the user may do, and the rule. */
export function describePermissions(permissions: PermissionSet | undefined): string[][] {
  if (permissions === undefined) return [['everything', 'the user has no permissions block']];
  const { source, rights, response } = permissions;
  const listOf = (entries: Entries, otherwise: string): string =>
    entries?.length ? entries.map(wireSubject).join(', ') : otherwise;
  const rows = [
    ['publish', listOf(publishable(permissions), rights || response ? 'nothing' : 'everything')],
    ['subscribe', listOf(source.subscribe?.allow, rights ? 'only its own inboxes' : 'everything')],
  ];
  if (response) rows.push(['respond', 'to the requests that it receives']);
  if (source.publish?.deny?.length)
    rows.push(['never publish', `${listOf(source.publish.deny, '')}, also not through a stream`]);
  if (source.subscribe?.deny?.length)
    rows.push(['never read', `${listOf(source.subscribe.deny, '')}, also not from a stream`]);
  for (const right of rights?.granted ?? []) {
    const isStore = right.verb === 'write' && right.kind !== 'streams';
    rows.push([rightText(right), isStore ? 'write, delete and read' : jobs[right.verb]]);
  }
  if (rights === undefined) rows.push(['JetStream', 'the requests that "publish" allows']);
  return rows;
}

export function explainPublish(
  permissions: PermissionSet | undefined,
  subject: string,
  payload: Buffer,
): Explanation {
  if (permissions === undefined)
    return { verdict: 'allowed', reason: 'the user has no permissions block' };
  const policy = policyOf(permissions);
  const usesList = !policy.hasRights || !isOfJetStream(subject);
  if (usesList && !permissions.canPublish(subject))
    return refusedByList('publish', permissions.source.publish?.deny, subject);
  const request = { subject, api: undefined, reply: '', header: undefined, payload, owner: '' };
  const verdict = decide(policy, request, noFacts);
  if (isRefusal(verdict)) return { verdict: 'refused', reason: verdict.reason };
  if (isQuestion(verdict)) {
    const what = verdict.subject.includes('.CONSUMER.INFO.')
      ? "the consumer's filter and owner"
      : "the stream's subjects and retention";
    return {
      verdict: 'depends',
      reason: `on ${what}, which the server gets from ${verdict.subject}`,
    };
  }
  const rule = verdict.rule || allowingRule('publish', publishable(permissions), subject);
  const { review } = verdict;
  return { verdict: 'allowed', reason: review ? `${rule}; ${reviewTexts[review]}` : rule };
}

export function explainSubscribe(
  permissions: PermissionSet | undefined,
  subject: string,
): Explanation {
  const { allow, deny } = permissions?.source.subscribe ?? {};
  if (!clientMaySubscribe(permissions, subject, ''))
    return refusedByList('subscribe', deny, subject);
  const isInbox = permissions?.rights !== undefined && isPrivateInbox(subject);
  const rule = isInbox
    ? 'every user with rights may use such an inbox'
    : allowingRule('subscribe', allow, subject);
  const isFiltered = permissions?.denyFilterFor(subject) !== undefined;
  return {
    verdict: 'allowed',
    reason: isFiltered ? `${rule}; denied subjects are left out` : rule,
  };
}

const entryFor = (entries: Entries, subject: string): string | undefined =>
  entries?.map(wireSubject).find((entry) => isSubsetMatch(subject, entry));

function allowingRule(list: string, allow: Entries, subject: string): string {
  const entry = entryFor(allow, subject);
  return entry === undefined ? `no ${list} rule forbids it` : `${list}: "${entry}"`;
}

function refusedByList(list: string, deny: Entries, subject: string): Explanation {
  const entry = entryFor(deny, subject);
  const reason = entry ? `${list}: { deny: "${entry}" }` : `no ${list} rule allows it`;
  return { verdict: 'refused', reason };
}

/** Names the users of the configuration who may use JetStream, and whose denials restrict them there. Undefined if there are none. */
export function denialNote(options: Options): string | undefined {
  if (!options.jetstream.enabled) return undefined;
  const holders = [
    ...[...options.users, ...options.nkeys].map(({ username, nkey, permissions }) => ({
      name: goQuote(username || nkey),
      permissions,
    })),
    ...options.oidc.flatMap(({ rules, issuer }) =>
      rules.map(({ permissions }, i) => ({
        name: `rule ${i + 1} of ${goQuote(issuer)}`,
        permissions,
      })),
    ),
  ];
  const names = holders
    .filter(({ permissions }) => permissions && isRestricted(new PermissionSet(permissions)))
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return `Denied subjects also apply to stored messages and to what streams publish, for ${names.slice(0, namedMax).join(', ')}${more}. "tnatsd permissions" shows the rules of each user.`;
}

function isRestricted(permissions: PermissionSet): boolean {
  const { denied, barredData, hasRights } = policyOf(permissions);
  if (hasRights || (denied.isEmpty && barredData === undefined)) return false;
  const { publish, response } = permissions.source;
  if (publish?.deny?.some((entry) => isSubsetMatch('$JS.>', entry))) return false;
  if (!publish?.allow?.length) return response === undefined;
  return publish.allow.some((entry) => subjectsCollide(entry, '$JS.>'));
}
