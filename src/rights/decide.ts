/**
 * Decides one message of a user with denials or rights. It is a pure function: where it needs to know a stream or consumer, it returns
 * the question, and is called again with the response among the facts. The server and `tnatsd permissions` both use it.
 */
import { isOfJetStream } from '../auth/rights.ts';
import {
  type Allowance,
  type Facts,
  forbidden,
  Inquiry,
  Interruption,
  type Place,
  type Question,
  type Refusal,
  type Request,
  refuse,
  usualApi,
} from './inquiry.ts';
import type { Policy } from './policy.ts';
import { checkMessage } from './publish-checks.ts';
import { apiRows, nextRow, otherRows, type Row } from './request-table.ts';

export type Verdict = Allowance | Refusal | Question;

export const isRefusal = (verdict: Verdict): verdict is Refusal => 'reason' in verdict;
export const isQuestion = (verdict: Verdict): verdict is Question => 'body' in verdict;

/** The row of a request, and the names in its subject. */
export interface Located {
  readonly row: Row;
  readonly place: Place;
}

export const noFacts: Facts = new Map();

/** A stream or a domain can be named `API`, so `$JS.ACK.API.…` is tried as an acknowledgement first. */
const apiPrefix = /^\$JS\.(?:API|[^.]+\.API)(?=\.)/;
const [apiPatterns, otherPatterns] = [apiRows.map(patternOf), otherRows.map(patternOf)];

function patternOf(row: Row): { row: Row; form: RegExp } {
  const source = row.pattern
    .replace(/[$.]/g, '\\$&')
    .replaceAll('*', '[^.]+')
    .replace(/\.>$/, '.(?<rest>.+)')
    .replace(/(?<!\?)<\w+>/g, '(?$&[^.]+)');
  return { row, form: new RegExp(`^${source}$`, 's') };
}

const messageRow: Row = { pattern: '>', form: 'json', lasts: false, check: checkMessage };
export const unknownRow: Row = {
  pattern: '$JS.>',
  form: 'json',
  lasts: false,
  check: (inquiry) =>
    inquiry.policy.hasRights ? refuse('no right allows this request') : checkMessage(inquiry),
};

export function locate({ subject, api, payload }: Request): Located {
  const nowhere = { api: api ?? usualApi, stream: '', consumer: '', rest: '' };
  if (!isOfJetStream(subject)) return { row: messageRow, place: nowhere };
  if (/\.\.|\.$/.test(subject)) return { row: unknownRow, place: nowhere };
  const other = find(otherPatterns, subject, nowhere.api);
  if (other !== undefined) {
    const asksForNext = subject.startsWith('$JS.ACK.') && payload.latin1Slice().startsWith('+NXT');
    return asksForNext ? { row: nextRow, place: other.place } : other;
  }
  const prefix = apiPrefix.exec(subject)?.[0];
  const found = prefix && find(apiPatterns, subject.slice(prefix.length + 1), api ?? prefix);
  return found || { row: unknownRow, place: nowhere };
}

function find(patterns: typeof apiPatterns, subject: string, api: string): Located | undefined {
  const found = patterns.find(({ form }) => form.test(subject));
  if (found === undefined) return undefined;
  const { stream = '', consumer = '', rest = '' } = found.form.exec(subject)!.groups ?? {};
  const [, kind, store] = /^\$(KV|O)\.([^.]+)/.exec(subject) ?? [];
  const name = kind === undefined ? stream : `${kind === 'KV' ? 'KV' : 'OBJ'}_${store}`;
  return { row: found.row, place: { api, stream: name, consumer, rest } };
}

/** For a user without rights, and for subjects that are not JetStream's, the lists of subjects must have allowed the message. */
export function decide(
  policy: Policy,
  request: Request,
  facts: Facts,
  { row, place }: Located = locate(request),
): Verdict {
  const { subject, reply } = request;
  const isOrdinary = row === messageRow || row === unknownRow;
  const denial = policy.hasRights ? policy.barred.covering(subject) : undefined;
  if (denial !== undefined) return forbidden(`the subject is denied by ${denial.rule}`);
  const inquiry = new Inquiry(policy, request, place, facts);
  try {
    // JetStream would publish there, and a stream might store that.
    if (reply !== '' && !isOrdinary) inquiry.checkDestination('the reply subject', reply);
    return row.check(inquiry);
  } catch (error) {
    if (error instanceof Interruption) return error.outcome;
    throw error;
  }
}
