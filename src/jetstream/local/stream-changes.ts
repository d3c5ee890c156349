/**
 * Validates requests to create or update a stream against the rules of configurations, the limits of account and
 * server, and the other streams. The order of checks, the errors and their texts are nats-server's.
 */

import { goJson } from '../../base/go-json.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { SubjectTransform, TransformError } from '../../subject/transform.ts';
import { isValidSubject } from '../../subject/validate.ts';
import { copyLevel, withOffloadId } from '../config/asset-metadata.ts';
import { withoutCarriers } from '../config/carriers.ts';
import type { Neighbour } from '../config/check-consumer-capacity.ts';
import {
  checkOffloadUpdate,
  checkStreamKeysUpdate,
  checkStrongReads,
} from '../config/check-feature-keys.ts';
import {
  checkDiscardPerSubject,
  checkFirstSequence,
  checkStreamConfig,
  invalidConfig,
} from '../config/check-stream-config.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import { nextOffloadId, reservedBytesOf } from '../config/offload-keys.ts';
import type { StreamConfig, StreamSource } from '../config/stream-config.ts';
import { limitsFor, selectLimits } from '../context/account-tiers.ts';
import { apiError } from '../errors/error-table.ts';
import { checkLimits, reservationOf, reservedByOthers } from './account-limits.ts';
import type { JsAccount } from './js-account.ts';
import type { Stream } from './stream.ts';

/** The configuration to create the stream with, or the stream that is there and has the same. Throws ApiError. */
export function checkStreamCreate(
  account: JsAccount,
  given: StreamConfig,
  pedantic: boolean,
): StreamConfig | Stream {
  const config = checkWithId(account, given, account.streams.get(given.name)?.config, pedantic);
  if (config.num_replicas > 1) throw apiError('JSStreamReplicasNotSupported');
  if (account.restoring.has(config.name)) throw apiError('JSStreamNameExist');
  // A stream on disk that could not be understood must not be overwritten.
  const offline = account.offline.get(config.name);
  if (offline !== undefined) throw apiError('JSStreamOfflineReason', offline);
  const existing = account.streams.get(config.name);
  if (existing !== undefined) {
    if (isSameConfig(config, existing.config)) return existing;
    throw apiError('JSStreamNameExist');
  }
  const selected = limitsFor(account, config.num_replicas);
  checkLimits(account, selected, config, reservedByOthers(account, selected, config));
  checkAmongStreams(account, config);
  return config;
}

/** Validates a configuration, and gives it the offload id of `old` or a new one if it needs any. Throws ApiError. */
export function checkWithId(
  account: JsAccount,
  given: StreamConfig,
  old: StreamConfig | undefined,
  pedantic: boolean,
): StreamConfig {
  const config = checkStreamConfig(given, account.checkContext(), pedantic);
  return withOffloadId(config, nextOffloadId(config, old, account.host.random));
}

/**
 * Validates a new stream against the account's other streams: what it takes from them, and where it begins.
 * Throws ApiError.
 */
export function checkAmongStreams(account: JsAccount, config: StreamConfig): void {
  checkFilters(account, config);
  checkOverlap(account, config, undefined);
  checkFirstSequence(config);
  checkStrongReads(undefined, config, account.configs());
}

/** Levels that a server writes into the metadata do not count, and neither does the temporary source of a restore. */
export function isSameConfig(config: StreamConfig, other: StreamConfig): boolean {
  const [one, two] = [copyLevel(config, other), other].map((each) =>
    goJson(streamConfigOf(withoutCarriers(each))),
  );
  return one === two;
}

function checkFilters(account: JsAccount, { mirror, sources }: StreamConfig): void {
  if (mirror !== undefined) checkFilter(account, mirror, 'mirror');
  for (const source of sources ?? []) checkFilter(account, source, 'source');
}

function checkFilter(account: JsAccount, source: StreamSource, kind: 'mirror' | 'source'): void {
  const transforms = source.subject_transforms ?? [];
  const filter = source.filter_subject ?? '';
  if (transforms.length === 0) {
    if (filter === '' || isValidSubject(wireSubject(filter))) return;

    throw apiError('JSStreamCreate', `subject filter '${filter}' for the ${kind} invalid subject`);
  }
  for (const { src, dest } of transforms) {
    try {
      SubjectTransform.create(wireSubject(src), wireSubject(dest), {
        random: account.host.random,
      });
    } catch (error) {
      if (!(error instanceof TransformError)) throw error;
      const text = `subject transform from '${src}' to '${dest}' for the ${kind}: ${error.message}`;
      throw apiError('JSStreamCreate', text);
    }
  }
}

