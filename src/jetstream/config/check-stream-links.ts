/** The rules between a stream and those it mirrors or takes from, and that they form no circle. */

import { goQuote } from '../../base/go-quote.ts';
import { nameHash } from '../../base/name-hash.ts';
import { FilterTree } from '../../subject/filter-tree.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { isLiteral, wireSubject } from '../../subject/tokens.ts';
import { isValidPublishSubject, isValidSubject } from '../../subject/validate.ts';
import { type ApiErrorName, apiError } from '../errors/error-table.ts';
import { isAssetName } from './asset-names.ts';
import { checkMapping, invalidConfig, type StreamCheckContext } from './check-stream-config.ts';
import { hasStrongReads } from './feature-keys.ts';
import { sourceName } from './source-name.ts';
import type { ExternalStream, StreamConfig, StreamSource } from './stream-config.ts';

/** Subjects of streams that are followed, and prefixes of those in other accounts and domains. */
interface Followed {
  readonly subjects: string[];
  readonly deliver: string[];
  readonly api: string[];
}

export function checkStreamLinks(
  config: StreamConfig,
  context: StreamCheckContext,
  pedantic: boolean,
): void {
  const followed: Followed = { subjects: [], deliver: [], api: [] };
  if (config.mirror) checkMirror(config, config.mirror, context, pedantic, followed);
  if ((config.sources ?? []).length > 0 && config.allow_msg_schedules) {
    throw apiError('JSSourceWithMsgSchedules');
  }
  checkSources(config, context, followed);
  checkPrefixes(followed);
  checkCircle(config, context);
}

function notForMirrors(config: StreamConfig): ApiErrorName | undefined {
  if ((config.first_seq ?? 0n) > 0n) return 'JSMirrorWithFirstSeq';
  if ((config.subjects ?? []).length > 0) return 'JSMirrorWithSubjects';
  if ((config.sources ?? []).length > 0) return 'JSMirrorWithSources';
  if (config.allow_msg_counter) return 'JSMirrorWithCounters';
  if (config.allow_atomic) return 'JSMirrorWithAtomicPublish';
  if (config.allow_batched) return 'JSMirrorWithBatchPublish';
  return config.allow_msg_schedules ? 'JSMirrorWithMsgSchedules' : undefined;
}

function checkMirror(
  config: StreamConfig,
  mirror: StreamSource,
  context: StreamCheckContext,
  pedantic: boolean,
  followed: Followed,
): void {
  const refused = notForMirrors(config);
  if (refused !== undefined) throw apiError(refused);
  checkSourceConsumer(mirror, 'JSMirrorDurableConsumerCfgInvalid');
  const transforms = mirror.subject_transforms ?? [];
  if (mirror.filter_subject && transforms.length > 0) {
    throw apiError('JSMirrorMultipleFiltersNotAllowed');
  }
  if ((config.subject_delete_marker_ttl ?? 0n) > 0n) {
    throw invalidConfig('subject delete markers forbidden on mirrors');
  }
  const tree = new FilterTree(transforms.map(({ src }) => src));
  transforms.forEach((transform, index) => {
    checkMapping(transform, context.random, {
      source: 'JSMirrorInvalidSubjectFilter',
      destination: 'JSMirrorInvalidTransformDestination',
    });
    if (tree.collides(transform.src, index)) throw apiError('JSMirrorOverlappingSubjectFilters');
  });
  if (mirror.external) {
    notePrefixes(mirror.external, followed);
    // It would answer on the subjects of the stream of that name, wherever its origin is.
    const namesake = context.stream(mirror.name);
    if (namesake !== undefined && hasStrongReads(namesake)) config.mirror_direct = false;
    return;
  }
  if (!isAssetName(mirror.name)) throw apiError('JSMirrorInvalidStreamName');
  const origin = context.stream(mirror.name);
  if (origin === undefined) return;
  followed.subjects.push(...(origin.subjects ?? []));
  if (isTooSmall(config, origin)) throw apiError('JSMirrorMaxMessageSizeTooBig');
  if (hasStrongReads(origin)) {
    if (pedantic && config.mirror_direct) {
      throw apiError(
        'JSPedantic',
        'origin stream has strong reads, mirror direct must be disabled',
      );
    }
    config.mirror_direct = false;
    return;
  }
  if (pedantic && config.mirror_direct !== origin.allow_direct) {
    throw apiError('JSPedantic', 'origin stream has direct get set, mirror has it disabled');
  }
  config.mirror_direct = origin.allow_direct;
}

/** A consumer that somebody made for this stream. */
function checkSourceConsumer(source: StreamSource, name: ApiErrorName): void {
  const { consumer } = source;
  if (consumer === undefined) return;
  const subject = wireSubject(consumer.deliver_subject ?? '');
  const valid =
    isAssetName(consumer.name) &&
    isLiteral(subject) &&
    isValidSubject(subject) &&
    !source.opt_start_seq &&
    source.opt_start_time === undefined &&
    !source.filter_subject;
  if (!valid) throw apiError(name);
}

