/**
 * A backup of a stream (`nats stream backup`): an archive of version 2 with the state, the consumers and the
 * messages that the stream had when it was asked for, also those that are removed meanwhile (store/snapshot.ts).
 */

import { Buffer } from 'node:buffer';
import { goJson } from '../../base/go-json.ts';
import { setNanosFromBigInt } from '../../base/nanos.ts';
import { retry } from '../../platform/retry.ts';
import { sleep } from '../../platform/waits.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import { archiveNames, SnapshotWriter } from '../../store/format/snapshot-archive.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { OffloadedReadError, type StoreSnapshot } from '../../store/stream-store.ts';
import type { BackedUpConsumer } from '../local/cluster-hooks.ts';
import type { Stream } from '../local/stream.ts';
import type { StreamStateInfo } from '../local/stream-info.ts';
import { withoutBackupPause } from './backup-pause.ts';
import { ChunkError, type ChunkRules, ChunkSender } from './chunk-sender.ts';
import type { SavedPosition } from './saved-positions.ts';

export interface SnapshotRequest extends Omit<ChunkRules, 'stream'> {
  readonly consumers: boolean;
}

/** A stream at one moment. */
export interface BackupSource {
  /** As it stands in stream info, for `state.json`. */
  readonly state: StreamStateInfo;
  readonly messages: StoreSnapshot;
  readonly positions?: readonly SavedPosition[] | undefined;
}

type StreamView = Pick<Stream, 'account' | 'host' | 'closed'> & { readonly isSuspect?: boolean };

/** A backup that has met damage ends with an error that has these words. The next one has the remaining messages. */
export const metDamage = 'damaged files have cost the stream';

/** The number of messages that are sent before other work gets a turn. */
const pieceMsgs = 1000;
/** A backup fails when one offloaded message cannot be read for this long. */
const bucketWaitMs = 60_000;
const bucketPauseMs = 250;

/**
 * Resolves with undefined, or with the reason why the backup is incomplete, which the receiver was sent too.
 * Closes the messages.
 */
export async function sendSnapshot(
  stream: Stream,
  request: SnapshotRequest,
  source: BackupSource,
): Promise<string | undefined> {
  const sender = new ChunkSender(stream.account, { ...request, stream: stream.name });
  // The receiver has to hear of the end while the server still has its connections.
  const part = stream.add({
    stop: () => sender.close(new ChunkError('500 stream closed', 'stream closed')),
  });
  stream.backups++;
  try {
    return await sender.transfer(async () => {
      const { last_seq } = source.state;
      const consumers = request.consumers ? await consumerEntries(stream, last_seq) : [];
      await sendEntries(stream, consumers, source, sender);
    });
  } finally {
    stream.backups--;
    stream.remove(part);
    source.messages.close();
  }
}

/** `consumers` has the name and the `consumerEntry` of each. */
export async function sendEntries(
  stream: StreamView,
  consumers: readonly [string, object][],
  { state, messages, positions }: BackupSource,
  sender: ChunkSender,
): Promise<void> {
  const { account } = stream;
  const writer = new SnapshotWriter();
  const nowNs = account.host.clock.nowNs();
  const saved = { ...state, consumer_count: consumers.length, tnatsd_positions: positions };
  addJson(writer, archiveNames.state, saved, nowNs);
  for (const [name, entry] of consumers) {
    addJson(writer, archiveNames.consumers + Buffer.from(name).latin1Slice(), entry, nowNs);
  }
  if (stream.closed) throw new Error('stream closed');
  const msg = new StoredMsg();
  let count = 0;
  for (let sequence = 1; ;) {
    let result = messages.readNext(sequence, msg);
    for (; result === 'cold'; result = messages.readNext(sequence, msg))
      await warmPatiently(stream, messages, sender);
    if (result !== 'ok') break;
    addMsg(writer, msg);
    sequence = msg.sequence + 1;
    const bytes = writer.take();
    if (bytes.length > 0) await sender.send(bytes);
    if (++count % pieceMsgs === 0) await turnsOfAccount(account).next();
    if (stream.closed) throw new Error('stream closed');
  }
  // Otherwise the missing ones were erased meanwhile.
  if (count < state.messages && stream.isSuspect)
    throw new Error(`${metDamage} ${state.messages - count} of its ${state.messages} messages`);
  writer.end();
  await sender.send(writer.take());
}

