/** What a server answers when it is asked for the time. */
import { isText, parseObject } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';

/** Both times are offsets from the monotonic clock of the server that holds the reading. */
export interface ClockReading {
  readonly peer: PeerId;
  /** The clock of its machine. */
  readonly wallMs: number;
  /** The time that it keeps since other servers last agreed on it. Undefined: none have since its start. */
  readonly confirmedMs: number | undefined;
  /** It has found its wall clock to be wrong. */
  readonly isWrong: boolean;
}

/** The largest time that a Date can hold. */
const timeMsMax = 8.64e15;

const isTime = (value: unknown): value is number =>
  typeof value === 'number' && Math.abs(value) <= timeMsMax;

export function encodeReading(reading: ClockReading, monotonicMs: number): Buffer {
  const { peer, wallMs, confirmedMs, isWrong } = reading;
  return Buffer.from(
    JSON.stringify({
      peer,
      wall: Math.round(wallMs + monotonicMs),
      confirmed: confirmedMs === undefined ? undefined : Math.round(confirmedMs + monotonicMs),
      wrong: isWrong,
    }),
  );
}

/** `monotonicMs` is when the other server read its clocks. Undefined: the payload is not a reading. */
export function decodeReading(payload: Buffer, monotonicMs: number): ClockReading | undefined {
  const { peer, wall, confirmed, wrong } = parseObject(payload.toString()) ?? {};
  if (!isText(peer) || !isTime(wall)) return undefined;
  if (confirmed !== undefined && !isTime(confirmed)) return undefined;
  return {
    peer,
    wallMs: wall - monotonicMs,
    confirmedMs: confirmed === undefined ? undefined : confirmed - monotonicMs,
    isWrong: wrong === true,
  };
}
