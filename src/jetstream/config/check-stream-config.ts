/**
 * What a stream's configuration must be: nats-server's rules with its defaults, in its order, with its errors.
 * The rules about other streams are in check-stream-links.ts.
 */

import { formatDuration, minute, second } from '../../base/duration.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { Random } from '../../platform/clock.ts';
import { anyCollideWithin } from '../../subject/any-collide.ts';
import { FilterTree } from '../../subject/filter-tree.ts';
import { isSubsetMatch, subjectsCollide } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { SubjectTransform, TransformError, validateMapping } from '../../subject/transform.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { ApiError } from '../errors/api-error.ts';
import { type ApiErrorName, apiError } from '../errors/error-table.ts';
import {
  byteLength,
  descriptionMax,
  isAssetName,
  metadataMax,
  metadataSize,
  nameMax,
} from './asset-names.ts';
import { checkOffload, checkStreamKeys } from './check-feature-keys.ts';
import { checkStreamLinks } from './check-stream-links.ts';
import { streamConfigOf } from './decode-config.ts';
import type { StreamConfig } from './stream-config.ts';

/** What the rules look at besides the configuration itself. */
export interface StreamCheckContext {
  readonly random: Random;
  /** `limits.duplicate_window` of the server; 0: none. */
  readonly duplicatesMaxNs: bigint;
  /** Why no stream of the account can be offloaded. */
  readonly offloadRefusal?: string | undefined;
  stream(name: string): StreamConfig | undefined;
  /** What the account says about max_bytes of a stream; 0: no limit. */
  maxBytes(config: StreamConfig): { readonly required: boolean; readonly limit: bigint };
}

const replicasMax = 5;
export const duplicatesDefaultNs = 2n * minute;
const shortestNs = 100_000_000n;

export const invalidConfig = (text: string): ApiError => apiError('JSStreamInvalidConfig', text);
const pedantically = (text: string): ApiError => apiError('JSPedantic', text);

/** The configuration with its defaults; the given one stays as it is. Throws ApiError. */
export function checkStreamConfig(
  given: StreamConfig,
  context: StreamCheckContext,
  pedantic = false,
): StreamConfig {
  checkNames(given);
  const config = streamConfigOf(given);
  setNumbers(config, pedantic);
  setDuplicates(config, context, pedantic);
  checkFeatures(config, pedantic);
  checkStreamLinks(config, context, pedantic);
  checkSubjects(config);
  checkMaxBytes(config, context);
  checkTransforms(config, context, pedantic);
  checkPlacement(config);
  checkStreamKeys(config);
  checkOffload(config, context.offloadRefusal);
  return streamConfigOf(config);
}

function checkNames(config: StreamConfig): void {
  if (!isAssetName(config.name)) {
    throw invalidConfig("stream name is required and can not contain '.', '*', '>', '\\', '/'");
  }
  if (byteLength(config.name) > nameMax) {
    throw invalidConfig(`stream name is too long, maximum allowed is ${nameMax}`);
  }
  if (byteLength(config.description) > descriptionMax) {
    throw invalidConfig(`stream description is too long, maximum allowed is ${descriptionMax}`);
  }
  if (metadataSize(config.metadata) > metadataMax) {
    throw invalidConfig(`stream metadata exceeds maximum size of ${metadataMax} bytes`);
  }
}

type Counted = 'max_msgs' | 'max_msgs_per_subject' | 'max_bytes';

function setNumbers(config: StreamConfig, pedantic: boolean): void {
  if (config.num_replicas === 0) config.num_replicas = 1;
  if (config.num_replicas > replicasMax) throw invalidConfig(`maximum replicas is ${replicasMax}`);
  if (config.num_replicas < 0) throw apiError('JSReplicasCountCannotBeNegative');
  const tooLow = (key: string, low: boolean): void => {
    if (pedantic && low) throw pedantically(`${key} must be set to -1`);
  };
  for (const key of ['max_msgs', 'max_msgs_per_subject', 'max_bytes'] satisfies Counted[]) {
    tooLow(key, config[key] < -1n);
    if (config[key] <= 0n) config[key] = -1n;
  }
  tooLow('max_msg_size', (config.max_msg_size ?? 0) < -1);
  if ((config.max_msg_size ?? 0) <= 0) config.max_msg_size = -1;
  tooLow('max_consumers', config.max_consumers < -1);
  if (config.max_consumers <= 0) config.max_consumers = -1;
  if (config.max_age < 0n) throw invalidConfig('max age can not be negative');
  if (config.max_age !== 0n && config.max_age < shortestNs) {
    throw invalidConfig('max age needs to be >= 100ms');
  }
}