/** A large backup takes many requests to the bucket, so some of them are slow or fail. */
function warmPatiently(
  stream: StreamView,
  messages: StoreSnapshot,
  sender: ChunkSender,
): Promise<void> {
  const { clock, timers } = stream.host;
  const endMs = clock.monotonicMs() + bucketWaitMs;
  return retry(
    () => messages.warm(),
    (error) => {
      const mayPass = error instanceof OffloadedReadError && error.mayPass;
      if (!mayPass || clock.monotonicMs() > endMs) return false;
      sender.checkOpen();
      return sleep(timers, bucketPauseMs);
    },
  );
}

const none = Buffer.alloc(0);

function addMsg(writer: SnapshotWriter, msg: StoredMsg): void {
  writer.add({
    name: msg.subject(),
    timeHi: msg.timeHi,
    timeLo: msg.timeLo,
    sequence: msg.sequence,
    header: msg.header() ?? none,
    payload: msg.payload(),
  });
}

function addJson(writer: SnapshotWriter, name: string, document: object, timeNs: bigint): void {
  const time = { hi: 0, lo: 0 };
  setNanosFromBigInt(time, timeNs);
  const payload = Buffer.from(goJson(document), 'utf8');
  const rest = { timeHi: time.hi, timeLo: time.lo, sequence: 0, header: none, payload };
  writer.add({ name, ...rest });
}

/** Returns the consumers' entries, sorted by name. */
async function consumerEntries(stream: Stream, lastSequence: number): Promise<[string, object][]> {
  const { cluster } = stream.account.js;
  const all = cluster ? await cluster.consumersOf(stream) : [...stream.consumers];
  const nowNs = stream.host.clock.nowNs();
  return all.map((consumer) => {
    const { name } = consumer;
    const config = withoutBackupPause(consumer.config, nowNs);
    const saved = { name, config, encodeState: () => consumer.encodeState() };
    return [name, consumerEntry(saved, lastSequence)];
  });
}

/** As nats-server's SnapshotConsumerState; stream sequences do not pass the end of the backup. */
export function consumerEntry(consumer: BackedUpConsumer, lastSequence: number): object {
  const state = consumer.encodeState();
  const within = (sequence: number): number => Math.min(sequence, lastSequence);
  return {
    config: { ...consumer.config, name: consumer.name },
    state: {
      delivered: {
        consumer_seq: state.deliveredConsumer,
        stream_seq: within(state.deliveredStream),
      },
      ack_floor: { consumer_seq: state.ackFloorConsumer, stream_seq: within(state.ackFloorStream) },
      pending: pendingOf(state, lastSequence),
      redelivered: redeliveredOf(state, lastSequence),
      // nats-server ignores these two.
      tnatsd_resets: state.resets,
      tnatsd_term_texts: state.termTexts && Object.fromEntries(state.termTexts),
    },
  };
}

function pendingOf(state: ConsumerState, lastSequence: number): object | undefined {
  const entries = [...state.pending].filter(([sequence]) => sequence <= lastSequence);
  if (entries.length === 0) return undefined;
  return new Map(
    entries.map(([sequence, { consumerSequence, timeMs }]) => [
      String(sequence),
      { Sequence: consumerSequence, Timestamp: BigInt(Math.round(timeMs)) * 1_000_000n },
    ]),
  );
}

function redeliveredOf(state: ConsumerState, lastSequence: number): object | undefined {
  const entries = [...state.redelivered].filter(([sequence]) => sequence <= lastSequence);
  if (entries.length === 0) return undefined;
  return new Map(entries.map(([sequence, count]) => [String(sequence), count]));
}
