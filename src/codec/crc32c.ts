import { zlib } from './zlib.ts';

/** Below this length the call into Node costs more than the loop. */
const nativeBytesMin = 40;
let table: Uint32Array | undefined;

/** CRC-32C (Castagnoli), as S2 streams and iSCSI use it. Bun and Deno have no function for it. */
export function crc32c(bytes: Uint8Array): number {
  const native = bytes.length < nativeBytesMin ? undefined : zlib().crc32c;
  return native === undefined ? plainCrc32c(bytes) : native(bytes);
}

function tableRow(_: unknown, crc: number): number {
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc;
}

export function plainCrc32c(bytes: Uint8Array): number {
  const rows = (table ??= Uint32Array.from({ length: 256 }, tableRow));
  let crc = -1;
  for (let i = 0; i < bytes.length; i++) crc = rows[(crc ^ bytes[i]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
