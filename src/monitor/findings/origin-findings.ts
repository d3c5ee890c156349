/** Mirrors and sources whose origin no longer has the history that they copied (jetstream/sourcing/origin-history.ts). */
import { describeChange } from '../../jetstream/sourcing/origin-history.ts';
import type { StreamRow } from '../survey/rows.ts';
import { type Finding, finding } from './finding.ts';
import { assetText } from './wording.ts';

/** How long a source that has continued by itself is reported. */
const shownMs = 24 * 3_600_000;

const remedies = new Map([
  [
    'ahead',
    'The copy has messages that the origin has lost, so back it up. A source then continues by itself. Delete a mirror and create it again, unless you can restore the whole origin.',
  ],
  [
    'stopped',
    'The mirror may have the only copy of messages that the origin has lost. Back it up, then delete it and create it again.',
  ],
  [
    'resumed',
    'This stream keeps the messages that the origin has lost. Check whether its consumers need to know that.',
  ],
  ['restarted', 'Check this stream for duplicates, and check the clock of the origin.'],
]);

/** Takes the row of a stream's leader. */
export function* originChanges(row: StreamRow): Generator<Finding> {
  const place = { account: row.account, stream: row.name };
  for (const { name, change } of row.upstreams) {
    const remedy = change && remedies.get(change.reaction);
    if (change === undefined || remedy === undefined) continue;
    const lasts = change.reaction === 'ahead' || change.reaction === 'stopped';
    if (!lasts && row.reportedMs - change.atMs >= shownMs) continue;
    const kind = change.reaction === 'ahead' ? 'mirror_ahead' : 'origin_changed';
    yield finding(kind, place, `The ${assetText(place)} ${describeChange(name, change)}.`, remedy);
  }
}
