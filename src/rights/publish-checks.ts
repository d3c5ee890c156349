/** The checks of messages that a stream may store: the keys of buckets, and headers that make a stream do more than store. */
import { isOfJetStream } from '../auth/rights.ts';
import { textOf } from '../base/foreign-json.ts';
import { HeaderScan, headers } from '../jetstream/stream/header-scan.ts';
import { isSubsetMatch, subjectsCollide } from '../subject/match.ts';
import { wireSubject } from '../subject/tokens.ts';
import { isValidSubject } from '../subject/validate.ts';
import { type Allowance, destinationError, type Inquiry, refuse } from './inquiry.ts';
import { mqttPrefixes } from './policy.ts';
import { checkRemoves, checkRollup } from './removal-checks.ts';
import { transformOf } from './stream-contents.ts';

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
  return { ...checkHeaders(inquiry, subject), rule: rule ?? '' };
}

/** Any other subject. The lists of subjects have allowed it. */
export function checkMessage(inquiry: Inquiry): Allowance {
  const { policy, request } = inquiry;
  const prefix = mqttPrefixes.find((one) => request.subject.startsWith(one));
  const denial = prefix && policy.barred.covering(request.subject.slice(prefix.length));
  if (denial) refuse(`MQTT devices would get it on a subject that ${denial.rule} covers`);
  const { reply } = request;
  const { hasRights, permissions } = policy;
  if (hasRights && reply !== '' && (isOfJetStream(reply) || !permissions.canSubscribe(reply)))
    inquiry.checkDestination('the reply subject', reply);
  const allowance = checkHeaders(inquiry, request.subject);
  // Only the deliveries that a leaf node passes on have a reply subject of JetStream.
  const error =
    reply === '' || reply.startsWith('$JS.') ? undefined : destinationError(policy, reply);
  if (error === undefined) return allowance;
  if (allowance.review) refuse(`the reply subject "${reply}" ${error}`);
  return { rule: '', ackError: `a stream would acknowledge it on "${reply}", which ${error}` };
}

function checkHeaders(inquiry: Inquiry, subject: string): Allowance {
  const { policy, request, scope } = inquiry;
  if (request.header === undefined || !hasOrders(request.header, 0, request.header.length))
    return { rule: '' };
  for (const slot of [headers.scheduleTarget, headers.scheduler]) {
    const target = scan.text(slot);
    const isOwnKey = scope?.writes.covering(target) && !policy.barred.touching(target);
    const error = target === '' || isOwnKey ? undefined : destinationError(policy, target);
    if (error !== undefined) refuse(`the subject "${target}" of the schedule ${error}`);
  }
  const source = scan.text(headers.scheduleSource);
  if (source !== '') checkScheduleSource(inquiry, isValidSubject(source) ? source : '>');
  const [rollup, isCounted] = [scan.text(headers.rollup).toLowerCase(), scan.has(headers.incr)];
  if (rollup !== '' && rollup !== 'sub') checkRollup(inquiry, subject);
  if (rollup !== 'sub' && !isCounted) return { rule: '' };
  const [config] = request.here?.streamsOn(subject) ?? [];
  const stream = config === undefined ? inquiry.place.stream : wireSubject(textOf(config.name));
  const { src, dest } = transformOf(config?.subject_transform);
  const stored = dest !== undefined && subjectsCollide(src, subject) ? dest : subject;
  // Who may publish to a subject may replace its messages, but not those of another one.
  const isReplacing = rollup === 'sub' && stored !== subject;
  if (isReplacing && (policy.hidden.touching(stored) ?? policy.barred.touching(stored)))
    checkRemoves(inquiry, stored, stream);
  const mayRead = !policy.hasRights || policy.scopeOf(stream).reads.covering(stored);
  if (!isCounted || request.reply === '' || (mayRead && !policy.hidden.touching(stored)))
    return { rule: '' };
  if (request.reply.endsWith('.$FI'))
    refuse('a fast batch would show the value of a counter that the user may not read');
  return { rule: '', review: 'counter' };
}

/** The stream of an ordinary subject is not known here, so the user must be allowed to get the source by subscribing. */
function checkScheduleSource({ policy, scope }: Inquiry, source: string): void {
  const denial = policy.hidden.touching(source);
  if (denial !== undefined) refuse(`the source "${source}" is denied by ${denial.rule}`);
  if (!policy.hasRights || scope?.reads.covering(source)) return;
  const managing = policy.permissions.rights!.granted.filter(({ verb }) => verb === 'manage');
  const isManaged = managing.some(({ part }) => part !== '' && isSubsetMatch(source, part));
  if (!policy.permissions.canSubscribe(source) && !isManaged)
    refuse(`the user may not subscribe to "${source}", the source of the schedule`);
}