function checkOverlap(
  account: JsAccount,
  { subjects }: StreamConfig,
  self: StreamConfig | undefined,
): void {
  if (subjects?.length && account.isSubjectTaken(subjects, self?.name))
    throw apiError('JSStreamSubjectOverlap');
}

/** A stream of this server, or an assigned one. */
interface KnownStream {
  readonly account: JsAccount;
  readonly config: StreamConfig;
  readonly consumers: Iterable<Neighbour>;
  readonly offload?: { whyNotWhole(): string | undefined } | undefined;
}

/** The configuration that the stream is to have. Throws ApiError. */
export function checkStreamUpdate(
  stream: KnownStream,
  given: StreamConfig,
  pedantic: boolean,
): StreamConfig {
  const { account, config: old } = stream;
  const config = checkWithId(account, given, old, pedantic);
  checkWhatMayChange(stream, config);
  if (config.sealed) seal(config);
  checkUpdateLimits(account, old, config);
  checkConsumerLimits(stream, config);
  checkOverlap(account, config, old);
  checkFirstSequence(config);
  checkStreamKeysUpdate(old, config);
  checkOffloadUpdate(old, config, stream.offload?.whyNotWhole());
  checkStrongReads(old, config, account.configs());
  return streamConfigOf(config);
}

function checkWhatMayChange({ account, config: old }: KnownStream, config: StreamConfig): void {
  const no = (what: string) => invalidConfig(`stream configuration update can not ${what}`);
  if (config.name !== old.name) {
    throw invalidConfig('stream configuration name must match original');
  }
  if (config.num_replicas > 1 && !account.js.isClustered)
    throw apiError('JSStreamReplicasNotSupported');
  if (config.storage !== old.storage) throw no('change storage type');
  const ofQueue = config.retention === 'workqueue' || old.retention === 'workqueue';
  if (config.retention !== old.retention && ofQueue) {
    throw no('change retention policy to/from workqueue');
  }
  if (old.sealed && !config.sealed) throw no('unseal a sealed stream');
  if (old.deny_delete && !config.deny_delete) throw no('cancel deny message deletes');
  if (old.deny_purge && !config.deny_purge) throw no('cancel deny purge');
  if (config.mirror !== undefined && goJson(config.mirror) !== goJson(old.mirror)) {
    throw apiError('JSStreamMirrorNotUpdatable');
  }
  checkDiscardPerSubject(config);
  if (old.allow_msg_ttl && !config.allow_msg_ttl) {
    throw invalidConfig('message TTL status can not be disabled');
  }
  if ((old.allow_msg_counter ?? false) !== (config.allow_msg_counter ?? false)) {
    throw no('change message counter setting');
  }
  if (old.allow_msg_schedules && !config.allow_msg_schedules) {
    throw invalidConfig('message schedules can not be disabled');
  }
  if (old.persist_mode !== config.persist_mode) throw no('change persist mode');
}

function seal(config: StreamConfig): void {
  config.max_age = 0n;
  config.discard = 'new';
  config.deny_delete = true;
  config.deny_purge = true;
  config.allow_rollup_hdrs = false;
}

/** The server needs capacity only for the increase of max_bytes. */
function checkUpdateLimits(account: JsAccount, old: StreamConfig, config: StreamConfig): void {
  const selected =
    selectLimits(account, config.num_replicas) ?? limitsFor(account, old.num_replicas);
  const { tier } = selected;
  const positive = (bytes: bigint) => (bytes > 0n ? bytes : 0n);
  const more = positive(positive(config.max_bytes) - positive(old.max_bytes));
  const others = reservedByOthers(account, selected, config);
  const rest = reservationOf(tier, config.num_replicas, config.max_bytes - more);
  const moreOfServer = positive(positive(reservedBytesOf(config)) - positive(reservedBytesOf(old)));
  checkLimits(account, selected, { ...config, max_bytes: more }, others + rest, moreOfServer);
}

function checkConsumerLimits(stream: KnownStream, config: StreamConfig): void {
  const limit = config.consumer_limits;
  const before = stream.config.consumer_limits;
  const threshold = limit.inactive_threshold ?? 0n;
  const pending = limit.max_ack_pending ?? 0;
  const changed =
    (threshold > 0n && threshold !== (before.inactive_threshold ?? 0n)) ||
    (pending > 0 && pending !== (before.max_ack_pending ?? 0));
  if (!changed) return;
  const violated: string[] = [];
  for (const { name, config: consumer } of stream.consumers) {
    const tooLong = threshold > 0n && (consumer.inactive_threshold ?? 0n) > threshold;
    const tooMany = pending > 0 && (consumer.max_ack_pending ?? 0) > pending;
    if (tooLong || tooMany) violated.push(name);
  }
  if (violated.length === 0) return;
  throw apiError('JSStreamUpdate', `change to limits violates consumers: ${violated.join(', ')}`);
}
