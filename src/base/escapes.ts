/** Escapes of single characters. Bytes are the characters of a latin1 text. */

const hexOf = (char: string, digits: number): string =>
  char.charCodeAt(0).toString(16).padStart(digits, '0');

export const hexEscape = (byte: string): string => `\\x${hexOf(byte, 2)}`;
export const unicodeEscape = (unit: string): string => `\\u${hexOf(unit, 4)}`;
export const percentEscape = (byte: string): string => `%${hexOf(byte, 2).toUpperCase()}`;

/** A `%` that begins no escape stays. */
export function percentDecoded(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** Undefined: a `%` begins no escape. */
export function strictlyPercentDecoded(text: string): string | undefined {
  return /%(?![0-9A-Fa-f]{2})/.test(text) ? undefined : percentDecoded(text);
}
