/** Whatever removes or replaces stored messages is decided here: deletes, purges, lower limits, rollups, and consumers that use messages up. */
import { type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../base/go-json.ts';
import { shapes } from '../jetstream/api/request-shapes.ts';
import { wireSubject } from '../subject/tokens.ts';
import { filterOf, type Inquiry, refuse } from './inquiry.ts';
import { isData } from './policy.ts';
import { checkContents, configOf, filtersOf, findDenied } from './stream-contents.ts';

const limits = ['max_msgs', 'max_bytes', 'max_age', 'max_msgs_per_subject'];

/** Refuses unless the user may remove all messages of the stream that match the filter. Returns the rule. */
export function checkRemoves(inquiry: Inquiry, filter = '>', name?: string): string {
  const { policy, place } = inquiry;
  const stream = name ?? place.stream;
  const scope = policy.hasRights ? policy.scopeOf(stream) : undefined;
  // Clients purge to remove the chunks of an object, and the markers of deleted keys.
  const rule = scope === undefined ? '' : (scope.manages ?? scope.purges.covering(filter)?.rule);
  if (rule === undefined) refuse(`this needs "manage" on the stream "${stream}"`);
  const search = { denials: policy.unremovable, filters: [filter], depth: 'certain' } as const;
  const origin = { ...place, stream };
  checkContents(inquiry, { ...search, origin }, 'the user may not remove them');
  return rule;
}

export function checkPurge(inquiry: Inquiry): string {
  // JetStream ignores a body that does not begin like JSON, and then purges everything.
  const isObject = /^[ \t\n\r]*\{/.test(inquiry.request.payload.latin1Slice());
  const body = isObject ? inquiry.decode(shapes.purge, inquiry.policy.hasRights) : {};
  return checkRemoves(inquiry, filterOf(body.filter));
}

export function checkDeletesOne(inquiry: Inquiry): void {
  const { policy, place } = inquiry;
  const { seq, tnatsd_give_up } = inquiry.decode(shapes.msgDelete);
  if (!findDenied(inquiry, { denials: policy.unremovable, depth: 'certain' })) return;
  const { message } = inquiry.ask(`STREAM.MSG.GET.${place.stream}`, goJson({ seq })) ?? {};
  const subject = wireSubject(textOf(objectOf(message).subject));
  if (subject === '' || listOf(tnatsd_give_up).length > 0) checkRemoves(inquiry);
  const denial = policy.hidden.matching(subject) ?? policy.barred.matching(subject);
  if (denial !== undefined) refuse(`the message is denied by ${denial.rule}`);
}

/** An update removes messages through its limits or retention, and through the rollups that a new source brings. */
export function checkUpdate(inquiry: Inquiry, config: Json): void {
  const old = configOf(inquiry, inquiry.place, inquiry.policy.unremovable.some(isData)) ?? {};
  const limitOf = (value: unknown): number => (Number(value) > 0 ? Number(value) : Infinity);
  const namesOf = ({ sources }: Json) => listOf(sources).map((one) => objectOf(one).name);
  if (
    limits.some((key) => limitOf(config[key]) < limitOf(old[key])) ||
    (config.retention ?? 'limits') !== (old.retention ?? 'limits') ||
    (config.allow_rollup_hdrs && namesOf(config).some((name) => !namesOf(old).includes(name)))
  )
    checkRemoves(inquiry);
}

/** For a rollup of the whole stream that stores the subject. */
export function checkRollup(inquiry: Inquiry, subject: string): void {
  const { policy, place, request } = inquiry;
  if (checkRollupsOn(inquiry, subject) || !(policy.hasRights || policy.unremovable.some(isData)))
    return;
  if (place.stream === '' && request.here?.isOnlyForClients(subject)) return;
  const body = goJson({ subject: utf8FromLatin1(subject) });
  const [named] = place.stream === '' ? listOf(inquiry.ask('STREAM.NAMES', body)?.streams) : [];
  const stream = place.stream || wireSubject(textOf(named));
  if (stream === '') refuse(`the rollup could empty a stream that this server cannot find`);
  checkRemoves(inquiry, '>', stream);
}

/** A message that a stream or consumer passes on keeps its rollup. False if no stream of this JetStream listens there. */
export function checkRollupsOn(inquiry: Inquiry, filter: string): boolean {
  const configs = inquiry.request.here?.streamsOn(filter) ?? [];
  for (const { name, allow_rollup_hdrs } of configs)
    if (allow_rollup_hdrs) checkRemoves(inquiry, '>', wireSubject(textOf(name)));
  return configs.length > 0;
}

/** In a work queue or a stream with interest retention, messages go when their consumer acknowledges them, skips them or is deleted. */
export function checkUsesUp(inquiry: Inquiry, consumer: string, mayBeNew = false): void {
  const { policy, place, request } = inquiry;
  // An acknowledgement waits for as little as possible, because its client may flush and close at once.
  const isAck = request.subject.startsWith('$JS.ACK.');
  const mayAsk = !isAck || request.here?.leadsToConsumer(request.subject) === true;
  const config = configOf(inquiry, place, mayAsk && policy.unreadable.some(isData));
  const [retention, depth] = [
    config?.retention ?? 'limits',
    isAck ? 'configured' : 'stored',
  ] as const;
  if (retention === 'limits' || !findDenied(inquiry, { depth })) return;
  const subject = `CONSUMER.INFO.${place.stream}.${consumer}`;
  if (mayBeNew && objectOf(inquiry.ask(subject)?.error).code === 404) return;
  const filters = filtersOf(objectOf(inquiry.learn(subject).config));
  checkContents(inquiry, { filters, depth }, 'this could remove them');
}
