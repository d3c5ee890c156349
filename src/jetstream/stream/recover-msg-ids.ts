/**
 * After a restart: reads back the message ids that are still within the window, and the id of the last
 * message. After a clean stop they stand in a file; otherwise messages are read, in slices, so that others get their turn, at most
 * those of one window, and none that the store has just seen to have no id.
 */

import { millisOf, setNanosFromBigInt } from '../../base/nanos.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { inTurns, turnsOfAccount } from '../../platform/work-turns.ts';
import { filePermissions } from '../../store/file/store-parts.ts';
import {
  decodeMsgIds,
  encodeMsgIds,
  type MsgIdEntry,
  msgIdsName,
} from '../../store/format/msg-ids-db.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { everything, headsOf } from '../../store/stream-store.ts';
import { HeaderScan, headers } from './header-scan.ts';
import type { IngestContext } from './ingest-context.ts';

type IngestView = Pick<IngestContext, 'stream' | 'dedupe' | 'lastMsgId'>;

/** Messages read before the loop has its turn. */
const sliceMax = 2000;
/** More ids are not written by a stop. */
const savedMax = 1_000_000;
/** Only a stop writes the file, so one removal is enough for all erasures until then. */
const removals = new WeakMap<object, Promise<void>>();

export async function recoverMsgIds(ingest: IngestView): Promise<void> {
  const { stream, dedupe } = ingest;
  const { store, account } = stream;
  const { msgs, lastSequence, lastTimeHi, lastTimeLo } = store.state();
  let endMs = account.host.clock.nowMs();
  // MQTT promises QoS 2 after an outage of any length (mqtt/inbound/copy-marks.ts).
  if (stream.name === '$MQTT_msgs') {
    dedupe.prolong(endMs);
    if (msgs > 0) endMs = Math.min(endMs, millisOf(lastTimeHi, lastTimeLo));
  }
  if (lastSequence === 0) return;
  if (msgs > 0) await findLastId(ingest, lastSequence);
  dedupe.keepLast(ingest.lastMsgId, lastSequence);
  if (dedupe.windowMs <= 0) return;
  const since = { hi: 0, lo: 0 };
  const sinceMs = endMs - dedupe.windowMs;
  setNanosFromBigInt(since, BigInt(Math.floor(sinceMs)) * 1_000_000n);
  const known = Math.max(await readSaved(ingest, lastSequence, sinceMs), store.msgIdsFrom ?? 0);
  ingest.lastMsgId = dedupe.idOf(lastSequence);
  if (msgs === 0 || known > lastSequence) return;
  const first = await store.sequenceFromTime(since.hi, since.lo);
  await readIds(ingest, Math.max(first, known), lastSequence);
}

/** Takes the ids of the file. Returns the first sequence that it does not speak of. */
async function readSaved(
  { stream, dedupe }: IngestView,
  last: number,
  endedMs: number,
): Promise<number> {
  const { account, config, name } = stream;
  if (config.storage !== 'file') return 0;
  const file = await account.readSideFile(name, msgIdsName);
  if (file === undefined) return 0;
  const pieces = decodeMsgIds(file, last + 1, (id, sequence, timeMs) => {
    if (sequence === last) dedupe.keepLast(id, sequence);
    if (timeMs > endedMs) dedupe.add(id, sequence, timeMs);
  });
  const stamp = await inTurns(turnsOfAccount(account), pieces);
  if (stamp === 0) dedupe.clear();
  return stamp;
}

/** For the next start. Ids are the clients' data: where the store is encrypted they are not written in plain text. */
export async function saveMsgIds({ stream, dedupe }: IngestView): Promise<void> {
  const { account, config, name, store } = stream;
  if (config.storage !== 'file' || dedupe.windowMs <= 0 || dedupe.size > savedMax) return;
  if (dedupe.size > 0 && account.encryption !== undefined) return;
  const { msgs, lastSequence } = store.state();
  const isSecret = account.encryption !== undefined || dedupe.isErased(lastSequence);
  const lastId = isSecret ? '' : dedupe.idOf(lastSequence);
  if (msgs === 0 && dedupe.size === 0 && lastId === '') return;
  function* entries(): Generator<MsgIdEntry, void> {
    yield* dedupe.entries();
    // Its time puts it outside of every window.
    if (lastId !== '') yield { id: lastId, sequence: lastSequence, timeMs: 0 };
  }
  // What is still staged will be read.
  const pieces = encodeMsgIds(lastSequence + 1, entries());
  const file = await inTurns(turnsOfAccount(account), pieces);
  const { disk, directory } = account.storeParts(name);
  // A start can do without the file, and its checksum shows if a crash has cut it off.
  await disk.writeFile(`${directory}/${msgIdsName}`, file, filePermissions).catch(() => {});
}

/** The file of the last stop may have the id of the erased message, and the next one must not. This never rejects. */
export async function eraseMsgId({ stream, dedupe }: IngestView, sequence: number): Promise<void> {
  const { account, config, name, store } = stream;
  if (config.storage !== 'file') return;
  dedupe.onErased(sequence, store.state().lastSequence, account.host.clock.nowMs());
  const { disk, directory } = account.storeParts(name);
  const remove = async (): Promise<void> => {
    await removeIfThere(disk, `${directory}/${msgIdsName}`);
    await disk.syncDirectory(directory);
  };
  // The erasure itself meets the same error of the disk, and reports it.
  await removals.getOrInsertComputed(dedupe, () =>
    remove().catch(() => void removals.delete(dedupe)),
  );
}

async function findLastId(ingest: IngestView, sequence: number): Promise<void> {
  const { store } = ingest.stream;
  const msg = new StoredMsg();
  let result = headsOf(store).read(sequence, msg);
  if (result === 'cold') {
    await headsOf(store)
      .warm(sequence)
      .catch(() => {});
    result = headsOf(store).read(sequence, msg);
  }
  if (result === 'ok') ingest.lastMsgId = msgIdOf(msg);
}

async function readIds(ingest: IngestView, first: number, last: number): Promise<void> {
  const { stream, dedupe } = ingest;
  const { store } = stream;
  const msg = new StoredMsg();
  let next = first;
  for (let left = sliceMax; next <= last && !stream.closed; left--) {
    if (left === 0) {
      await turnsOfAccount(stream.account).next();
      left = sliceMax;
    }
    const result = headsOf(store).readNext(next, everything, msg);
    if (result === 'cold') {
      // What cannot be read is reported by the store; its ids are lost.
      if (!(await headsOf(store).warmNext(next, everything).then(yes, no))) return;
      continue;
    }
    if (result === 'none') return;
    if (result === 'ok') {
      const id = msgIdOf(msg);
      if (id !== '') dedupe.add(id, msg.sequence, millisOf(msg.timeHi, msg.timeLo));
      next = msg.sequence + 1;
    } else next++;
  }
}

const yes = (): boolean => true;
const no = (): boolean => false;

const scan = new HeaderScan();

function msgIdOf(msg: StoredMsg): string {
  if (msg.headerSize === 0) return '';
  scan.scan(msg.buffer, msg.headerStart, msg.headerEnd);
  return scan.text(headers.msgId);
}
