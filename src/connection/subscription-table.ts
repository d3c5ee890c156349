import { LargeMap } from '../base/large-map.ts';
import type { Subscription } from '../subject/subscription.ts';

/** With more digits, V8 may have to allocate the number. */
const digitsMax = 9;

/**
 * The subscriptions of a connection, by sid. The sids of clients are numbers, and are kept as such, because V8 enters every string
 * key of a `Map` into its table of all strings, which takes a sixth of the time of a SUB.
 */
export class SubscriptionTable extends LargeMap<string | number, Subscription> {
  override get(sid: string): Subscription | undefined {
    return super.get(keyOf(sid));
  }

  override has(sid: string): boolean {
    return super.has(keyOf(sid));
  }

  override set(sid: string, sub: Subscription): void {
    super.set(keyOf(sid), sub);
  }

  override delete(sid: string): void {
    super.delete(keyOf(sid));
  }
}

/** `07` and `7` are different sids. */
function keyOf(sid: string): string | number {
  if (sid.length === 0 || sid.length > digitsMax || sid.charCodeAt(0) === 0x30) return sid;
  let number = 0;
  for (let i = 0; i < sid.length; i++) {
    const digit = sid.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return sid;
    number = 10 * number + digit;
  }
  return number;
}
