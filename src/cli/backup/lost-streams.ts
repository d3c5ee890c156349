/** Finds the streams that are gone since an earlier backup, or have gone back, as one with a single replica does when its disk is lost. */
import { countOf, textOf } from '../../base/foreign-json.ts';
import { placeText } from '../client/login.ts';
import { readManifest, type StreamPlace, streamFolder } from './manifest.ts';
import { readDescription } from './saved-contents.ts';

export const labelOf = (saved: StreamPlace): string => `${placeText(saved)} > ${saved.stream}`;

/** Streams in memory are left out, because they begin again with every restart. */
export async function streamsLostBetween(earlier: string, later: string): Promise<string[]> {
  const now = new Map((await readManifest(later)).streams.map((one) => [labelOf(one), one]));
  const lost: string[] = [];
  for (const saved of (await readManifest(earlier)).streams) {
    const successor = now.get(labelOf(saved));
    if (successor === undefined) continue;
    const { config, state: was } = await readDescription(streamFolder(earlier, saved));
    const { state: is } = await readDescription(streamFolder(later, successor));
    if (config.storage === 'memory' || countOf(was.messages) === 0) continue;
    const hasReusedSequence =
      countOf(is.first_seq) <= countOf(was.last_seq) &&
      Date.parse(textOf(is.first_ts)) > Date.parse(textOf(was.last_ts));
    if (countOf(is.last_seq) < countOf(was.last_seq) || hasReusedSequence)
      lost.push(labelOf(saved));
  }
  return lost;
}

export async function streamsGoneBetween(earlier: string, later: string): Promise<string[]> {
  const labelsIn = async (backup: string): Promise<string[]> => {
    const { streams, offloaded } = await readManifest(backup);
    return [...streams, ...offloaded].map(labelOf);
  };
  const now = new Set(await labelsIn(later));
  return (await labelsIn(earlier)).filter((label) => !now.has(label));
}
