/**
 * Remembers which time the last copied message had in its origin (history-check.ts). The copy of a source gets a new time, and any
 * copy may be removed.
 *
 * The record is one more position (source-positions.ts), under a name that no source can have. So it is in `sources.db` and in
 * snapshots, where nats-server and older versions pass over it. A replicated stream has it in its log, once for each turn.
 *
 *     name: "<source> tnatsd.time" · sequence · identity: "<time> <newest time> <identity of the origin>"
 */

import type { StreamContext } from '../stream/stream-context.ts';
import type { LastCopied } from './history-check.ts';
import type { Position, SourcePositions } from './source-positions.ts';

type StreamView = Pick<StreamContext, 'host' | 'replica'>;

export class CopiedTimes {
  private readonly stream: StreamView;
  private readonly positions: SourcePositions;
  private readonly name: string;
  /** In digits, as they arrive. */
  private newest = '';
  private time = '';
  private unproposed: Position | undefined;
  private isScheduled = false;

  constructor(stream: StreamView, positions: SourcePositions, source: string) {
    this.stream = stream;
    this.positions = positions;
    this.name = `${source} tnatsd.time`;
  }

  /** Returns the durable record, if it is of an origin with this identity. Later records continue from it. */
  resume(identity: string): LastCopied | undefined {
    const { sequence = 0, identity: text = '' } = this.positions.get(this.name) ?? {};
    const [, time, newest = '', origin] = /^(\d{1,19}) (\d{1,19}) (\S*)$/.exec(text) ?? [];
    this.newest = origin === identity ? newest : '';
    if (time === undefined || origin !== identity) return undefined;
    const timeNs = BigInt(time);
    return { sequence, timeNs, newestNs: BigInt(newest), isSame: (ns) => ns === timeNs };
  }

  /** Hot. Call it when the message at this position was staged. */
  note(origin: Position, time: string): void {
    const { newest } = this;
    if (time.length === newest.length ? time > newest : time.length > newest.length)
      this.newest = time;
    this.time = time;
    if (this.stream.replica === undefined) this.positions.note(this.name, this.recordOf(origin), 0);
    else {
      this.unproposed = origin;
      this.schedule();
    }
  }

  /** Call it before a message is staged, so that the record gets into the same append entry and costs no sync. */
  schedule(): void {
    if (this.isScheduled || this.stream.replica === undefined) return;
    this.isScheduled = true;
    this.stream.host.scheduler.endOfTurn(() => this.propose());
  }

  private propose(): void {
    const { unproposed } = this;
    this.isScheduled = false;
    this.unproposed = undefined;
    if (unproposed !== undefined)
      this.stream.replica?.proposePosition(this.name, this.recordOf(unproposed));
  }

  private recordOf({ sequence, identity }: Position): Position {
    return { sequence, identity: `${this.time} ${this.newest} ${identity}` };
  }
}