function isTooSmall(config: StreamConfig, origin: StreamConfig): boolean {
  const [size, originSize] = [config.max_msg_size ?? 0, origin.max_msg_size ?? 0];
  return size > 0 && originSize > 0 && size < originSize;
}

function checkSources(config: StreamConfig, context: StreamCheckContext, followed: Followed): void {
  const names = new Set<string>();
  const consumers = new Set<string>();
  for (const source of config.sources ?? []) {
    checkSource(source, names, consumers, context);
    if (source.external) {
      notePrefixes(source.external, followed);
      continue;
    }
    const origin = context.stream(source.name);
    if (origin === undefined) continue;
    followed.subjects.push(...(origin.subjects ?? []));
    if (isTooSmall(config, origin)) throw apiError('JSSourceMaxMessageSizeTooBig');
  }
}

function checkSource(
  source: StreamSource | undefined,
  names: Set<string>,
  consumers: Set<string>,
  { random }: StreamCheckContext,
): void {
  if (source === undefined || !isAssetName(source.name)) {
    throw apiError('JSSourceInvalidStreamName');
  }
  const name = sourceName(source);
  if (names.has(name)) throw apiError('JSSourceDuplicateDetected');
  names.add(name);
  const transforms = source.subject_transforms ?? [];
  if (source.filter_subject && transforms.length > 0) {
    throw apiError('JSSourceMultipleFiltersNotAllowed');
  }
  if (source.filter_subject && !isValidSubject(wireSubject(source.filter_subject)))
    throw apiError('JSSourceInvalidSubjectFilter', `invalid subject ${source.filter_subject}`);
  for (const transform of transforms) {
    checkMapping(transform, random, {
      source: 'JSSourceInvalidSubjectFilter',
      destination: 'JSSourceInvalidTransformDestination',
    });
  }
  const tree = new FilterTree(transforms.map(({ src }) => src));
  const overlap = transforms.some((_, index) => tree.isCovered(index));
  if (overlap) throw apiError('JSSourceOverlappingSubjectFilters');
  checkSourceConsumer(source, 'JSSourceDurableConsumerCfgInvalid');
  if (source.consumer === undefined) return;
  const prefix = source.external === undefined ? '' : `:${nameHash(source.external.api)}`;
  const consumer = `${source.name}${prefix} ${source.consumer.name ?? ''}`;
  if (consumers.has(consumer)) throw apiError('JSSourceDurableConsumerDuplicateDetected');
  consumers.add(consumer);
}

function notePrefixes({ api, deliver }: ExternalStream, followed: Followed): void {
  if (deliver !== '') followed.deliver.push(deliver);
  if (api !== '') followed.api.push(api);
}

const apiPrefix = '$JS.API';

function checkPrefixes({ subjects, deliver, api }: Followed): void {
  for (const prefix of deliver) {
    if (!isValidPublishSubject(wireSubject(prefix))) {
      throw apiError('JSStreamInvalidExternalDeliverySubj', prefix);
    }
    for (const subject of subjects) {
      if (subjectsCollide(subject, `${prefix}.${subject}`)) {
        throw apiError('JSStreamExternalDelPrefixOverlaps', prefix, subject);
      }
    }
  }
  for (const prefix of api) {
    if (!isValidPublishSubject(wireSubject(prefix))) {
      const shown = goQuote(prefix);
      throw invalidConfig(
        `stream external api prefix ${shown} must be a valid subject without wildcards`,
      );
    }
    if (subjectsCollide(prefix, apiPrefix)) {
      throw apiError('JSStreamExternalApiOverlap', prefix, apiPrefix);
    }
  }
}

function checkCircle(config: StreamConfig, context: StreamCheckContext): void {
  const waiting = [config];
  const visited = new Set<string>();
  for (let one = waiting.shift(); one !== undefined; one = waiting.shift()) {
    visited.add(one.name);
    for (const source of one.sources ?? []) {
      if (source.external) continue;
      if (visited.has(source.name)) {
        if (reaches(one, source.filter_subject)) throw invalidConfig('detected cycle');
        continue;
      }
      const origin = context.stream(source.name);
      if (origin !== undefined) waiting.push(origin);
    }
    if (one.mirror === undefined || one.mirror.external) continue;
    if (visited.has(one.mirror.name)) throw invalidConfig('detected cycle');
    const origin = context.stream(one.mirror.name);
    if (origin !== undefined) waiting.push(origin);
  }
}

function reaches({ subjects }: StreamConfig, filter: string | undefined): boolean {
  if (!filter) return true;
  return (subjects ?? []).some((subject) => subjectsCollide(subject, filter));
}
