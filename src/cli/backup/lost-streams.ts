/** Finds the streams that have gone back since an earlier backup, as one with a single replica does when its disk is lost. */
import { countOf, textOf } from '../../base/foreign-json.ts';
import { placeText } from '../client/login.ts';
import { readManifest, type SavedStream, streamFolder } from './manifest.ts';
import { readDescription } from './saved-contents.ts';

const labelOf = (saved: SavedStream): string => `${placeText(saved)} > ${saved.stream}`;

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
