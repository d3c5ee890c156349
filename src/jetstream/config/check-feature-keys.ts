/** The rules of the keys in feature-keys.ts. All throw ApiError: 10012 about consumers, 10052 about streams. */
import { goQuote } from '../../base/go-quote.ts';
import { isSubsetMatch, subjectsCollide } from '../../subject/match.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import {
  deadLetterKey,
  deadLetterPrefix,
  deadLetterRoot,
  deadLettersOf,
  durabilityKey,
  type FeatureKey,
  featurePrefix,
  hasStrongReads,
  insistsOnSync,
  keepSubjectsKey,
  lookAheadKey,
  type Metadata,
  orderKey,
  orderOf,
  readConsistencyKey,
  stalledAfterKey,
  valueIn,
} from './feature-keys.ts';
import { localBytesKey, offloadIdOf, offloadKey, wantsOffload } from './offload-keys.ts';
import type { StreamConfig } from './stream-config.ts';

type Refuse = (text: string) => ApiError;

const ofConsumer: Refuse = (text) => apiError('JSConsumerCreate', text);
const ofStream: Refuse = (text) => apiError('JSStreamInvalidConfig', text);
const shownMax = 80;

const shown = (text: string): string => goQuote(text.slice(0, shownMax));

function checkValues(metadata: Metadata, keys: readonly FeatureKey[], refuse: Refuse): void {
  for (const [name, text] of metadata ?? []) {
    if (!name.startsWith(featurePrefix)) continue;
    const key = keys.find((one) => one.name === name);
    if (key === undefined) {
      const known = keys.map((one) => one.name).join(', ');
      throw refuse(
        `metadata ${shown(name)} is not supported here; the supported keys are ${known}`,
      );
    }
    if (text !== key.off && key.parse(text) === undefined) {
      throw refuse(`metadata ${name} takes ${key.takes}, not ${shown(text)}`);
    }
  }
}

/** A client that does not know about the metadata must not switch a guarantee off with an update. */
function checkKept(key: FeatureKey, old: Metadata, next: Metadata, refuse: Refuse): void {
  if (next?.has(key.name) === true) return;
  const was = shown(old?.get(key.name) ?? '');
  throw refuse(
    `the update is missing metadata ${key.name}: keep it at ${was}, or set it to "${key.off}"`,
  );
}

// ---- consumers ----

export function checkConsumerKeys({ metadata, ack_policy, replay_policy }: ConsumerConfig): void {
  checkValues(metadata, [orderKey, lookAheadKey, deadLetterKey, stalledAfterKey], ofConsumer);
  for (const key of [orderKey, deadLetterKey] as readonly FeatureKey[]) {
    if (valueIn(key, metadata) !== undefined && ack_policy !== 'explicit') {
      throw ofConsumer(`metadata ${key.name} needs ack_policy "explicit", not "${ack_policy}"`);
    }
  }
  if (valueIn(orderKey, metadata) !== undefined && replay_policy !== 'instant') {
    throw ofConsumer(`metadata ${orderKey.name} needs replay_policy "instant"`);
  }
  if (metadata?.has(lookAheadKey.name) === true && !metadata.has(orderKey.name)) {
    throw ofConsumer(`metadata ${lookAheadKey.name} needs ${orderKey.name}`);
  }
}

export function checkConsumerKeysUpdate(old: ConsumerConfig, next: ConsumerConfig): void {
  if (deadLettersOf(old) !== undefined)
    checkKept(deadLetterKey, old.metadata, next.metadata, ofConsumer);
  if (orderOf(old) === undefined) return;
  checkKept(orderKey, old.metadata, next.metadata, ofConsumer);
  const [was, now] = [old, next].map(({ metadata }) => metadata?.get(orderKey.name) ?? '');
  if (now === was || now === orderKey.off) return;
  throw ofConsumer(
    `metadata ${orderKey.name} can not be updated from ${shown(was!)} to ${shown(now!)}: set it to "none" first`,
  );
}

/** Whether a stream stores and acknowledges the dead letters of a consumer of another one. */
export function takesDeadLetters(target: StreamConfig, stream: string, consumer: string): boolean {
  const all = `${deadLetterPrefix(stream, consumer)}>`;
  if (target.name === stream || target.no_ack === true) return false;
  return (target.subjects ?? []).some((subject) => isSubsetMatch(all, subject));
}

