/**
 * After a restart: opens the streams of an account, as its directory has them. What cannot be read stays as it is. The
 * log and `/healthz` report it, and no stream of that name can be created, so that nothing is overwritten because it
 * could not be read.
 *
 * A stream that needs a higher API level, or has unknown fields, is offline: it appears in lists with the reason, and
 * does nothing (ADR-44, as nats-server). So is a replica on a server that runs alone (unopened-replicas.ts).
 */
import { formatDuration } from '../../base/duration.ts';
import { goQuote } from '../../base/go-quote.ts';
import { decodeStrictly, field, type GoShape, goTime } from '../../base/go-struct-decode.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import type { FoundStore } from '../../store/consumer/find-stores.ts';
import { supportsRequiredLevel } from '../config/asset-metadata.ts';
import { checkStreamKeys } from '../config/check-feature-keys.ts';
import { streamConfigShape } from '../config/config-shapes.ts';
import { streamConfigOf } from '../config/decode-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { ownerFile } from '../context/owner-file.ts';
import { isAlone } from '../stream/damage-mark.ts';
import { bucketFolderPrefix, restoredNote } from '../stream/restored-note.ts';
import { leaveGap } from '../stream/sequence-gap.ts';
import type { JsAccount } from './js-account.ts';
import { recoverConsumers } from './recover-consumers.ts';
import type { Stream } from './stream.ts';
import { begin, openStream, prepareStream } from './stream-life.ts';
import { hasRaftGroups, UnopenedReplicas } from './unopened-replicas.ts';

const definitionShape: GoShape = {
  name: 'FileStreamInfo',
  fields: [field('Created', goTime), ...streamConfigShape.fields],
};

/**
 * Opens every stream that is there, then lets all of them begin, and the account's requests with them. Rejects when nobody
 * can say what is there; the account has no JetStream then.
 */
export async function recoverAccount(account: JsAccount): Promise<void> {
  const { js, life, name } = account;
  const files = js.left(name);
  try {
    await life.recover(async () => {
      await files;
      await openStreams(account);
      return () => {
        for (const stream of account.streams.values()) beginOrNot(stream);
        if (!js.isClustered) account.cleanups.resume(account);
      };
    });
  } catch (error) {
    if (js.account(name) === account) await js.removeAccount(name);
    throw error;
  }
}

async function openStreams(account: JsAccount): Promise<void> {
  const { js, life, streams } = account;
  const { host, folders, turns } = js;
  if (life.isClosed) return;
  if (host.options.onlyFolds === true) js.foldsMember = await hasRaftGroups(js);
  const parts = { disk: host.disk, random: host.random, encryption: account.encryption };
  const found = await turns.runFor(account, () => folders.find(parts, account.directory));
  if (found.length === 0) return;
  host.logger.debug(`Recovering JetStream state for account ${goQuote(account.name)}`);
  const definitions = found.sort(byName).map(readDefinition);
  account.reservations.set(
    'found',
    definitions.flatMap(({ config }) => config ?? []),
  );
  life.list();
  const isServedAlone = js.cluster === undefined && host.options.onlyFolds !== true;
  const held = isServedAlone ? new UnopenedReplicas(account) : undefined;
  const opened = await Promise.all(
    definitions.map((one) => turns.runFor(account, () => recoverStream(account, one, held))),
  );
  account.reservations.set('found', []);
  // Mirrors and sources look for the others: all are there before the first one begins.
  const all = opened.filter((stream) => stream !== undefined);
  for (const stream of all) streams.set(stream.name, stream);
  await Promise.all(all.map((stream) => turns.runFor(account, () => prepare(stream))));
}

function byName(one: FoundStore, other: FoundStore): number {
  return one.name < other.name ? -1 : 1;
}

async function recoverStream(
  account: JsAccount,
  { name, config, createdNs, error: failure }: Definition,
  held?: UnopenedReplicas,
): Promise<Stream | undefined> {
  if (account.life.isClosed) return undefined;
  const { logger, clock } = account.host;
  const label = `'${account.name} > ${name}'`;
  let stream: Stream | undefined;
  try {
    if (config === undefined) throw new Error(failure);
    const admitted = (await held?.admit(config, createdNs)) ?? config;
    logger.notice(`  Starting restore for stream ${label}`);
    const beganMs = clock.monotonicMs();
    stream = await openStream(account, admitted, createdNs);
    warnOfKeys(stream);
    await stream.offload?.onFound();
    await recoverConsumers(stream);
    await leaveNotedGap(stream);
    const { msgs } = stream.store.state();
    const took = formatDuration(BigInt(Math.round((clock.monotonicMs() - beganMs) * 1e6)));
    // As text, with commas; Node's own way loads 16 ms of rules for all languages first.
    const count = String(msgs).replace(/\B(?=(\d{3})+$)/g, ',');
    logger.notice(`  Restored ${count} messages for stream ${label} in ${took}`);
    return stream;
  } catch (error) {
    setOffline(account, name, error as Error);
    await stream?.stop(false).catch(() => {});
    return undefined;
  }
}

