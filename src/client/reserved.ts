/**
 * Hot: subjects that belong to the servers: those that nats-server reserves, and the closed rows of
 * subject/internal-subjects.ts. Almost every subject is sorted out by its first byte.
 */
import { findInternal, isClosed } from '../subject/find-internal.ts';

const underscore = 0x5f;
const dollar = 0x24;

/** Starts with the prefix and has `more` bytes behind it. */
function startsWith(
  buffer: Uint8Array,
  start: number,
  end: number,
  prefix: string,
  more = 1,
): boolean {
  if (end - start < prefix.length + more) return false;
  for (let i = 0; i < prefix.length; i++) {
    if (buffer[start + i] !== prefix.charCodeAt(i)) return false;
  }
  return true;
}

/** `_GR_.` and `$GR.` are gateway replies; `$NRG.` is Raft's. Users of the system account are operators. */
export function isReservedPublish(
  buffer: Uint8Array,
  start: number,
  end: number,
  inSystemAccount: boolean,
): boolean {
  const first = buffer[start];
  if (first !== underscore && first !== dollar) return false;
  if (startsWith(buffer, start, end, first === dollar ? '$GR.' : '_GR_.')) return true;
  if (inSystemAccount) return false;
  return startsWith(buffer, start, end, '$NRG.', 0) || isClosed(findInternal(buffer, start, end));
}

/** A client may not choose replies of service imports, JetStream or gateways, nor a subject that is closed to it. */
export function isReservedReply(
  buffer: Uint8Array,
  start: number,
  end: number,
  inSystemAccount: boolean,
): boolean {
  const first = buffer[start];
  if (first === underscore) {
    return startsWith(buffer, start, end, '_R_.', 0) || startsWith(buffer, start, end, '_GR_.');
  }
  if (first !== dollar) return false;
  if (startsWith(buffer, start, end, '$JS.') || startsWith(buffer, start, end, '$GR.')) return true;
  return !inSystemAccount && isClosed(findInternal(buffer, start, end));
}
