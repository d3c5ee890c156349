/** For a journal without a tripwire: looks for a message that only another server can have written. It sees none that is encrypted. */
import { checkRecord, HighwayKey } from '../../codec/highway-hash.ts';
import {
  kindAt,
  plausibleAt,
  recordKinds,
  sizeAt,
  timeHiAt,
  timeLoAt,
  viewOf,
} from '../file/record.ts';
import { contentOf, type LeftJournal, numbersOf } from './folder-changes.ts';

/** Whether a block has a valid message in a place for which the journal has an earlier one. */
export async function hasLaterRecord(journal: LeftJournal): Promise<boolean> {
  for (const [path, entries] of journal.files) {
    const [number] = numbersOf([path]);
    if (number === undefined) continue;
    const key = HighwayKey.from(`${path.split('/').at(-3)}-${number}`);
    const file = await contentOf(journal, path);
    for (const { position, bytes } of entries) {
      if (timeOfFirst(key, file.subarray(position)) > timeOfFirst(key, bytes)) return true;
    }
  }
  return false;
}

/** Returns NaN unless the bytes begin with a valid message. */
function timeOfFirst(key: HighwayKey, bytes: Buffer): number {
  const view = viewOf(bytes);
  const isValid = plausibleAt(view, 0, bytes.length) && checkRecord(key, bytes, 0, sizeAt(view, 0));
  if (!isValid || kindAt(view, 0) !== recordKinds.message) return Number.NaN;
  return timeHiAt(view, 0) * 2 ** 32 + timeLoAt(view, 0);
}
