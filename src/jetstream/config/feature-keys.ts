/**
 * The features that streams and consumers switch on with metadata under the prefix `tnatsd.`. nats-server stores these
 * keys and ignores them, so a stored definition may have any value. A value that is not understood switches nothing on.
 */
import { DurationError, millisecond, parseDuration } from '../../base/duration.ts';
import type { Feature } from '../../base/features.ts';
import { perOwner } from '../../base/per-owner.ts';
import { matchesSubject } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isValidSubject } from '../../subject/validate.ts';
import type { ConsumerConfig } from './consumer-config.ts';
import { offloadIdOf } from './offload-keys.ts';
import type { StreamConfig } from './stream-config.ts';

export const featurePrefix = 'tnatsd.';

export type Metadata = ReadonlyMap<string, string> | undefined;

export interface FeatureKey<Value = unknown> {
  readonly name: string;
  /** Describes the allowed values. */
  readonly takes: string;
  /** The value that switches its feature off; undefined: it only adjusts one. */
  readonly off: string | undefined;
  /** Undefined: the text is none of its values, or `off`. */
  parse(text: string): Value | undefined;
}

/** Which part of a message is its key. Tokens count from 1. */
export type KeySource =
  | { readonly kind: 'subject' }
  | { readonly kind: 'tokens'; readonly positions: readonly number[] }
  | { readonly kind: 'header'; readonly name: string };

export interface OrderSettings {
  readonly source: KeySource;
  /** How many messages may be held behind their keys. */
  readonly lookAhead: number;
}

export type DeadLetterReason = 'max_deliver' | 'term';

const lookAhead = { byDefault: 10_000, max: 1_000_000 } as const;
const keyTokensMax = 32;

export const orderKey: FeatureKey<KeySource> = {
  name: 'tnatsd.order',
  takes:
    '"subject", "tokens:" with positions from 1 as in "tokens:2,3", "header:" with a name, or "none"',
  off: 'none',
  parse(text) {
    if (text === 'subject') return { kind: 'subject' };
    if (/^header:[!-9;-~]+$/.test(text)) return { kind: 'header', name: text.slice(7) };
    if (!/^tokens:[1-9]\d{0,3}(,[1-9]\d{0,3})*$/.test(text)) return undefined;
    const positions = text.slice(7).split(',').map(Number);
    return positions.length <= keyTokensMax ? { kind: 'tokens', positions } : undefined;
  },
};

export const lookAheadKey: FeatureKey<number> = {
  name: 'tnatsd.order.look_ahead',
  takes: `a whole number from 0 to ${lookAhead.max}`,
  off: undefined,
  parse: (text) => (/^\d+$/.test(text) && Number(text) <= lookAhead.max ? Number(text) : undefined),
};

export const deadLetterKey: FeatureKey<readonly DeadLetterReason[]> = {
  name: 'tnatsd.dead_letter',
  takes: '"max_deliver", "term", "all" or "none"',
  off: 'none',
  parse(text) {
    if (text === 'all') return ['max_deliver', 'term'];
    return text === 'max_deliver' || text === 'term' ? [text] : undefined;
  },
};

/** For findings, in milliseconds. Facts are JSON, so "never" is a number too. */
export const stalledAfterKey: FeatureKey<number> = {
  name: 'tnatsd.stalled_after',
  takes: 'a duration of at least a second, such as "15m" or "26h", or "never"',
  off: undefined,
  parse(text) {
    if (text === 'never') return Number.MAX_SAFE_INTEGER;
    try {
      const ms = Number(parseDuration(text) / millisecond);
      return ms >= 1000 ? ms : undefined;
    } catch (error) {
      if (error instanceof DurationError) return undefined;
      throw error;
    }
  },
};

export const readConsistencyKey: FeatureKey<'strong' | 'stale'> = {
  name: 'tnatsd.read_consistency',
  takes: '"strong", "stale" or "default"',
  off: 'default',
  parse: (text) => (text === 'strong' || text === 'stale' ? text : undefined),
};

export const durabilityKey: FeatureKey<'synced'> = {
  name: 'tnatsd.durability',
  takes: '"synced" or "default"',
  off: 'default',
  parse: (text) => (text === 'synced' ? text : undefined),
};

/** The stream neither renames nor republishes these subjects. The server sets it for a user to whom they are denied (rights/). */
export const keepSubjectsKey: FeatureKey<readonly string[]> = {
  name: 'tnatsd.keep_subjects',
  takes: 'subjects with a space between them, or ""',
  off: '',
  parse: (text) =>
    text.split(' ').every((one) => isValidSubject(one)) ? text.split(' ') : undefined,
};

const keptOf = perOwner(({ metadata }: StreamConfig) =>
  (valueIn(keepSubjectsKey, metadata) ?? []).map(wireSubject),
);

export function keepsSubject(config: StreamConfig, subject: string): boolean {
  return keptOf(config).some((kept) => matchesSubject(kept, subject));
}

export function valueIn<Value>(key: FeatureKey<Value>, metadata: Metadata): Value | undefined {
  const text = metadata?.get(key.name);
  return text === undefined ? undefined : key.parse(text);
}

export function orderOf(config: ConsumerConfig): OrderSettings | undefined {
  const { metadata, ack_policy, replay_policy } = config;
  const source = valueIn(orderKey, metadata);
  if (source === undefined || ack_policy !== 'explicit' || replay_policy !== 'instant')
    return undefined;
  return { source, lookAhead: valueIn(lookAheadKey, metadata) ?? lookAhead.byDefault };
}

/** For which reasons a message becomes a dead letter; undefined: for none. */
export function deadLettersOf(config: ConsumerConfig): readonly DeadLetterReason[] | undefined {
  return config.ack_policy === 'explicit' ? valueIn(deadLetterKey, config.metadata) : undefined;
}

export function hasStrongReads({
  metadata,
  mirror,
}: Pick<StreamConfig, 'metadata' | 'mirror'>): boolean {
  return valueIn(readConsistencyKey, metadata) === 'strong' && mirror === undefined;
}

/** Whether a replica or mirror that is cut off goes on serving what it has. */
export function allowsStaleReads({ metadata }: Pick<StreamConfig, 'metadata'>): boolean {
  return valueIn(readConsistencyKey, metadata) === 'stale';
}

/** Whether a stream and its consumers wait for syncs although their servers have `durability: replicated`. */
export function insistsOnSync({ metadata }: Pick<StreamConfig, 'metadata'>): boolean {
  return valueIn(durabilityKey, metadata) !== undefined;
}

/** The features that are switched on. */
export function featuresOf(config: StreamConfig | ConsumerConfig): Feature[] {
  const features: Feature[] = [];
  if ('ack_policy' in config) {
    if (orderOf(config) !== undefined) features.push('order');
    if (deadLettersOf(config) !== undefined) features.push('dead_letter');
  } else if (hasStrongReads(config)) features.push('read_consistency');
  if (valueIn(keepSubjectsKey, config.metadata)) features.push('keep_subjects');
  if (isOffloaded(config)) features.push('offload');
  return features;
}

/** Also on its way back. */
export function isOffloaded(config: StreamConfig | ConsumerConfig): boolean {
  return !('ack_policy' in config) && offloadIdOf(config) !== undefined;
}

/** This is fixed, so that permission to create a consumer does not allow writing into any stream. */
export const deadLetterRoot = '_DLQ.';

/** The prefix of the subjects of a consumer's dead letters. */
export function deadLetterPrefix(stream: string, consumer: string): string {
  return `${deadLetterRoot}${stream}.${consumer}.`;
}