/** Whether it may do so for any consumer. */
export function storesDeadLetters({ subjects = [], no_ack }: StreamConfig): boolean {
  return (
    no_ack !== true && subjects.some((subject) => subjectsCollide(subject, `${deadLetterRoot}>`))
  );
}

/** Checks a consumer that is about to enable dead letters. `streams` are those of its account. */
export function checkDeadLetterTarget(
  stream: string,
  { durable_name, name }: ConsumerConfig,
  streams: Iterable<StreamConfig>,
): void {
  const consumer = durable_name ?? name ?? '*';
  for (const target of streams) if (takesDeadLetters(target, stream, consumer)) return;
  throw ofConsumer(
    `metadata ${deadLetterKey.name} needs another stream that stores and acknowledges ` +
      `${deadLetterPrefix(stream, consumer)}>: create one with the subject _DLQ.> first`,
  );
}

// ---- streams ----

export function checkStreamKeys({ metadata, mirror }: StreamConfig): void {
  const keys = [readConsistencyKey, durabilityKey, offloadKey, localBytesKey, keepSubjectsKey];
  checkValues(metadata, keys, ofStream);
  if (metadata?.has(localBytesKey.name) === true && !metadata.has(offloadKey.name))
    throw ofStream(`metadata ${localBytesKey.name} needs ${offloadKey.name}`);
  if (mirror === undefined || valueIn(readConsistencyKey, metadata) !== 'strong') return;
  throw ofStream(
    `metadata ${readConsistencyKey.name} can not be "strong" on a mirror, which lags behind its origin: set it on the origin stream`,
  );
}

/** `refusal` says why the server offloads no stream of this account, if that is so. */
export function checkOffload(config: StreamConfig, refusal: string | undefined): void {
  if (!wantsOffload(config)) return;
  checkOffloadable(config);
  if (refusal !== undefined)
    throw ofStream(`metadata ${offloadKey.name} cannot be "s3", because ${refusal}`);
}

function checkOffloadable({
  storage,
  retention,
  allow_msg_counter,
  allow_msg_schedules,
}: StreamConfig): void {
  const refuse: Refuse = (text) => ofStream(`metadata ${offloadKey.name} ${text}`);
  if (storage !== 'file') throw refuse(`needs storage "file", not "${storage}"`);
  if (retention !== 'limits') throw refuse(`needs retention "limits", not "${retention}"`);
  if (!allow_msg_counter && !allow_msg_schedules) return;
  const option = allow_msg_counter ? 'allow_msg_counter' : 'allow_msg_schedules';
  throw refuse(`cannot be used with ${option}, which reads old messages to store new ones`);
}

/** `whyNotWhole` says what is still offloaded, if anything is. */
export function checkOffloadUpdate(
  old: StreamConfig,
  next: StreamConfig,
  whyNotWhole: string | undefined,
): void {
  if (offloadIdOf(old) === undefined) return;
  if (wantsOffload(old)) checkKept(offloadKey, old.metadata, next.metadata, ofStream);
  if (offloadIdOf(next) !== undefined) checkOffloadable(next);
  else if (whyNotWhole !== undefined)
    throw ofStream(
      `metadata ${offloadKey.name} cannot be removed yet, because ${whyNotWhole}: keep it at "none", and try again later`,
    );
}

export function checkStreamKeysUpdate(old: StreamConfig, next: StreamConfig): void {
  if (insistsOnSync(old)) checkKept(durabilityKey, old.metadata, next.metadata, ofStream);
}

/** `old`: undefined for a new stream. `streams` are those of its account. */
export function checkStrongReads(
  old: StreamConfig | undefined,
  next: StreamConfig,
  streams: Iterable<StreamConfig>,
): void {
  if (old !== undefined && hasStrongReads(old)) {
    checkKept(readConsistencyKey, old.metadata, next.metadata, ofStream);
    return;
  }
  if (!hasStrongReads(next)) return;
  for (const { name, mirror, mirror_direct } of streams) {
    if (!mirror_direct || mirror?.name !== next.name) continue;
    throw ofStream(
      `metadata ${readConsistencyKey.name} can not be "strong" while mirror ${name} responds to direct get requests for this stream: ` +
        'delete the mirror, or update the mirror while allow_direct is disabled on this stream',
    );
  }
}
