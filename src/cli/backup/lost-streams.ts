/** Finds the streams that are gone since an earlier backup, or have gone back, as one with a single replica does when its disk is lost. */
import { dirname } from 'node:path';
import { countOf, type Json, textOf } from '../../base/foreign-json.ts';
import { gapEndMin } from '../../jetstream/stream/sequence-gap.ts';
import { placeText } from '../client/login.ts';
import { backupsIn } from './backup-folders.ts';
import { readManifest, type StreamPlace, streamFolder } from './manifest.ts';
import { Receipts } from './restore-receipts.ts';
import { readContents, readDescription } from './saved-contents.ts';

export const labelOf = (saved: StreamPlace): string => `${placeText(saved)} > ${saved.stream}`;

/** Streams in memory are left out, because they begin again with every restart. */
export async function streamsLostBetween(earlier: string, later: string): Promise<string[]> {
  const now = new Map((await readManifest(later)).streams.map((one) => [labelOf(one), one]));
  const lost: string[] = [];
  for (const saved of (await readManifest(earlier)).streams) {
    const successor = now.get(labelOf(saved));
    if (successor === undefined) continue;
    const {
      config,
      state: was,
      created: before,
    } = await readDescription(streamFolder(earlier, saved));
    const { state: is, created } = await readDescription(streamFolder(later, successor));
    if (config.storage === 'memory' || countOf(was.messages) === 0) continue;
    const isLost =
      hasGoneBack(was, is) ||
      (await isAnother(was, is, created, later, successor)) ||
      (created !== before && (await isFromOlderBackup(was, earlier, later, successor)));
    if (isLost) lost.push(labelOf(saved));
  }
  return lost;
}

const msOf = (time: unknown): number => Date.parse(textOf(time));

function hasGoneBack(was: Json, is: Json): boolean {
  const hasReusedSequence =
    countOf(is.first_seq) <= countOf(was.last_seq) && msOf(is.first_ts) > msOf(was.last_ts);
  return countOf(is.last_seq) < countOf(was.last_seq) || hasReusedSequence;
}

/**
 * Finds a new stream that has passed the sequences of the old one, as a busy work queue soon does. A restored stream is new too. It is
 * known by a message that is older than the stream, or else by the receipt of its restore.
 */
async function isAnother(
  was: Json,
  is: Json,
  created: string,
  later: string,
  successor: StreamPlace,
): Promise<boolean> {
  const oldestMs = msOf(countOf(is.messages) > 0 ? is.first_ts : is.last_ts);
  const isNew = msOf(created) > msOf(was.last_ts);
  if (!isNew || (oldestMs > 0 && oldestMs < msOf(created))) return false;
  for (const backup of await backupsIn(dirname(later))) {
    if ((await Receipts.read(backup)).hasRestored(labelOf(successor), created)) return false;
  }
  return true;
}

/** Such a stream has not gone back, because it continues after a gap. But it lacks the last message of the earlier backup. */
async function isFromOlderBackup(
  was: Json,
  earlier: string,
  later: string,
  successor: StreamPlace,
): Promise<boolean> {
  const folder = streamFolder(later, successor);
  const { state, created } = await readDescription(folder);
  if (countOf(state.last_seq) < gapEndMin) return false;
  for (const backup of (await backupsIn(dirname(later))).filter((one) => one >= earlier)) {
    if ((await Receipts.read(backup)).hasRestored(labelOf(successor), created)) return false;
  }
  return (await readContents(folder, countOf(was.last_seq))).sampleTimeMs === undefined;
}

export async function streamsGoneBetween(earlier: string, later: string): Promise<string[]> {
  const labelsIn = async (backup: string): Promise<string[]> => {
    const { streams, offloaded } = await readManifest(backup);
    return [...streams, ...offloaded].map(labelOf);
  };
  const now = new Set(await labelsIn(later));
  return (await labelsIn(earlier)).filter((label) => !now.has(label));
}
