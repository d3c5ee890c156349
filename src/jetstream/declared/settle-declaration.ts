/** One try to make a stream or consumer what its declaration says, through the API. */
import { type Json, listOf } from '../../base/foreign-json.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiOutcome } from './api-requests.ts';
import { asStated, type Declaration } from './declaration.ts';
import { differencesOf } from './differences.ts';
import { revisionOf, updatedConfig, withRevision } from './revision.ts';

/** `subject`: below `$JS.API.` of the declaration's account. */
export type Ask = (subject: string, body?: object) => Promise<ApiOutcome>;

export type Settlement =
  /** It is not known to be there. */
  | { readonly kind: 'missing'; readonly error: string }
  /** It is there, and its update has failed. */
  | { readonly kind: 'outdated'; readonly error: string }
  | {
      readonly kind: 'found' | 'created' | 'updated';
      /** The fields in which it differs now. */
      readonly differences: readonly string[];
      /** The fields that an update has changed. */
      readonly changes: readonly string[];
      readonly revision: number;
      /** Why the API does not take a declared value, as far as that is known. */
      readonly causes: readonly string[];
    };

const codesOf = (...names: Parameters<typeof apiError>[0][]): number[] =>
  names.map((name) => apiError(name, '').errCode);
const notFound = codesOf('JSStreamNotFound', 'JSConsumerNotFound');
const offline = codesOf('JSStreamOfflineReason', 'JSConsumerOfflineReason');
const fixedBySeal = ['max_age', 'discard', 'deny_delete', 'deny_purge', 'allow_rollup_hdrs'];

export async function settleDeclaration(
  one: Declaration,
  ask: Ask,
  mayCreate: boolean,
): Promise<Settlement> {
  const { stream, consumer } = one;
  const info = await ask(
    consumer === undefined ? `STREAM.INFO.${stream}` : `CONSUMER.INFO.${stream}.${consumer}`,
  );
  if (info.error === undefined) {
    const isNewer = one.revision > revisionOf(info.config);
    const stated = asStated(one);
    return isNewer ? update(stated, ask, info.config) : settled('found', stated, info.config);
  }
  // One that is offline is there, and reported by others.
  if (offline.includes(info.errCode))
    return { kind: 'found', differences: [], changes: [], revision: 0, causes: [] };
  if (!mayCreate || !notFound.includes(info.errCode)) return { kind: 'missing', error: info.error };
  const created = await write(one, ask, 'create', withRevision(one));
  if (created.error !== undefined) return { kind: 'missing', error: created.error };
  return settled('created', one, created.config);
}

async function update(one: Declaration, ask: Ask, found: Json): Promise<Settlement> {
  const updated = await write(one, ask, 'update', updatedConfig(one, found));
  if (updated.error !== undefined) return { kind: 'outdated', error: updated.error };
  const before = differencesOf(one.config, found);
  if (!before.includes('pause_until')) return settled('updated', one, updated.config, before);
  // An update leaves a pause as it is.
  const { pause_until } = one.config;
  const paused = await ask(`CONSUMER.PAUSE.${one.stream}.${one.consumer}`, { pause_until });
  if (paused.error === undefined)
    return settled('updated', one, { ...updated.config, pause_until }, before);
  return settled('updated', one, updated.config, before, [
    `the consumer could not be paused: ${paused.error}`,
  ]);
}

function write(
  { stream, consumer }: Declaration,
  ask: Ask,
  action: 'create' | 'update',
  config: object,
): Promise<ApiOutcome> {
  if (consumer === undefined) return ask(`STREAM.${action.toUpperCase()}.${stream}`, config);
  return ask(`CONSUMER.CREATE.${stream}.${consumer}`, { stream_name: stream, config, action });
}

function settled(
  kind: 'found' | 'created' | 'updated',
  one: Declaration,
  config: Json,
  before: readonly string[] = [],
  failures: readonly string[] = [],
): Settlement {
  const differences = differencesOf(one.config, config);
  const changes = before.filter((field) => !differences.includes(field));
  const causes = [...failures, ...overridesOf(one, config, differences)];
  return { kind, differences, changes, revision: revisionOf(config), causes };
}

/** The API accepts these values, and puts others in their place. */
function* overridesOf(
  { config: declared }: Declaration,
  config: Json,
  differences: readonly string[],
): Generator<string> {
  const backoff = listOf(declared.backoff ?? config.backoff);
  if (differences.includes('ack_wait') && backoff.length > 0)
    yield 'ack_wait is always the first value of backoff, so change that value, or declare backoff: []';
  const fixed = differences.filter((field) => fixedBySeal.includes(field));
  if (config.sealed === true && fixed.length > 0)
    yield `the stream is sealed, so ${fixed.join(', ')} cannot change`;
}
