/**
 * Hot: numbers in buffers that come without a DataView. Buffer's own methods are not inlined, and take five times as
 * long. Nothing is checked: behind the end bytes read as 0, and are not written.
 */

export function uint16At(from: Uint8Array, at: number): number {
  return from[at]! | (from[at + 1]! << 8);
}

export function uint32At(from: Uint8Array, at: number): number {
  return (from[at]! | (from[at + 1]! << 8) | (from[at + 2]! << 16) | (from[at + 3]! << 24)) >>> 0;
}

/** This and the next one return the position behind the number. */
export function putUint16(to: Uint8Array, at: number, value: number): number {
  to[at] = value;
  to[at + 1] = value >>> 8;
  return at + 2;
}

export function putUint32(to: Uint8Array, at: number, value: number): number {
  to[at] = value;
  to[at + 1] = value >>> 8;
  to[at + 2] = value >>> 16;
  to[at + 3] = value >>> 24;
  return at + 4;
}
