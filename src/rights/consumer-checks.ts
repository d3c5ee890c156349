/**
 * The checks of requests about consumers. A consumer that a user creates with `read` is a reader. The server writes the user's name into
 * its metadata, so every server can tell whose it is, also after a restart.
 */
import { type Json, objectOf, textOf } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import { consumerRequestShape } from '../jetstream/config/config-shapes.ts';
import { deadLetterKey, deadLetterPrefix } from '../jetstream/config/feature-keys.ts';
import { wireSubject } from '../subject/tokens.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import { flatConfigIn } from './flat-create.ts';
import { type Allowance, errorIn, type Inquiry, isInbox, refuse } from './inquiry.ts';
import { checkRollupsOn, checkUsesUp } from './removal-checks.ts';
import { checkLeavesMessages, checkReads } from './stream-checks.ts';
import { checkContents, filtersOf, findDenied, type Search } from './stream-contents.ts';

/** Not below `tnatsd.`, where earlier versions refuse keys that they do not know. */
export const ownerKey = 'tnatsd_owner';

export const ownerOf = (info: Json): string =>
  textOf(objectOf(objectOf(info.config).metadata)[ownerKey]);

export function checkCreate(inquiry: Inquiry): Allowance {
  const { scope, request } = inquiry;
  if (scope !== undefined && scope.manages === undefined) return checkCreateReader(inquiry);
  const config =
    flatConfigIn(request.payload) ?? objectOf(inquiry.decode(consumerRequestShape).config);
  return { rule: checkConfig(inquiry, config) };
}

const metadataOf = ({ metadata }: Json) => metadata as ReadonlyMap<string, string> | undefined;

/** All that the request gives, of which the first counts. */
const namesOf = ({ place }: Inquiry, { name, durable_name }: Json): string[] =>
  [place.consumer, wireSubject(textOf(name)), wireSubject(textOf(durable_name))].filter(Boolean);

/** Returns the rule that allows the filters. */
function checkConfig(inquiry: Inquiry, config: Json): string {
  const { place } = inquiry;
  const filters = filtersOf(config);
  const rule = checkReads(inquiry, place.stream, filters);
  const to = wireSubject(textOf(config.deliver_subject));
  if (to !== '') inquiry.checkDestination('the deliver subject', to);
  checkNotStored(inquiry, to);
  const [name = ''] = namesOf(inquiry, config);
  if ((metadataOf(config)?.get(deadLetterKey.name) ?? 'none') !== 'none')
    checkDeadLetters(inquiry, name);
  const advice = 'give the consumer a filter that leaves them out';
  checkContents(inquiry, searchFor(inquiry, filters, to), advice);
  if (isValidLiteralSubject(name)) checkUsesUp(inquiry, name, true);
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
function checkNotStored(inquiry: Inquiry, to: string): void {
  if (to === '' || isInbox(to) || !checkRollupsOn(inquiry, to) || !inquiry.policy.limitsWrites)
    return;
  refuse(
    `a stream listens on "${to}", and could store the messages under subjects that the user may not publish to; use a source`,
  );
}

/** What goes to an inbox is screened. What goes elsewhere could enter a stream, and leave it in a backup. */
function searchFor({ policy }: Inquiry, filters: string[], to: string): Search {
  const isEnough = to === '' || isInbox(to) || policy.hiddenData.isEmpty;
  return { filters, depth: isEnough ? 'configured' : 'stored' };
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
  const { scope, place, request } = inquiry;
  checkNotStored(inquiry, request.reply);
  const allowance = checkUses(inquiry);
  const filters = (): string[] => filtersOf(objectOf(inquiry.learn(infoOf(inquiry)).config));
  // A reload may have narrowed the right since the reader was created.
  if (scope !== undefined && (scope.works(place.consumer) ?? scope.manages) === undefined)
    checkReads(inquiry, place.stream, filters());
  if (!findDenied(inquiry, searchFor(inquiry, ['>'], request.reply))) return allowance;
  // Workers must not fail while a leader is elected. Each delivery to their inbox is still screened.
  const info = inquiry.ask(infoOf(inquiry));
  if (isInbox(request.reply) && (info === undefined || errorIn(info)?.code === 503))
    return allowance;
  const advice = 'use a consumer whose filter leaves them out';
  checkContents(inquiry, searchFor(inquiry, filters(), request.reply), advice);
  return allowance;
}

const infoOf = ({ place }: Inquiry): string => `CONSUMER.INFO.${place.stream}.${place.consumer}`;