function setDuplicates(
  config: StreamConfig,
  { duplicatesMaxNs }: StreamCheckContext,
  pedantic: boolean,
): void {
  if (!config.duplicate_window && !config.mirror && (config.sources ?? []).length === 0) {
    config.duplicate_window = defaultDuplicates(config, duplicatesMaxNs, pedantic);
  }
  const duplicates = config.duplicate_window ?? 0n;
  if (duplicates < 0n) throw invalidConfig('duplicates window can not be negative');
  if (config.max_age !== 0n && duplicates > config.max_age) {
    throw invalidConfig('duplicates window can not be larger then max age');
  }
  if (duplicatesMaxNs > 0n && duplicates > duplicatesMaxNs) {
    const limit = formatDuration(duplicatesMaxNs);
    throw invalidConfig(`duplicates window can not be larger then server limit of ${limit}`);
  }
  if (duplicates > 0n && duplicates < shortestNs) {
    throw invalidConfig('duplicates window needs to be >= 100ms');
  }
}

function defaultDuplicates({ max_age }: StreamConfig, limit: bigint, pedantic: boolean): bigint {
  let window = duplicatesDefaultNs;
  if (limit > 0n && window > limit) {
    if (pedantic) throw pedantically('duplicate window limits are higher than current limits');
    window = limit;
  }
  if (max_age === 0n || max_age >= window) return window;
  if (pedantic) throw pedantically('duplicate window cannot be bigger than max age');
  return max_age;
}

function checkFeatures(config: StreamConfig, pedantic: boolean): void {
  if (config.deny_purge && config.allow_rollup_hdrs) {
    throw invalidConfig('roll-ups require the purge permission');
  }
  if (config.allow_msg_counter) checkCounter(config);
  checkDiscardPerSubject(config);
  checkDeleteMarkers(config, pedantic);
  if (config.allow_msg_schedules) checkSchedules(config, pedantic);
  if (config.persist_mode === 'async') checkAsync(config);
}

function checkCounter(config: StreamConfig): void {
  if (config.discard === 'new') throw invalidConfig('counter stream cannot use discard new');
  if (config.allow_msg_ttl) throw invalidConfig('counter stream cannot use message TTLs');
  if (config.allow_msg_schedules) {
    throw invalidConfig('counter stream cannot use message schedules');
  }
  if (config.retention !== 'limits') {
    throw invalidConfig('counter stream can only use limits retention');
  }
}

/** Also among the rules of an update. */
export function checkDiscardPerSubject(config: StreamConfig): void {
  if (!config.discard_new_per_subject) return;
  if (config.discard !== 'new') {
    throw invalidConfig('discard new per subject requires discard new policy to be set');
  }
  if (config.max_msgs_per_subject <= 0n) {
    throw invalidConfig('discard new per subject requires max msgs per subject > 0');
  }
}

function checkDeleteMarkers(config: StreamConfig, pedantic: boolean): void {
  const ttl = config.subject_delete_marker_ttl ?? 0n;
  if (ttl < 0n) throw invalidConfig('subject delete marker TTL must not be negative');
  if (ttl === 0n) return;
  if (ttl < second) throw invalidConfig('subject delete marker TTL must be at least 1 second');
  if (!config.allow_msg_ttl && pedantic) {
    throw invalidConfig('subject delete marker cannot be set if message TTLs are disabled');
  }
  config.allow_msg_ttl = true;
  allowRollup(config, pedantic, 'subject delete marker cannot be set if roll-ups are disabled');
}

function checkSchedules(config: StreamConfig, pedantic: boolean): void {
  if (config.discard === 'new') throw invalidConfig('message scheduling cannot use discard new');
  allowRollup(config, pedantic, 'message scheduling cannot be set if roll-ups are disabled');
}

function allowRollup(config: StreamConfig, pedantic: boolean, text: string): void {
  if (config.allow_rollup_hdrs) return;
  if (pedantic) throw invalidConfig(text);
  config.allow_rollup_hdrs = true;
  config.deny_purge = false;
}

function checkAsync(config: StreamConfig): void {
  if (config.storage !== 'file') {
    throw invalidConfig('async persist mode is only supported on file storage');
  }
  if (config.num_replicas > 1) {
    throw invalidConfig('async persist mode is not supported on replicated streams');
  }
  if (config.allow_atomic) {
    throw invalidConfig('async persist mode is not supported with atomic batch publish');
  }
}

