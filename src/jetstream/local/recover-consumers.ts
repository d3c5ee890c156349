/**
 * After a restart: opens the consumers of a stream with their state, as the directory has them. Nothing is removed
 * because it could not be read. Such a consumer is offline: the log, the answers to requests for it and the damage
 * report of its stream say so, and no consumer of that name can be created.
 *
 * If messages could get lost, the whole stream stays offline, as with nats-server: a consumer that needs a higher API
 * level may select messages in unknown ways, and a stream that keeps messages for its consumers would remove those
 * that a missing consumer still needs.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { GoDecodeError } from '../../base/go-json-decode.ts';
import {
  decodeLeniently,
  decodeStrictly,
  field,
  type GoShape,
  type GoStructValue,
  goTime,
} from '../../base/go-struct-decode.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { apiLevel } from '../../base/version.ts';
import { type FoundStore, findConsumers } from '../../store/consumer/find-stores.ts';
import { supportsRequiredLevel } from '../config/asset-metadata.ts';
import { checkConsumerConfig } from '../config/check-consumer-config.ts';
import { consumerConfigShape } from '../config/config-shapes.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { setConsumerDefaults } from '../config/consumer-defaults.ts';
import type { ConsumerRules } from '../config/consumer-rules.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import { consumerRules } from '../context/account-tiers.ts';
import type { Stream } from './stream.ts';

const definitionShape: GoShape = {
  name: 'FileConsumerInfo',
  fields: [field('Created', goTime), field('Name', 'string'), ...consumerConfigShape.fields],
};

/** Consumers that are opened at a time. */
const parallel = 64;

interface Definition {
  readonly name: string;
  /** Undefined: nats-server did not write it, as of ephemeral consumers that it had recovered. */
  readonly createdNs: bigint | undefined;
  readonly config: ConsumerConfig;
}

/** Throws when the stream must not start; its message is the reason. */
export async function recoverConsumers(stream: Stream): Promise<void> {
  const { account, config, consumers } = stream;
  const { host } = account.js;
  if (config.storage !== 'file') return;
  const { directory } = account.storeParts(stream.name);
  const parts = { disk: host.disk, random: host.random, encryption: account.encryption };
  const found = await findConsumers(parts, directory, stream.name);
  if (found.length > 0) {
    const label = `'${account.name} > ${stream.name}'`;
    host.logger.notice(`  Recovering ${found.length} consumers for stream - ${label}`);
  }
  const stops = await mapConcurrently(found, parallel, (one) => recoverOne(stream, one));
  for (const stop of stops) if (stop !== undefined) await stopStream(stream, stop);
  await consumers.recovered();
}

/** Its consumers that are offline stay known. */
async function stopStream(stream: Stream, reason: string): Promise<never> {
  const { account, consumers, name } = stream;
  account.offlineConsumers.set(name, new Map(consumers.offline));
  await stream.stop(false);
  throw new Error(reason);
}

/** Why the stream must not start. */
async function recoverOne(stream: Stream, found: FoundStore): Promise<string | undefined> {
  const label = `'${stream.account.name} > ${stream.name} > ${found.name}'`;
  const { logger } = stream.host;
  const offline = (reason: string): void => {
    logger.warn(`Consumer ${label} is offline: ${reason}`);
    stream.consumers.offline.set(found.name, reason);
  };
  try {
    const definition = readDefinition(found);
    warnOfRules(stream, definition.config, label);
    await stream.consumers.create(definition.config, { ...definition, recovering: true });
    return undefined;
  } catch (error) {
    const { message } = error as Error;
    offline(message);
    if (error instanceof Unsupported) return `stopped - unsupported consumer "${found.name}"`;
    const file = `${stream.account.storeParts(stream.name).path}/obs/${found.name}`;
    stream.onDamage({ file, what: message, lost: [], quarantine: undefined });
    if (stream.config.retention !== 'interest') return undefined;
    return `stopped - damaged consumer "${found.name}"`;
  }
}

/** The definition is of a newer server. */
class Unsupported extends Error {}

function readDefinition({ name, definition, error }: FoundStore): Definition {
  if (definition === undefined) throw new Error(error);
  const { value, unknown } = decoded(definition);
  // It would decode as a consumer without filters and acknowledgements.
  if (Object.keys(value).length === 0) throw new Error('meta.inf is empty');
  const { Created: created } = value as { Created?: string };
  const config = consumerConfigOf(value);
  if (!supportsRequiredLevel(config)) {
    if (unknown !== undefined) {
      throw new Unsupported(`unsupported - config error: ${unknown.replace(/^json: /, '')}`);
    }
    const level = config.metadata?.get('_nats.req.level');
    throw new Unsupported(
      `unsupported - required API level: ${level}, current API level: ${apiLevel}`,
    );
  }
  if (unknown !== undefined) throw new Unsupported(`decoding error: ${unknown}`);
  const createdNs = parseRfc3339(created ?? '') ?? 0n;
  return { name, createdNs: createdNs > 0n ? createdNs : undefined, config };
}

/** `unknown`: what is wrong with it when no unknown fields are allowed. Throws for what is no definition at all. */
function decoded(json: Buffer): { value: GoStructValue; unknown: string | undefined } {
  try {
    return { value: decodeStrictly(json, definitionShape), unknown: undefined };
  } catch (error) {
    if (!(error instanceof GoDecodeError)) throw error;
    return { value: decodeLeniently(json, definitionShape), unknown: error.message };
  }
}

/** What was allowed when it was made stays, though limits may have changed since. */
function warnOfRules(stream: Stream, config: ConsumerConfig, label: string): void {
  try {
    const rules: ConsumerRules = { ...consumerRules(stream, config), recovering: true };
    setConsumerDefaults(config, rules, false);
    checkConsumerConfig(config, rules);
  } catch (error) {
    const { message } = error as Error;
    stream.host.logger.warn(
      `Consumer ${label} has a configuration that is no longer valid: ${message}`,
    );
  }
}
