/** `tnatsd offload list`. It reads the listing, and the record and the owner of each history. */

import { mapConcurrently } from '../../base/concurrently.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { digits, sizeText } from '../../monitor/findings/wording.ts';
import { isOffloadId } from '../../store/lineage.ts';
import type { CommandHost } from './command-host.ts';
import { NewerStreamError, newestDescription, unfinishedText } from './description.ts';
import { Fault, type SourceBucket } from './source-bucket.ts';
import { readHistory, type SourceHistory, unexplainedGaps } from './source-history.ts';
import { gapsText, lastOf, sizeOf } from './source-objects.ts';

interface Row {
  readonly cells: readonly string[];
  readonly notes: readonly string[];
}

const head = ['ID', 'ACCOUNT', 'STREAM', 'CREATED', 'FIRST', 'LAST', 'OBJECTS', 'SIZE'];
const firstNumberColumn = head.indexOf('FIRST');
const readTogether = 8;
/** With a wrong key, no object of the stream can be read. */
const triesMax = 5;

/** A stream that cannot be read is listed with the reason, and is no failure. */
export async function listStreams(bucket: SourceBucket, host: CommandHost): Promise<boolean> {
  host.showProgress('Listing the bucket');
  const folders = await bucket.listAll();
  const found = await mapConcurrently(
    [...folders.keys()].filter(isOffloadId),
    readTogether,
    async (id) => {
      const history = await readHistory(bucket, id, (one) => folders.get(one) ?? []);
      return history.objects.length + history.folder.records.length === 0
        ? undefined
        : rowOf(bucket, id, history);
    },
  );
  const rows = found.filter((row) => row !== undefined);
  const nameOf = ({ cells }: Row): string => cells.slice(1).join(' ');
  rows.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  if (rows.length === 0) host.say('The bucket has no offloaded streams below this prefix.');
  else for (const line of tableOf([{ cells: head, notes: [] }, ...rows])) host.say(line);
  return true;
}

async function rowOf(bucket: SourceBucket, id: string, history: SourceHistory): Promise<Row> {
  const { objects, record, folder, fault } = history;
  const owner = await bucket.ownerOf(id, folder);
  const found = await newestDescription(bucket, objects, record, triesMax).catch(
    (error: unknown) =>
      error instanceof NewerStreamError ? new Fault(error.message) : Promise.reject(error),
  );
  const last = lastOf(objects);
  const gaps = unexplainedGaps(history, objects, Math.max(last, record?.uploaded ?? 0));
  const earlier = record?.lineage.ancestors.map((one) => one.history) ?? [];
  const names =
    found instanceof Fault
      ? ['?', '?', '?']
      : [found.account, found.config.name, rfc3339(found.createdNs).replace(/\.\d+/, '')];
  const numbers = [objects[0]?.first ?? 0, last, digits(objects.length), sizeText(sizeOf(objects))];
  const notes = [
    found instanceof Fault ? found.text : unfinishedText(found, last),
    gaps.length > 0 ? gapsText(gaps) : undefined,
    found instanceof Fault ? undefined : fault?.text,
    owner && `last used at ${timeText(owner.renewedMs)} by ${owner.name}`,
    earlier.length > 0 ? `it comes after ${earlier.join(', ')}` : undefined,
    ...folder.claims.map(
      ({ by, through }) =>
        `the later history ${by} needs ${through > 0 ? `its objects up to sequence ${through}` : 'none of its objects'}`,
    ),
    folder.isDiscarded ? 'it is discarded' : undefined,
  ];
  return {
    cells: [id, ...names, ...numbers.map(String)],
    notes: notes.filter((note) => note !== undefined),
  };
}

export function timeText(ms: number): string {
  return new Date(ms).toJSON()?.replace(/\.\d+/, '') ?? 'an unknown time';
}

function tableOf(rows: readonly Row[]): string[] {
  const widths = head.map((_, i) =>
    rows.reduce((most, { cells }) => Math.max(most, cells[i]!.length), 0),
  );
  const padded = (cell: string, i: number): string =>
    i < firstNumberColumn ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
  return rows.flatMap(({ cells, notes }) => [
    cells.map(padded).join('  '),
    ...notes.map((note) => `    ${note}`),
  ]);
}
