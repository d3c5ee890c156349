/**
 * The checks of requests about consumers. A consumer that a user creates with `read` is a reader. The server writes the user's name into
 * its metadata, so every server can tell whose it is, also after a restart.
 */
import { type Json, listOf, objectOf, textOf } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import { consumerRequestShape } from '../jetstream/config/config-shapes.ts';
import { deadLetterKey, deadLetterPrefix } from '../jetstream/config/feature-keys.ts';
import { wireSubject } from '../subject/tokens.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import { flatConfigIn } from './flat-create.ts';
import {
  type Allowance,
  errorIn,
  filterOf,
  type Inquiry,
  Interruption,
  refuse,
} from './inquiry.ts';
import { checkLeavesMessages, checkReads } from './stream-checks.ts';
import { checkContents } from './stream-contents.ts';

/** Not below `tnatsd.`, where earlier versions refuse keys that they do not know. */
export const ownerKey = 'tnatsd_owner';

export const ownerOf = (info: Json): string =>
  textOf(objectOf(objectOf(info.config).metadata)[ownerKey]);

function filtersOf({ filter_subject, filter_subjects }: Json): string[] {
  const filters = [...(filter_subject ? [filter_subject] : []), ...listOf(filter_subjects)];
  return filters.length === 0 ? ['>'] : filters.map(filterOf);
}

export function checkCreate(inquiry: Inquiry): Allowance {
  const { scope, request } = inquiry;
  if (scope !== undefined && scope.manages === undefined) return checkCreateReader(inquiry);
  const config =
    flatConfigIn(request.payload) ?? objectOf(inquiry.decode(consumerRequestShape).config);
  return { rule: checkConfig(inquiry, config) };
}

const metadataOf = ({ metadata }: Json) => metadata as ReadonlyMap<string, string> | undefined;

/** All that the request gives, of which the first counts. */
function namesOf({ place }: Inquiry, { name, durable_name }: Json): string[] {
  const names = [place.consumer, wireSubject(textOf(name)), wireSubject(textOf(durable_name))];
  return names.filter((one) => one !== '');
}

/** Returns the rule that allows the filters. */
function checkConfig(inquiry: Inquiry, config: Json): string {
  const { place } = inquiry;
  const filters = filtersOf(config);
  const rule = checkReads(inquiry, place.stream, filters);
  const to = wireSubject(textOf(config.deliver_subject));
  if (to !== '') inquiry.checkDestination('the deliver subject', to);
  checkNotStored(inquiry, to);
  if ((metadataOf(config)?.get(deadLetterKey.name) ?? 'none') !== 'none')
    checkDeadLetters(inquiry, namesOf(inquiry, config)[0] ?? '');
  const advice = 'give the consumer a filter that leaves them out';
  checkContents(inquiry, place, { filters, depth: 'stored', advice });
  return rule;
}

function checkCreateReader(inquiry: Inquiry): Allowance {
  const { place } = inquiry;
  const body = inquiry.decode(consumerRequestShape, true);
  const config = objectOf(body.config);
  const rule = checkConfig(inquiry, config);
  const [name = '', ...others] = namesOf(inquiry, config);
  if (config.direct || config.sourcing) refuse('only mirrors and sources use such a consumer');
  if (others.some((one) => one !== name)) refuse('the consumer has two names');
  checkLeavesMessages(inquiry, place.stream, place.api);
  // If another user creates it first, "create" fails instead of changing theirs.
  if (!existsAsOwn(inquiry, name) && body.action !== 'update') body.action = 'create';
  else if (body.action === 'update') inquiry.learn(`CONSUMER.INFO.${place.stream}.${name}`);
  config.metadata = new Map(metadataOf(config)).set(ownerKey, inquiry.request.owner);
  return { rule, payload: Buffer.from(goJson({ ...body, config })) };
}

/** A stream stores a delivery under the subject of the message, and not under the subject that it was sent to. */
function checkNotStored({ policy, request }: Inquiry, to: string): void {
  if (to === '' || !policy.limitsWrites || to.startsWith('_INBOX') || !request.isStored?.(to))
    return;
  refuse(
    `a stream listens on "${to}", and could store the messages under subjects that the user may not publish to; use a source`,
  );
}

function checkDeadLetters({ policy, scope, place }: Inquiry, consumer: string): void {
  if (scope !== undefined && scope.manages === undefined)
    refuse(`dead letters need "manage" on the stream "${place.stream}"`);
  const denial = policy.barred.touching(`${deadLetterPrefix(place.stream, consumer || '*')}>`);
  if (denial !== undefined) refuse(`its dead letters are denied by ${denial.rule}`);
}

/** Refuses if the consumer is another user's. */
function existsAsOwn(inquiry: Inquiry, name: string): boolean {
  if (name.includes('.') || !isValidLiteralSubject(name)) return false;
  const subject = `CONSUMER.INFO.${inquiry.place.stream}.${name}`;
  const response = inquiry.ask(subject);
  if (response !== undefined && errorIn(response)?.code === 404) return false;
  checkOwner(inquiry, inquiry.learn(subject), name);
  return true;
}

function checkOwner({ request, place }: Inquiry, info: Json, name: string): void {
  if (ownerOf(info) !== request.owner)
    refuse(
      `the consumer "${place.stream}.${name}" is not a reader of this user, and no right names it`,
    );
}

/** The user's own reader, or any consumer of a stream that it manages. */
export function checkOwns(inquiry: Inquiry): Allowance {
  const { scope, place } = inquiry;
  if (scope === undefined) return { rule: '' };
  if (scope.manages !== undefined) return { rule: scope.manages };
  const [first] = scope.reads.entries;
  if (first === undefined) {
    const needed =
      scope.works(place.consumer) === undefined ? '"work" on the consumer' : '"manage" for';
    refuse(`this needs ${needed} "${place.stream}.${place.consumer}"`);
  }
  checkOwner(inquiry, inquiry.learn(infoOf(inquiry)), place.consumer);
  return { rule: first.rule };
}

/** The same, or a consumer that the user may work on. */
export function checkUses(inquiry: Inquiry): Allowance {
  const rule = inquiry.scope?.works(inquiry.place.consumer);
  return rule === undefined ? checkOwns(inquiry) : { rule };
}

export function checkPull(inquiry: Inquiry): Allowance {
  const { policy, scope, place, request } = inquiry;
  checkNotStored(inquiry, request.reply);
  const allowance = checkUses(inquiry);
  const filters = (): string[] => filtersOf(objectOf(inquiry.learn(infoOf(inquiry)).config));
  // A reload may have narrowed the right since the reader was created.
  if (scope !== undefined && (scope.works(place.consumer) ?? scope.manages) === undefined)
    checkReads(inquiry, place.stream, filters());
  if (policy.denied.isEmpty) return allowance;
  try {
    const advice = 'use a consumer whose filter leaves them out';
    checkContents(inquiry, place, { filters: filters(), depth: 'configured', advice });
    return allowance;
  } catch (error) {
    const outcome = error instanceof Interruption ? error.outcome : undefined;
    const isUnknown = outcome !== undefined && 'code' in outcome && outcome.code !== 403;
    // Workers must not fail while a leader is elected. Each delivery to their inbox is still checked.
    if (!isUnknown || !request.reply.startsWith('_INBOX')) throw error;
    return { rule: allowance.rule, isProvisional: outcome.code === 503 ? 'unanswered' : 'missing' };
  }
}

const infoOf = ({ place }: Inquiry): string => `CONSUMER.INFO.${place.stream}.${place.consumer}`;