/** In a cluster, a copy may become a replica again, which must follow from its log alone. So the gap waits for its assignment. */
async function leaveNotedGap(stream: Stream): Promise<void> {
  const { account, host, store } = stream;
  const { disk, directory } = account.storeParts(stream.name);
  const { gapEnd = 0, entry = bucketFolderPrefix } = await restoredNote.read(disk, directory);
  if (gapEnd <= store.stagedLastSequence || host.options.onlyFolds) return;
  const leave = () => leaveGap(stream, gapEnd, !entry.includes(bucketFolderPrefix));
  const isOffered = isAlone(stream) && (await ownerFile.read(disk, directory)).owner === 'offered';
  if (isOffered || !account.js.isClustered) await leave();
  else stream.leaveDueGap = leave;
}

/** nats-server stores whatever metadata it is given. */
function warnOfKeys({ config, host, label }: Stream): void {
  try {
    checkStreamKeys(config);
  } catch (error) {
    host.logger.warn(
      `Stream ${label} has a configuration that is no longer valid: ${(error as Error).message}`,
    );
  }
}

/** A stream that was stopped and is to go on: it comes back as after a restart. */
export async function reopenStream({
  account,
  config,
  createdNs,
  name,
}: Pick<Stream, 'account' | 'config' | 'createdNs' | 'name'>): Promise<void> {
  const definition = { name, config, createdNs, error: undefined };
  const stream = await recoverStream(account, definition);
  if (stream === undefined) return;
  account.offline.delete(name);
  account.offlineConsumers.delete(name);
  account.streams.set(name, stream);
  await prepare(stream);
  if (!stream.closed) beginOrNot(stream);
}

function setOffline(account: JsAccount, stream: string, { message }: Error): void {
  account.host.logger.warn(`Stream '${account.name} > ${stream}' is offline: ${message}`);
  account.offline.set(stream, message);
}

/** It was opened, and can not begin. */
async function giveUp(stream: Stream, error: Error): Promise<void> {
  stream.account.streams.delete(stream.name);
  setOffline(stream.account, stream.name, error);
  await stream.stop(false).catch(() => {});
}

function beginOrNot(stream: Stream): void {
  // In a cluster its assignment says whether it serves.
  const { isClustered, host } = stream.account.js;
  if (isClustered || (host.options.onlyFolds && stream.config.num_replicas > 1)) return;
  try {
    begin(stream);
  } catch (error) {
    const { life } = stream.account;
    void life.change(undefined, () => giveUp(stream, error as Error)).catch(() => {});
  }
}

/** What it must know before it takes messages. */
async function prepare(stream: Stream): Promise<void> {
  if (stream.account.life.isClosed) return;
  try {
    await prepareStream(stream);
  } catch (error) {
    await giveUp(stream, error as Error);
  }
}

interface Definition {
  readonly name: string;
  /** Undefined: there is a problem. */
  readonly config: StreamConfig | undefined;
  readonly createdNs: bigint;
  readonly error: string | undefined;
}

function readDefinition({ name, definition, error: failure }: FoundStore): Definition {
  try {
    if (definition === undefined) throw new Error(failure);
    const { config, createdNs } = decodeDefinition(definition);
    if (config.name !== name)
      throw new Error('the stored stream configuration has a different name');
    return { name, config, createdNs, error: undefined };
  } catch (error) {
    return { name, config: undefined, createdNs: 0n, error: (error as Error).message };
  }
}

/** Throws with what is not understood. */
export function decodeDefinition(json: Buffer): { config: StreamConfig; createdNs: bigint } {
  const value = decodeStrictly(json, definitionShape);
  const config = streamConfigOf(value);
  if (!supportsRequiredLevel(config)) {
    const level = config.metadata?.get('_nats.req.level');
    throw new Error(`unsupported - required API level: ${level}, current API level: 5`);
  }
  return { config, createdNs: parseRfc3339(String(value['Created'])) ?? 0n };
}
