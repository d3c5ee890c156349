/** Text forms of Go's fmt package that nats-server's log lines and errors are made of. */
import { isUtf8 } from 'node:buffer';

const short: Record<number, string> = {
  7: '\\a',
  8: '\\b',
  9: '\\t',
  10: '\\n',
  11: '\\v',
  12: '\\f',
  13: '\\r',
  34: '\\"',
  92: '\\\\',
};

/** `%q` of bytes: printable UTF-8 stays, everything else is escaped as Go does. */
export function goQuote(text: Uint8Array | string): string {
  if (typeof text === 'string' && !/[^ !#-[\]-~]/.test(text)) return `"${text}"`;
  const bytes = typeof text === 'string' ? Buffer.from(text, 'utf8') : text;
  let out = '"';
  for (let i = 0; i < bytes.length;) {
    const byte = bytes[i]!;
    if (byte < 0x80) {
      out +=
        short[byte] ?? (byte < 0x20 || byte === 0x7f ? hexByte(byte) : String.fromCharCode(byte));
      i++;
      continue;
    }
    const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2;
    if (!isUtf8(bytes.subarray(i, i + length))) {
      out += hexByte(byte);
      i++;
      continue;
    }
    out += quoteRune(Buffer.from(bytes.subarray(i, i + length)).toString('utf8'));
    i += length;
  }
  return `${out}"`;
}

function hexByte(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, '0')}`;
}

function quoteRune(char: string): string {
  if (/[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(char)) return char;
  const code = char.codePointAt(0)!;
  return code > 0xffff
    ? `\\U${code.toString(16).padStart(8, '0')}`
    : `\\u${code.toString(16).padStart(4, '0')}`;
}
