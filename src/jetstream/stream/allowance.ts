/**
 * Hot: asks once for many messages whether there is room for them: in the stream's buffers, in the account, in the server and on the disk.
 * Only near one of these limits does each message have to ask for itself. An allowance ends with its turn.
 */
import type { BackPressure } from './back-pressure.ts';
import type { StreamContext } from './stream-context.ts';

const allowedBytes = 64 * 1024;
const allowedMsgs = 128;

export class Allowance {
  private readonly stream: Pick<StreamContext, 'account' | 'config' | 'store' | 'offload'>;
  private readonly pressure: BackPressure;
  private turn = -1;
  private leftBytes = 0;
  /** A limit is near, so it is no use to ask again in this turn. */
  private isTight = false;

  constructor(stream: Allowance['stream'], pressure: BackPressure) {
    this.stream = stream;
    this.pressure = pressure;
  }

  /** Counts a record of at most this size. False: it has to ask for itself. */
  covers(bytes: number, turn: number): boolean {
    const cost = Math.max(bytes, allowedBytes / allowedMsgs);
    const isUsedUp = this.leftBytes < cost && !this.isTight;
    if ((turn !== this.turn || isUsedUp) && cost <= allowedBytes) this.renew(turn);
    this.leftBytes -= cost;
    return this.leftBytes >= 0;
  }

  private renew(turn: number): void {
    const { stream } = this;
    this.turn = turn;
    this.isTight =
      stream.offload !== undefined ||
      !this.pressure.hasRoomFor(allowedMsgs, allowedBytes) ||
      !stream.account.usage.hasRoomFor(stream, allowedBytes);
    this.leftBytes = this.isTight ? 0 : allowedBytes;
  }
}
