/** With more digits, V8 may have to allocate the number. */
const digitsMax = 9;

/**
 * The key of a client's subscription in `Connection.subs`. Most sids are numbers, and are kept as such, because V8 enters every string
 * key of a `Map` into its table of all strings, which takes a sixth of the time of a SUB. `07` and `7` are different sids.
 */
export function sidKey(sid: string): string | number {
  if (sid.length === 0 || sid.length > digitsMax || sid.charCodeAt(0) === 0x30) return sid;
  let number = 0;
  for (let i = 0; i < sid.length; i++) {
    const digit = sid.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return sid;
    number = 10 * number + digit;
  }
  return number;
}
