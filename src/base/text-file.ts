import { TextDecoder } from 'node:util';

/**
 * The bytes of a text file as UTF-8 without a byte order mark. Editors on Windows write the mark, and PowerShell
 * writes UTF-16, with or without it; no text that we read has a NUL where UTF-16 has one.
 */
export function textFileBytes(bytes: Uint8Array): Buffer {
  const given = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const head = given.toString('hex', 0, 4);
  if (head.startsWith('efbbbf')) return given.subarray(3);
  // With `stream`, an odd last byte is left out.
  const from = (encoding: string): Buffer =>
    Buffer.from(new TextDecoder(encoding).decode(given, { stream: true }));
  if (/^(fffe|((?!00)..00){2})/.test(head)) return from('utf-16le');
  return /^(feff|(00(?!00)..){2})/.test(head) ? from('utf-16be') : given;
}
