/**
 * Where a source begins while it has no position. A stream may have copied from it before without remembering that, so what the
 * stream held when the source was added decides. That is recorded, because the stream goes on while the source waits for its first
 * message. The record is a position, like that of copied-times.ts.
 *
 *     name: "<source> tnatsd.start" · sequence: the stream's first one · identity: the time of its last message, or empty
 */

import { nanosWithin, secondsOf } from '../../base/nanos.ts';
import { parseRfc3339, rfc3339Of } from '../../base/rfc3339.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { Position, SourcePositions } from './source-positions.ts';

type StreamView = Pick<StreamContext, 'store' | 'replica'>;

export class SourceStart {
  private readonly stream: StreamView;
  private readonly positions: SourcePositions;
  private readonly source: string;
  private readonly name: string;
  private readonly record: Position;

  constructor(stream: StreamView, positions: SourcePositions, source: string) {
    this.stream = stream;
    this.positions = positions;
    this.source = source;
    this.name = `${source} tnatsd.start`;
    this.record = positions.get(this.name) ?? recordOf(stream);
    this.save();
  }

  /** Call it at each attempt to connect, because a commit may have failed. */
  save(): void {
    const { positions, name, record } = this;
    if (positions.get(name) !== undefined || positions.get(this.source) !== undefined) return;
    positions.note(name, record, 0);
    this.stream.replica?.proposePosition(name, record);
  }

  /** `asked` is the configured time. Undefined: with the origin's first message. */
  time(asked: string | undefined): string | undefined {
    const { sequence: firstSequence, identity: last } = this.record;
    const lastNs = parseRfc3339(last);
    if (lastNs === undefined) return asked;
    if (asked) return parseRfc3339(asked)! < lastNs ? last : asked;
    return firstSequence > 1 ? last : undefined;
  }
}

function recordOf({ store }: StreamView): Position {
  const { firstSequence, lastTimeHi: hi, lastTimeLo: lo } = store.state();
  const identity = hi + lo === 0 ? '' : rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo));
  return { sequence: firstSequence, identity };
}
