/** The checks of requests about a stream as a whole. Each returns why the request is allowed, or interrupts. */
import { type Json, listOf, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../base/go-json.ts';
import { field, type GoShape } from '../base/go-struct-decode.ts';
import { shapes } from '../jetstream/api/request-shapes.ts';
import { streamConfigRequestShape, streamConfigShape } from '../jetstream/config/config-shapes.ts';
import { keepSubjectsKey, type Metadata } from '../jetstream/config/feature-keys.ts';
import { recoveryMember } from '../jetstream/recovery/recovery-protocol.ts';
import { isSubsetMatch, subjectsCollide } from '../subject/match.ts';
import { wireSubject } from '../subject/tokens.ts';
import {
  type Allowance,
  filterOf,
  type Inquiry,
  Interruption,
  randomInbox,
  refuse,
} from './inquiry.ts';
import { isData } from './policy.ts';
import { checkRemoves, checkRollupsOn, checkUpdate } from './removal-checks.ts';
import {
  checkContents,
  configOf,
  copiesOf,
  destinationsOf,
  findDenied,
  isOwn,
  originOf,
  sourcesIn,
  transformOf,
  transformsIn,
} from './stream-contents.ts';
import { intersection } from './subject-set.ts';

/** Stored responses, and the advisories that repeat them, can show denied messages and subjects. */
const ofResponses = ['$JS.EVENT.ADVISORY.API', '_INBOX.>'];
const snapshotShape: GoShape = {
  name: 'JSApiStreamSnapshotRequest',
  fields: [field('deliver_subject', 'string')],
};
const restoreShape: GoShape = {
  name: 'JSApiStreamRestoreRequest',
  fields: [field('config', { struct: streamConfigShape })],
};

export function checkSees({ scope, place }: Inquiry): Allowance {
  if (scope === undefined) return { rule: '' };
  return { rule: scope.sees ?? refuse(`no right names the stream "${place.stream}"`) };
}

export function checkManages({ scope, place }: Inquiry): Allowance {
  if (scope === undefined) return { rule: '' };
  return { rule: scope.manages ?? refuse(`this needs "manage" on the stream "${place.stream}"`) };
}

/** Refuses unless the user's rights, if it has any, cover the filters. Returns the rule. */
export function checkReads({ policy }: Inquiry, stream: string, filters: string[]): string {
  if (!policy.hasRights) return '';
  const { reads } = policy.scopeOf(stream);
  const rules = filters.map((filter) => {
    const rule = reads.covering(filter)?.rule;
    if (rule !== undefined) return rule;
    if (reads.isEmpty) refuse(`this needs "read" on the stream "${stream}"`);
    const allowed = reads.entries.map(({ subject }) => `"${subject}"`).join(', ');
    return refuse(`the user may read only ${allowed} of the stream "${stream}", not "${filter}"`);
  });
  return [...new Set(rules)].join(', ');
}

/** False if the response needs a review, because its subjects are not told to the screen, or a stream could get it instead. */
export function isLeftToScreen(inquiry: Inquiry, filters: string[], isTold = true): boolean {
  const { policy, scope, request } = inquiry;
  if (scope !== undefined && !filters.every((one) => scope.reads.covering(one))) return false;
  // A stored response tells its subject only in its header.
  if (!isTold && !policy.hiddenData.isEmpty) return false;
  const isScreened = isTold && randomInbox.test(request.reply);
  return isScreened || !filters.some((one) => policy.hidden.touching(one));
}

export function checkInfo(inquiry: Inquiry): Allowance {
  const { rule } = checkSees(inquiry);
  if (!inquiry.request.payload.includes('{')) return { rule };
  const { subjects_filter } = inquiry.decode(shapes.info);
  if (!subjects_filter) return { rule };
  const filters = [filterOf(subjects_filter)];
  // The screen sees one page, and so cannot correct the offsets and the total of a long list.
  const passes = isLeftToScreen(inquiry, filters) && !findDenied(inquiry, { filters });
  return passes ? { rule } : { rule, review: 'subjects' };
}

export function checkSnapshot(inquiry: Inquiry): Allowance {
  const allowance = checkManages(inquiry);
  const to = wireSubject(textOf(inquiry.decode(snapshotShape).deliver_subject));
  if (to === '') return allowance;
  inquiry.checkDestination('the deliver subject', to);
  const { unreadable } = inquiry.policy;
  const rule = unreadable.find(isData)?.rule;
  const responses = rule === undefined ? [] : ofResponses.map((subject) => ({ subject, rule }));
  const search = { denials: [...unreadable, ...responses], depth: 'certain' } as const;
  checkContents(inquiry, search, 'a backup needs a user who may read all of it');
  return allowance;
}

/** An archive can hold messages of any subject, and consumers that push them anywhere. */
export function checkRestore(inquiry: Inquiry): Allowance {
  const { hasRights, barredData, barred, denied } = inquiry.policy;
  if (hasRights) refuse('no right allows a restore, because an archive can publish to any subject');
  if (barredData !== undefined)
    refuse(`an archive can hold subjects that ${barredData.rule} covers`);
  const { action } = objectOf(parseObject(inquiry.request.payload.toString())?.[recoveryMember]);
  // Both hand out messages whose subjects are not checked.
  if ((action === 'send' || action === 'add_queues') && !(barred.isEmpty && denied.isEmpty))
    refuse('only a user without denials may read from the quarantine, or add MQTT queues');
  if (action !== undefined) checkRemoves(inquiry);
  if (!denied.isEmpty) checkFlows(inquiry, objectOf(inquiry.decode(restoreShape).config), false);
  return { rule: '' };
}

/** Creates or updates. The flows that a stream already has may stay, whoever has set them up. */
export function checkStreamConfig(inquiry: Inquiry, isUpdate = false): Allowance {
  const allowance = checkManages(inquiry);
  const config = inquiry.decode(streamConfigRequestShape);
  const { policy, request, place } = inquiry;
  const known = (mayAsk = true): Json => configOf(inquiry, place, mayAsk) ?? {};
  if (isUpdate) checkUpdate(inquiry, config);
  for (const subject of listOf(config.subjects).map(filterOf)) {
    const error = captureError(inquiry, subject);
    if (error && !listOf(known().subjects).some((one) => isSubsetMatch(subject, filterOf(one))))
      refuse(error);
  }
  const mayKeep = isOwn(inquiry, place) && request.here!.keepsSubjects();
  const old = known(isUpdate && policy.unreadable.some(isData));
  const { name } = keepSubjectsKey;
  const before =
    old.metadata instanceof Map ? old.metadata.get(name) : objectOf(old.metadata)[name];
  const kept = new Set(keepSubjectsKey.parse(textOf(before)));
  try {
    if (checkFlows(inquiry, config, mayKeep) && flowsOf(old) !== flowsOf(config))
      for (const { subject } of policy.hidden.entries) kept.add(utf8FromLatin1(subject));
  } catch (error) {
    const isRefusal = error instanceof Interruption && 'reason' in error.outcome;
    if (!isRefusal || flowsOf(known()) !== flowsOf(config)) throw error;
  }
  if (kept.size === 0 || policy.denied.isEmpty) return allowance;
  const metadata = new Map(config.metadata as Metadata).set(name, [...kept].join(' '));
  return { ...allowance, payload: Buffer.from(goJson({ ...config, metadata })) };
}

/** A stream subscribes to its subjects. */
function captureError({ policy, scope, place }: Inquiry, subject: string): string | undefined {
  // The user may have learned the token of an inbox, and can write it after the wildcard.
  const isNamed = /^\*\.[^*>]/.test(subject) && !randomInbox.test(`_INBOX${subject}`);
  const takesInboxes = /^(?:_INBOX|\*\.|>)/.test(subject);
  if (takesInboxes && (policy.hasRights || !(isNamed || policy.hiddenData.isEmpty)))
    return `a stream on "${subject}" would store the responses that other users get`;
  // Transforms are not refused for the denials of protocols, so their messages must not enter a stream.
  const ofProtocols = policy.unreadable.filter((one) => !isData(one));
  const denial = ofProtocols.find((one) => subjectsCollide(one.subject, subject));
  const isAimed = denial?.subject.startsWith('_') || !/^\*.*\.[^*>]/.test(subject);
  if (denial !== undefined && isAimed)
    return `a stream on "${subject}" would store messages that ${denial.rule} covers`;
  if (scope === undefined || subject === place.stream || scope.writes.covering(subject))
    return undefined;
  if (policy.permissions.canSubscribe(subject) && !/^[$*]/.test(subject)) return undefined;
  return `the user may not subscribe to "${subject}"; name it in the right, as in { manage: "${subject}" }`;
}

/** All that decides which messages enter the stream, and where they go from there. */
function flowsOf(config: Json): string {
  const ends = ({ name, external, consumer }: Json): unknown[] => [
    name,
    ...['api', 'deliver'].map((key) => textOf(objectOf(external)[key])),
    ...['name', 'deliver_subject'].map((key) => textOf(objectOf(consumer)[key])),
  ];
  const exact = (value: unknown): unknown =>
    value ? [filterOf(objectOf(value).src), textOf(objectOf(value).dest)] : null;
  return goJson([
    listOf(config.subjects),
    exact(config.subject_transform),
    exact(config.republish),
    sourcesIn(config).map((source) => [
      ends(source),
      textOf(source.filter_subject),
      listOf(source.subject_transforms).map(exact),
    ]),
  ]);
}

/** True if the stream must keep the hidden subjects, because it could rename them one day. That is refused unless `mayKeep`. */
function checkFlows(inquiry: Inquiry, config: Json, mayKeep: boolean): boolean {
  const copies = sourcesIn(config).flatMap(copiesOf);
  const own = listOf(config.subjects).map(filterOf);
  const entering = [
    ...(own.length === 0 ? [inquiry.place.stream] : own),
    ...copies.map(({ src, dest }) => dest ?? src),
  ];
  // What a consumer delivers to a subject of the stream keeps its own subject, which can be any.
  const listens = own.length > 0 || copies.length === 0;
  const { hiddenData, hidden } = inquiry.policy;
  let mustKeep = false;
  // Under another subject no denial would find a message. Those of protocols count only where they are named.
  const checkRenaming = (src: string, subjects: string[], takesAny = listens): void => {
    const denialIn = (all: string[]) =>
      all
        .flatMap((subject) => intersection(subject, src) ?? [])
        .map((one) => (/^[*>]/.test(one) ? hiddenData : hidden).touching(one))
        .find(Boolean);
    const found = denialIn(subjects) ?? (takesAny ? hiddenData.touching(src) : undefined);
    if (found === undefined) return;
    if (!mayKeep || denialIn(own))
      refuse(`"${src}" would rename subjects that ${found.rule} covers; use a narrower source`);
    mustKeep = true;
  };
  for (const { src, dest } of copies) if (dest !== undefined) checkRenaming(src, [src], false);
  for (const { dest } of transformsIn(config)) {
    const denial = dest === undefined ? undefined : inquiry.policy.barred.touching(dest);
    if (denial !== undefined) refuse(`the destination "${dest}" is denied by ${denial.rule}`);
  }
  const transform = config.subject_transform ? transformOf(config.subject_transform) : undefined;
  if (transform?.dest !== undefined) {
    checkRenaming(transform.src, entering);
    entering.push(transform.dest);
  }
  if (config.republish) {
    const { src, dest } = objectOf(config.republish);
    checkRenaming(filterOf(src), entering);
    for (const to of republishedTo(listens ? ['>'] : entering, filterOf(src), textOf(dest))) {
      inquiry.checkDestination('the destination', to);
      checkRollupsOn(inquiry, to);
    }
  }
  for (const source of sourcesIn(config)) checkSource(inquiry, source);
  return mustKeep;
}

/** `>` to `copy.>` says little by itself, so the subjects of the stream fill it in. */
function republishedTo(entering: readonly string[], src: string, dest: string): string[] {
  const to = destinationsOf(dest);
  if (src !== '>' || to !== wireSubject(dest || '>') || !to.endsWith('>')) return [to];
  return entering.map((subject) => to.slice(0, -1) + subject);
}

function checkSource(inquiry: Inquiry, source: Json): void {
  const { policy, place } = inquiry;
  if (source.external) checkExternal(inquiry, objectOf(source.external));
  const origin = originOf(source, place.api);
  if (policy.hasRights && (origin === undefined || source.consumer))
    refuse('a source has an invalid name or prefix, or names a consumer, which no right allows');
  if (origin === undefined) return;
  const filters = copiesOf(source).map(({ src }) => src);
  checkReads(inquiry, origin.stream, filters);
  checkLeavesMessages(inquiry, origin.stream, origin.api);
  checkContents(inquiry, { origin, filters }, 'give the mirror or source a narrower filter');
}

/** The server publishes below both prefixes. */
function checkExternal(inquiry: Inquiry, { api, deliver }: Json): void {
  const prefix = wireSubject(textOf(api)).replace(/\.$/, '');
  if (prefix !== '' && !/^\$JS\.[^.]+\.API$/.test(prefix))
    inquiry.checkDestination('the API prefix', filterOf(`${textOf(api)}.CONSUMER.CREATE.>`));
  if (textOf(deliver) !== '')
    inquiry.checkDestination('the deliver prefix', filterOf(`${textOf(deliver)}.*.*`));
}

/** A consumer of a work queue removes what it reads, which `read` does not allow. */
export function checkLeavesMessages(inquiry: Inquiry, stream: string, api: string): void {
  const { policy } = inquiry;
  if (!policy.hasRights || policy.scopeOf(stream).manages !== undefined) return;
  const { retention } =
    configOf(inquiry, { api, stream }, false) ??
    objectOf(inquiry.learn(`STREAM.INFO.${stream}`, '', api).config);
  if (retention === 'workqueue')
    refuse(`a consumer would remove messages from the work queue "${stream}"; this needs "manage"`);
}
