/**
 * How far the mirror or the sources of a stream had read their origins. A backup has that in the member `tnatsd_positions` of
 * `state.json`, which nats-server and older versions ignore. The headers of the messages are not enough, because a work queue
 * removes its messages.
 */
import { countOf, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import type { Stream } from '../local/stream.ts';
import { changeRecordName } from '../sourcing/change-record.ts';
import type { Position } from '../sourcing/source-positions.ts';

export interface SavedPosition extends Position {
  readonly name: string;
}

export const isCopy = ({ config }: Pick<Stream, 'config'>): boolean =>
  config.mirror !== undefined || (config.sources ?? []).length > 0;

/**
 * Call it in the same turn in which the messages are taken. A stream that removes what is acknowledged has a list even without origins,
 * by which `tnatsd backup` recognizes a server that keeps removed messages for its snapshots.
 */
export function positionsOf(stream: Stream): SavedPosition[] | undefined {
  if (!isCopy(stream)) return stream.config.retention === 'limits' ? undefined : [];
  // A restored mirror finds out for itself whether its origin has another history.
  return [...stream.sources.positions.durable]
    .filter(([name]) => name !== changeRecordName)
    .map(([name, { sequence, identity }]) => ({ name, sequence, identity }));
}

/** Returns undefined if the value is not a list of positions. */
export function decodePositions(json: unknown): SavedPosition[] | undefined {
  if (!Array.isArray(json ?? [])) return undefined;
  const positions: SavedPosition[] = [];
  for (const { name, sequence, identity } of listOf(json).map(objectOf)) {
    if (textOf(name) === '' || countOf(sequence) !== sequence) return undefined;
    if (typeof identity !== 'string' || !/^[ -~]{0,512}$/.test(identity)) return undefined;
    positions.push({ name: textOf(name), sequence: countOf(sequence), identity });
  }
  return positions;
}

/** They replace what the stream has found in the headers of its messages. Resolves when they are durable. */
export async function restorePositions(
  stream: Stream,
  saved: readonly SavedPosition[],
): Promise<void> {
  if (saved.length === 0 || !isCopy(stream)) return;
  const { positions } = stream.sources;
  for (const { name, ...position } of saved) positions.durable.set(name, position);
  positions.writeFile();
  await stream.committer.settled();
}
