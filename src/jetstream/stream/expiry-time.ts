/** The time up to which a stream may expire its messages, and the updates that have to wait for that. */
import { setNanosFromBigInt } from '../../base/nanos.ts';
import { type Clock, certainMs } from '../../platform/clock.ts';
import type { StreamConfig } from '../config/stream-config.ts';

/** Such an update must not keep messages that are already too old and only wait to be removed. */
export const extendsMaxAge = (before: StreamConfig, after: StreamConfig): boolean =>
  before.max_age > 0n && (after.max_age <= 0n || after.max_age > before.max_age);

/** The latest time that has certainly been reached. */
export const certainNs = (clock: Clock): bigint =>
  clock.doubtMs ? BigInt(Math.floor(certainMs(clock))) * 1_000_000n : clock.nowNs();

/** The same as the two halves of its nanoseconds. */
export function certainTime(clock: Clock): { hi: number; lo: number } {
  const time = { hi: 0, lo: 0 };
  setNanosFromBigInt(time, certainNs(clock));
  return time;
}