function checkSubjects(config: StreamConfig): void {
  const sourced = config.mirror !== undefined || (config.sources ?? []).length > 0;
  if ((config.subjects ?? []).length === 0) {
    if (!sourced) config.subjects = [config.name];
    return;
  }
  if (config.mirror) throw apiError('JSMirrorWithSubjects');
  const subjects = config.subjects ?? [];
  const isValid = (subject: string): boolean => isValidSubject(wireSubject(subject));
  // The tree is needed only to tell which fault comes first.
  const hasFault = !subjects.every(isValid) || anyCollideWithin(subjects);
  const tree = hasFault ? new FilterTree(subjects) : undefined;
  subjects.forEach((subject, i) => {
    if (!isValid(subject)) throw invalidConfig('invalid subject');
    checkEverything(config, subject);
    if (!config.no_ack) checkApiOverlap(subject);
    if (!tree?.collides(subject, i)) return;
    const other = subjects.slice(i + 1).find((later) => subjectsCollide(later, subject));
    if (other !== undefined)
      throw invalidConfig(`subject ${goQuote(subject)} overlaps with ${goQuote(other)}`);
  });
}

function checkEverything(config: StreamConfig, subject: string): void {
  if (subject !== '>') return;
  if (!config.no_ack) throw invalidConfig('capturing all subjects requires no-ack to be true');
  if (config.num_replicas !== 1) {
    throw invalidConfig('capturing all subjects requires replicas of 1');
  }
}

function checkApiOverlap(subject: string): void {
  for (const space of ['$JS.>', '$JSC.>', '$NRG.>']) {
    if (subjectsCollide(subject, space) && !isSubsetMatch(subject, '$JS.EVENT.>')) {
      throw invalidConfig('subjects that overlap with jetstream api require no-ack to be true');
    }
  }
  if (subjectsCollide(subject, '$SYS.>') && !isSubsetMatch(subject, '$SYS.ACCOUNT.>')) {
    throw invalidConfig('subjects that overlap with system api require no-ack to be true');
  }
}

function checkMaxBytes(config: StreamConfig, context: StreamCheckContext): void {
  const { required, limit } = context.maxBytes(config);
  if (required && config.max_bytes <= 0n) throw apiError('JSStreamMaxBytesRequired');
  if (limit > 0n && config.max_bytes > limit) throw apiError('JSStreamMaxStreamBytesExceeded');
}

function checkTransforms(
  config: StreamConfig,
  { random }: StreamCheckContext,
  pedantic: boolean,
): void {
  const { subject_transform } = config;
  if (subject_transform !== undefined) {
    checkMapping(subject_transform, random, {
      source: 'JSStreamTransformInvalidSource',
      destination: 'JSStreamTransformInvalidDestination',
    });
  }
  checkRepublish(config, random, pedantic);
}

/** A subject transform; `names` are the errors for its two sides. */
export function checkMapping(
  { src, dest }: { src: string; dest: string },
  random: Random,
  names: { source: ApiErrorName; destination: ApiErrorName },
): void {
  if (src !== '' && !isValidSubject(wireSubject(src))) {
    throw apiError(names.source, `invalid subject ${src}`);
  }
  try {
    validateMapping(wireSubject(src), wireSubject(dest), random);
  } catch (error) {
    if (!(error instanceof TransformError)) throw error;
    throw apiError(names.destination, error.message);
  }
}

function checkRepublish(config: StreamConfig, random: Random, pedantic: boolean): void {
  const { republish, subject_transform, subjects = [] } = config;
  if (republish === undefined) return;
  if ((republish.src ?? '') === '') {
    if (pedantic) throw pedantically('republish source can not be empty');
    republish.src = '>';
  }
  const all = republish.dest === '>' && republish.src === '>';
  if (all && subject_transform && subjects.length === 1 && subject_transform.src === subjects[0]) {
    if (pedantic) throw pedantically('implicit republish based on subject transform');
    republish.src = subject_transform.dest;
    republish.dest = subject_transform.dest;
  }
  if (subjects.some((subject) => subjectsCollide(republish.dest, subject))) {
    throw invalidConfig('stream configuration for republish destination forms a cycle');
  }
  const { src = '', dest } = republish;
  try {
    SubjectTransform.create(wireSubject(src), wireSubject(dest), { random });
  } catch (error) {
    if (!(error instanceof TransformError)) throw error;
    throw invalidConfig(
      `stream configuration for republish with transform from '${src}' to '${dest}' not valid`,
    );
  }
}

function checkPlacement(config: StreamConfig): void {
  const { placement } = config;
  if (placement === undefined) return;
  if (placement.preferred) throw invalidConfig('preferred server not permitted in placement');
}

const sequenceMax = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Sequences are numbers here: unlike nats-server, none beyond what these hold exactly. Looked at last, so that what
 * is refused for another reason is refused for that.
 */
export function checkFirstSequence({ first_seq }: StreamConfig): void {
  if ((first_seq ?? 0n) > sequenceMax) {
    throw invalidConfig(`first sequence is too large, maximum allowed is ${sequenceMax}`);
  }
}
