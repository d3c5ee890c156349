/**
 * Adds the saved MQTT queues to a stream that holds new messages for devices. Those must keep their sequences, from which packet
 * identifiers are computed, so the saved ones come behind them, through a carrier. The saved consumers begin at the end of the
 * stream before that.
 *
 * All queues share the stream, so a message reaches every consumer whose filter matches. If one of them was not waiting for it, only
 * the operator can decide that.
 */
import { dirname, join } from 'node:path';
import { countOf, type Json, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import { queuesPerRequestMax } from '../../../jetstream/recovery/recovery-protocol.ts';
import { counted } from '../../../monitor/findings/wording.ts';
import { streams } from '../../../mqtt/stored/names.ts';
import type { ArchiveEntry } from '../../../store/format/snapshot-archive.ts';
import { FilterTree } from '../../../subject/filter-tree.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readContents, readDescription, type SavedContents } from '../../backup/saved-contents.ts';
import { askServer, labelOf, serversOf, surveyServers } from '../../client/named-stream.ts';
import { type OnProgress, say } from '../../terminal.ts';
import { entriesOf } from '../converted-archive.ts';
import { readSessionConsumers, sessionHashOf, warnOfAbandoned } from '../session-consumers.ts';
import {
  carrierAdvice,
  carrierOf,
  checkRoom,
  drainCarrier,
  fillCarrier,
} from './append-by-source.ts';
import { presentCounts } from './subject-limits.ts';

/** Nothing was changed. */
export class QueuesRefusedError extends Error {}

const holdsNewMessages = ({ stream }: Target, reason: string, otherwise = ''): Error =>
  new QueuesRefusedError(
    `it holds new messages for devices, and ${reason}: repeat the command when the new ones are delivered, ${otherwise}or give them up with "nats stream purge '${stream}'"`,
  );

/** `mayRepeat`: devices may get saved messages for which they were not waiting. */
export async function appendQueues(
  target: Target,
  mayRepeat: boolean,
  onProgress: OnProgress,
): Promise<void> {
  const { login, stream } = target;
  const info = await login.insist(`STREAM.INFO.${stream}`);
  const server = await findCreator(target);
  const queues = await readQueues(target);
  const name = await carrierOf(target, info);
  const hasMessages = queues.saved.messages > 0;
  if (hasMessages && (await login.streamInfo(name)) === undefined) {
    await checkQueues(target, info, queues, mayRepeat);
    await fillCarrier(target, name, objectOf(info.config), (entry) =>
      queues.isAwaited(entry) ? entry : undefined,
    );
  }
  await createConsumers(target, queues, server);
  if (hasMessages) await drainCarrier(target, name, onProgress);
  say(
    `Added the saved queues to ${labelOf(target)}. ${hasMessages ? carrierAdvice(name) : ''}`.trimEnd(),
  );
}

async function readQueues(target: Target): Promise<Queues> {
  const { login, stream, folder } = target;
  const sessions = { ...target, stream: streams.sessions };
  const subjects = (await login.streamInfo(sessions.stream)) ? await presentCounts(sessions) : [];
  const hashes = new Set([...subjects].map(([subject]) => subject.split('.').at(-1)));
  const { configs, lastSequence } = await readSessionConsumers(target);
  const recorded = new Set(configs.map(({ durable_name }) => durable_name));
  const saved = await readContents(folder);
  const abandoned = [...saved.consumers.keys()].filter(
    (name) => hashes.has(sessionHashOf(name)) && !recorded.has(name),
  );
  const live = await login.whenAvailable(() => login.consumerInfos(stream));
  return new Queues(saved, live, new Set(abandoned), lastSequence);
}

class Queues {
  readonly saved: SavedContents;
  /** The saved consumers of devices that have begun new sessions. */
  readonly abandoned: ReadonlySet<string>;
  /** Stored sessions pass over messages up to this sequence. */
  readonly passedSequence: number;
  /** The configurations of the saved consumers that are to be created. */
  readonly missing: Json[] = [];
  private readonly filters: FilterTree;
  /** The name of the consumer of each filter. */
  private readonly owners: string[] = [];

  constructor(
    saved: SavedContents,
    live: readonly Json[],
    abandoned: ReadonlySet<string>,
    passedSequence: number,
  ) {
    this.saved = saved;
    this.abandoned = abandoned;
    this.passedSequence = passedSequence;
    const configs = new Map(live.map(({ name, config }) => [textOf(name), objectOf(config)]));
    for (const [name, { config }] of saved.consumers) {
      if (configs.has(name) || !config.durable_name) continue;
      configs.set(name, config);
      if (!abandoned.has(name)) this.missing.push(config);
    }
    const filters: string[] = [];
    for (const [name, { filter_subject, filter_subjects }] of configs) {
      for (const filter of filter_subjects ? listOf(filter_subjects) : [filter_subject || '>']) {
        filters.push(wireSubject(textOf(filter)));
        this.owners.push(name);
      }
    }
    this.filters = new FilterTree(filters);
  }

  /** The consumers whose filters match, also the abandoned ones. */
  matching({ name }: ArchiveEntry): string[] {
    return [...new Set(this.filters.matching(name).map((index) => this.owners[index] ?? ''))];
  }

  wasQueuedFor(consumer: string, { sequence }: ArchiveEntry): boolean {
    const state = this.saved.consumers.get(consumer)?.state;
    if (state === undefined) return false;
    return (
      sequence > countOf(objectOf(state.delivered).stream_seq) ||
      sequence in objectOf(state.pending)
    );
  }

  isAwaited(entry: ArchiveEntry): boolean {
    return this.matching(entry).some(
      (name) => !this.abandoned.has(name) && this.wasQueuedFor(name, entry),
    );
  }
}

/** Throws if the queues cannot be added, and otherwise warns of what will differ from the backup. */
async function checkQueues(
  target: Target,
  info: Json,
  queues: Queues,
  mayRepeat: boolean,
): Promise<void> {
  if (target.stream !== streams.messages || (await hasOpenExchange(target)))
    throw holdsNewMessages(target, 'the backup was taken in the middle of an exchange with QoS 2');
  if (queues.passedSequence > countOf(objectOf(info.state).last_seq))
    throw holdsNewMessages(target, 'restored sessions refer to the saved sequences');
  checkRoom(info, (await readDescription(target.folder)).state);
  const orAppend = 'or add --append to accept that, ';
  if (!mayRepeat && Date.parse(textOf(info.created)) < queues.saved.lastTimeMs)
    throw holdsNewMessages(target, 'it has probably delivered the saved ones before', orAppend);
  const { surprised, undelivered } = await countDeviations(target, queues);
  const text = `${counted(surprised.size, 'queue')} would get saved messages that were meant for others, or were delivered already`;
  if (surprised.size > 0 && !mayRepeat) throw holdsNewMessages(target, text, orAppend);
  if (surprised.size > 0) say(`Warning: ${text.replace('would', 'will')}`);
  warnOfAbandoned(queues.abandoned.size, undelivered);
}

async function countDeviations({ folder }: Target, queues: Queues) {
  const surprised = new Set<string>();
  let undelivered = 0;
  for await (const entries of entriesOf(folder)) {
    for (const entry of entries.filter(({ sequence }) => sequence > 0)) {
      const isAdded = queues.isAwaited(entry);
      for (const name of queues.matching(entry)) {
        const wasQueued = queues.wasQueuedFor(name, entry);
        if (queues.abandoned.has(name)) undelivered += Number(wasQueued);
        else if (isAdded && !wasQueued) surprised.add(name);
      }
    }
  }
  return { surprised, undelivered };
}

/** Its record names a saved sequence, and would acknowledge the message that has that sequence now. */
async function hasOpenExchange({ folder }: Target): Promise<boolean> {
  for (const stream of [streams.releases, streams.sessions]) {
    const sibling = join(dirname(folder), stream);
    if ((await readDescription(sibling).catch(() => undefined)) === undefined) continue;
    for await (const entries of entriesOf(sibling))
      if (entries.some(({ header }) => headerValue(header, 'Nmqtt-Ack'))) return true;
  }
  return false;
}

/** Unlike the consumers of other streams, each one is needed, or its messages would be removed as they arrive. */
async function createConsumers(target: Target, queues: Queues, server: string): Promise<void> {
  const { login, stream } = target;
  const config = objectOf((await login.insist(`STREAM.INFO.${stream}`)).config);
  const max_consumers = countOf(queues.saved.config.max_consumers);
  if (max_consumers > countOf(config.max_consumers))
    await login.updateStream({ ...config, max_consumers });
  for (let at = 0; at < queues.missing.length; at += queuesPerRequestMax) {
    const consumers = queues.missing
      .slice(at, at + queuesPerRequestMax)
      .map((saved) => ({ ...saved, num_replicas: 0 }));
    await login.whenAvailable(() => askServer(target, { action: 'add_queues', server, consumers }));
  }
}

/** A client cannot create a consumer that delivers to a device, so a server has to do it. */
async function findCreator(target: Target): Promise<string> {
  const servers = await serversOf(target).catch(() => []);
  const [first] = (await surveyServers(target, servers, 'add_queues')).responses;
  if (first !== undefined) return first.server;
  throw holdsNewMessages(target, 'only a tnatsd after 0.9.0 can add the saved ones');
}
