/** The checks of messages that a stream may store: the keys of buckets, and headers that make a stream do more than store. */
import { isOfJetStream } from '../auth/rights.ts';
import { HeaderScan, headers } from '../jetstream/stream/header-scan.ts';
import { isValidSubject } from '../subject/validate.ts';
import { type Allowance, destinationError, type Inquiry, refuse } from './inquiry.ts';
import { mqttPrefixes, type Policy } from './policy.ts';

const scan = new HeaderScan();
const ordering = [
  headers.rollup,
  headers.incr,
  headers.scheduleTarget,
  headers.scheduleSource,
  headers.scheduler,
].reduce((bits: number, slot) => bits | (1 << slot), 0);

/** Hot: whether the header block in `buffer[start, end)` needs `checkHeaders`. */
export function hasOrders(buffer: Buffer, start: number, end: number): boolean {
  scan.scan(buffer, start, end);
  return (scan.found & ordering) !== 0;
}

/** `subject` begins with `$KV.` or `$O.`. It may have come with the prefix of a domain, which the lists of subjects do not see through. */
export function checkWrite(inquiry: Inquiry, subject: string): Allowance {
  const { policy, scope } = inquiry;
  const denial = policy.barred.covering(subject);
  if (denial !== undefined) refuse(`"${subject}" is denied by ${denial.rule}`);
  const rule =
    scope &&
    (scope.writes.covering(subject)?.rule ?? refuse(`no right allows writing "${subject}"`));
  checkHeaders(inquiry, subject);
  return { rule: rule ?? '' };
}

/** Any other subject. The lists of subjects have allowed it. */
export function checkMessage(inquiry: Inquiry): Allowance {
  const { policy, request } = inquiry;
  const prefix = mqttPrefixes.find((one) => request.subject.startsWith(one));
  const denial = prefix && policy.barred.covering(request.subject.slice(prefix.length));
  if (denial) refuse(`MQTT devices would get it on a subject that ${denial.rule} covers`);
  const { reply } = request;
  if (policy.hasRights && reply !== '' && !isOwnReply(policy, reply))
    inquiry.checkDestination('the reply subject', reply);
  checkHeaders(inquiry, request.subject);
  // Only the deliveries that a leaf node passes on have a reply subject of JetStream.
  const error =
    reply === '' || reply.startsWith('$JS.') ? undefined : destinationError(policy, reply);
  if (error === undefined) return { rule: '' };
  return { rule: '', ackError: `a stream would acknowledge it on "${reply}", which ${error}` };
}

function isOwnReply({ permissions }: Policy, reply: string): boolean {
  return !isOfJetStream(reply) && permissions.canSubscribe(reply);
}

function checkHeaders(inquiry: Inquiry, subject: string): void {
  const { policy, request, scope } = inquiry;
  if (request.header === undefined || !hasOrders(request.header, 0, request.header.length)) return;
  for (const slot of [headers.scheduleTarget, headers.scheduler]) {
    const target = scan.text(slot);
    const isOwnKey = scope?.writes.covering(target) && !policy.barred.touching(target);
    const error = target === '' || isOwnKey ? undefined : destinationError(policy, target);
    if (error !== undefined) refuse(`the subject "${target}" of the schedule ${error}`);
  }
  const source = scan.text(headers.scheduleSource);
  if (source !== '') checkScheduleSource(inquiry, isValidSubject(source) ? source : '>');
  const counter = scan.has(headers.incr) && request.reply !== '' && policy.denied.covering(subject);
  if (counter) refuse(`the response would have the counter's value, which ${counter.rule} covers`);
  const isWhole = scan.has(headers.rollup) && scan.text(headers.rollup).toLowerCase() !== 'sub';
  if (isWhole && policy.hasRights && !managesStreamOf(inquiry, subject))
    refuse('a rollup of the whole stream needs "manage"');
}

/** The stream of an ordinary subject is not known here, so the user must be allowed to get the source by subscribing. */
function checkScheduleSource({ policy, scope }: Inquiry, source: string): void {
  const denial = policy.hidden.touching(source);
  if (denial !== undefined) refuse(`the source "${source}" is denied by ${denial.rule}`);
  if (!policy.hasRights || scope?.reads.covering(source)) return;
  if (!policy.permissions.canSubscribe(source) && !isManaged(policy, source))
    refuse(`the user may not subscribe to "${source}", the source of the schedule`);
}

function managesStreamOf({ policy, scope }: Inquiry, subject: string): boolean {
  return scope?.manages !== undefined || isManaged(policy, subject);
}

function isManaged({ managed }: Policy, subject: string): boolean {
  return managed.covering(subject) !== undefined;
}
