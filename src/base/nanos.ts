/**
 * Times in nanoseconds since 1970 without BigInt, for the message path: a 64-bit value as two
 * unsigned 32-bit halves, the way it stands in a record. A BigInt costs about 100 ns; these cost a few.
 */

const two32 = 4_294_967_296;
const billion = 1_000_000_000;

/** A time in two halves: `hi` × 2^32 + `lo` nanoseconds since 1970. */
export interface Nanos {
  hi: number;
  lo: number;
}

/** Seconds since 1970, whole; exact for times after 1970. */
export function secondsOf(hi: number, lo: number): number {
  const seconds = Math.floor((hi * two32 + lo) / billion);
  // The sum above is rounded to a few hundred ns: near a full second it may be one off, either way.
  const rest = nanosBehind(seconds, lo);
  if (rest < billion) return seconds;
  return rest > 2 * billion ? seconds - 1 : seconds + 1;
}

/** The nanoseconds within the second, 0 to 999,999,999; exact. */
export function nanosWithin(hi: number, lo: number): number {
  return nanosBehind(secondsOf(hi, lo), lo);
}

/** The same, when the seconds are known. Exact modulo 2^32, where the answer lies. */
export function nanosBehind(seconds: number, lo: number): number {
  return (lo - Math.imul(seconds, billion)) >>> 0;
}

/** Milliseconds since 1970, fractional; good to 256 ns. */
export function millisOf(hi: number, lo: number): number {
  return (hi * two32 + lo) / 1e6;
}

/** The value in decimal, as the reply subject of a delivery carries it. */
export function decimalOf(hi: number, lo: number): string {
  const seconds = secondsOf(hi, lo);
  if (seconds === 0) return String(lo);
  return `${seconds}${String(nanosBehind(seconds, lo)).padStart(9, '0')}`;
}

/** Sets `into` to `seconds` × 10^9 + `nanos`. */
export function setNanos(into: Nanos, seconds: number, nanos: number): void {
  const product = Math.imul(seconds, billion) >>> 0;
  const lo = (product + nanos) >>> 0;
  into.lo = lo;
  into.hi = Math.round((seconds * billion + nanos - lo) / two32);
}

export function nanosToBigInt(hi: number, lo: number): bigint {
  return (BigInt(hi) << 32n) | BigInt(lo);
}

export function setNanosFromBigInt(into: Nanos, ns: bigint): void {
  into.hi = Number((ns >> 32n) & 0xffff_ffffn);
  into.lo = Number(ns & 0xffff_ffffn);
}
