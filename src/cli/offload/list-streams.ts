/** `tnatsd offload list`. It reads the listing, and the description in the newest object of each stream. */
import { mapConcurrently } from '../../base/concurrently.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { digits, sizeText } from '../../monitor/findings/wording.ts';
import type { CommandHost } from './command-host.ts';
import { NewerStreamError, newestDescription, unfinishedText } from './description.ts';
import { Fault, type SourceBucket } from './source-bucket.ts';
import { gapsIn, gapsText, lastOf, type SourceObject, sizeOf } from './source-objects.ts';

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
  const streams = [...(await bucket.listAll())];
  const rows = await mapConcurrently(streams, readTogether, ([id, objects]) =>
    rowOf(bucket, id, objects),
  );
  const nameOf = ({ cells }: Row): string => cells.slice(1).join(' ');
  rows.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  if (rows.length === 0) host.say('The bucket has no offloaded streams below this prefix.');
  else for (const line of tableOf([{ cells: head, notes: [] }, ...rows])) host.say(line);
  return true;
}

async function rowOf(bucket: SourceBucket, id: string, objects: SourceObject[]): Promise<Row> {
  const found = await newestDescription(bucket, objects, triesMax).catch((error: unknown) =>
    error instanceof NewerStreamError ? new Fault(error.message) : Promise.reject(error),
  );
  const [gaps, last] = [gapsIn(objects), lastOf(objects)];
  const names =
    found instanceof Fault
      ? ['?', '?', '?']
      : [found.account, found.config.name, rfc3339(found.createdNs).replace(/\.\d+/, '')];
  const numbers = [objects[0]!.first, last, digits(objects.length), sizeText(sizeOf(objects))];
  const notes = [
    found instanceof Fault ? found.text : unfinishedText(found, last),
    gaps.length > 0 ? gapsText(gaps) : undefined,
  ];
  return {
    cells: [id, ...names, ...numbers.map(String)],
    notes: notes.filter((note) => note !== undefined),
  };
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
