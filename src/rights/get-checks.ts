/** The checks of requests for stored messages. Where a request does not tell the subject, its response is screened or reviewed. */
import { textOf } from '../base/foreign-json.ts';
import { shapes } from '../jetstream/api/request-shapes.ts';
import { decodeDirectRequest } from '../jetstream/stream/direct/direct-request.ts';
import { isValidSubject } from '../subject/validate.ts';
import { type Allowance, filterOf, type Inquiry, type Review, refuse } from './inquiry.ts';
import { checkReads, isLeftToScreen } from './stream-checks.ts';
import { checkContents } from './stream-contents.ts';

const validOrAll = (filter: string): string => (isValidSubject(filter) ? filter : '>');

export function checkGet(inquiry: Inquiry): Allowance {
  const { seq, last_by_subj, next_by_subj, start_time } = inquiry.decode(shapes.msgGet);
  const [last, next] = [textOf(last_by_subj), textOf(next_by_subj)];
  // With members that contradict each other, a server of another version might go by the other one.
  const isLast = next === '' && !seq && !start_time;
  return checkOne(inquiry, filterOf(isLast ? last : last === '' && next), 'message');
}

export function checkDirectGet(inquiry: Inquiry): Allowance {
  const { request, place } = inquiry;
  if (request.payload.length === 0) return checkOne(inquiry, validOrAll(place.rest), 'direct');
  const asked = decodeDirectRequest(request.payload);
  if (asked === undefined) return checkOne(inquiry, '>', 'direct', false);
  const { seq, lastBySubject, nextBySubject, multiLast, startTimeNs, batch, noHeaders } = asked;
  const named = [place.rest, lastBySubject, ...multiLast].filter((one) => one !== '');
  const startsElsewhere = seq !== 0 || startTimeNs !== undefined;
  const filters = [...named, ...(nextBySubject === '' ? [] : [nextBySubject])].map(validOrAll);
  if (filters.length === 0 || (named.length > 0 && startsElsewhere)) filters.push('>');
  // Without headers, the response does not tell its subject.
  if (batch === 0 && multiLast.length === 0)
    return checkOne(inquiry, filters.length === 1 ? filters[0]! : '>', 'direct', !noHeaders);
  const rule = checkReads(inquiry, place.stream, filters);
  checkContents(inquiry, { filters }, 'ask for subjects that leave them out');
  return isLeftToScreen(inquiry, filters, !noHeaders) ? { rule } : { rule, review: 'direct' };
}

function checkOne(inquiry: Inquiry, filter: string, review: Review, isTold = true): Allowance {
  const { policy, scope, place } = inquiry;
  const denial = policy.hidden.covering(filter);
  if (denial !== undefined) refuse(`"${filter}" is denied by ${denial.rule}`);
  const rule = scope?.reads.touching(filter)?.rule ?? checkReads(inquiry, place.stream, [filter]);
  return isLeftToScreen(inquiry, [filter], isTold) ? { rule } : { rule, review };
}
