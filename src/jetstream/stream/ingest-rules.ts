/** What a stream's configuration means for messages on their way in, worked out once per change. */
import type { Random } from '../../platform/clock.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { SubjectTransform, TransformError } from '../../subject/transform.ts';
import { storesDeadLetters } from '../config/check-feature-keys.ts';
import { duplicatesDefaultNs } from '../config/check-stream-config.ts';
import { keepsSubject } from '../config/feature-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';

/** A record above this is refused by the file store, as by nats-server. */
export const recordMax = 32 * 1024 * 1024;
export const headerMax = 65_535;
/** Of a record in a file: sizes, sequence, time, checksum. Without a header it has 4 bytes less. */
export const recordOverhead = 34;
/** A consumer's next leader sends unconfirmed dead letters again, so their target needs a window even if it has none configured. */
const lettersWindowMs = Number(duplicatesDefaultNs) / 1e6;

interface Renaming {
  match(subject: string): string | undefined;
}

export class IngestRules {
  /** Bytes of the name as latin1. */
  readonly name: string;
  readonly subjects: readonly string[];
  readonly file: boolean;
  readonly ack: boolean;
  readonly sealed: boolean;
  /** -1: no limit. */
  readonly maxMsgSize: number;
  /** There is a limit at which new messages are refused. */
  readonly discardNew: boolean;
  readonly mirror: boolean;
  readonly interest: boolean;
  readonly transform: Renaming | undefined;
  readonly republish: Renaming | undefined;
  readonly republishHeadersOnly: boolean;
  readonly allowTtl: boolean;
  /** Seconds below which no TTL may be, so that a marker is not missed; 0: none. */
  readonly minTtl: number;
  readonly markerTtlNs: bigint;
  readonly allowRollup: boolean;
  readonly allowCounter: boolean;
  readonly allowSchedules: boolean;
  readonly allowAtomic: boolean;
  readonly allowFast: boolean;
  /** How long message ids are remembered. */
  readonly windowMs: number;
  /** False: only the server's own dead letters are dropped if their id is known. */
  readonly hasWindow: boolean;
  /** No limit refuses a message whose subject, header and payload have so many bytes together. */
  readonly safeSize: number;

  constructor(config: StreamConfig, random: Random) {
    this.name = wireSubject(config.name);
    this.subjects = (config.subjects ?? []).map(wireSubject);
    this.file = config.storage === 'file';
    this.ack = config.no_ack !== true;
    this.sealed = config.sealed;
    this.maxMsgSize = config.max_msg_size ?? -1;
    const limited = config.max_msgs > 0n || config.max_bytes > 0n;
    this.discardNew =
      config.discard === 'new' && (limited || config.discard_new_per_subject === true);
    this.mirror = config.mirror !== undefined;
    this.interest = config.retention === 'interest';
    const { subject_transform: transform, republish } = config;
    this.transform = renamingOf(config, transform, random);
    this.republish = renamingOf(config, republish, random);
    this.republishHeadersOnly = republish?.headers_only === true;
    this.allowTtl = config.allow_msg_ttl;
    this.markerTtlNs = config.subject_delete_marker_ttl ?? 0n;
    const markers = this.markerTtlNs > 0n && config.max_msgs_per_subject !== 1n;
    this.minTtl = markers ? Number(this.markerTtlNs / 1_000_000_000n) : 0;
    this.allowRollup = config.allow_rollup_hdrs && !config.deny_purge;
    this.allowCounter = config.allow_msg_counter === true;
    this.allowSchedules = config.allow_msg_schedules === true;
    this.allowAtomic = config.allow_atomic === true;
    this.allowFast = config.allow_batched === true;
    const windowMs = Number(config.duplicate_window ?? 0n) / 1e6;
    this.hasWindow = windowMs > 0;
    this.windowMs = this.hasWindow || !storesDeadLetters(config) ? windowMs : lettersWindowMs;
    this.safeSize = this.sealed
      ? -1
      : Math.min(headerMax, this.maxMsgSize < 0 ? headerMax : this.maxMsgSize);
  }
}

function renamingOf(
  config: StreamConfig,
  ends: { readonly src?: string | undefined; readonly dest?: string | undefined } | undefined,
  random: Random,
): Renaming | undefined {
  const [src, dest] = [wireSubject(ends?.src ?? ''), wireSubject(ends?.dest ?? '')];
  const transform = unlessInvalid(() => SubjectTransform.create(src, dest, { random }));
  if (transform === undefined) return undefined;
  return { match: (one) => (keepsSubject(config, one) ? undefined : transform.match(one)) };
}

function unlessInvalid<Result>(act: () => Result): Result | undefined {
  try {
    return act();
  } catch (error) {
    if (error instanceof TransformError) return undefined;
    throw error;
  }
}

/** Where the transform leads; undefined when it does not match, or the stream keeps the subject. */
export function transformed(transform: Renaming, subject: string): string | undefined {
  return unlessInvalid(() => transform.match(subject));
}

/** Bytes of a record in a file, as nats-server counts them. */
export function recordSize(subject: number, header: number, payload: number): number {
  return recordOverhead + subject + payload + (header === 0 ? -4 : header);
}

/** What a message counts in a stream. */
export function storedSize(
  file: boolean,
  subject: number,
  header: number,
  payload: number,
): number {
  return file ? recordSize(subject, header, payload) : 16 + subject + header + payload;
}
