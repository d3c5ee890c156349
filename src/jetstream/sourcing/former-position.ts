/**
 * `tnatsd restore --append` adds the messages of a lost stream to its successor, each with a header that says where it was. A source
 * remembers how far it had copied the lost stream, and passes over these messages. The record is a position, like that of
 * source-start.ts, under the name "<source> tnatsd.former".
 */

import { headerValue } from '../../deliver/message-header.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { Position, SourcePositions } from './source-positions.ts';

/** Its value is the time and the sequence that the message had, and the identity of its stream if the backup has that. */
export const restoredHeader = 'Tnatsd-Restored';

type StreamView = Pick<StreamContext, 'replica'>;

export class FormerPosition {
  private readonly stream: StreamView;
  private readonly positions: SourcePositions;
  private readonly name: string;
  private former: Position | undefined;

  constructor(stream: StreamView, positions: SourcePositions, source: string) {
    this.stream = stream;
    this.positions = positions;
    this.name = `${source} tnatsd.former`;
    this.former = positions.get(this.name);
  }

  /** Call it before anything is copied from the successor. */
  keep(position: Position): void {
    this.former = position;
    this.positions.note(this.name, position, 0);
    this.stream.replica?.proposePosition(this.name, position);
  }

  wasCopied(header: Buffer): boolean {
    const { former } = this;
    if (former === undefined) return false;
    const [, sequence, identity] = headerValue(header, restoredHeader)?.split(' ') ?? [];
    return identity === former.identity && Number(sequence) <= former.sequence;
  }
}
