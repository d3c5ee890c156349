/** JSON that a client or a peer has written may be anything: what has another type counts as empty. */

export type Json = Record<string, unknown>;

export const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');
export const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
export const bytesOf = (value: unknown): Buffer => Buffer.from(textOf(value), 'base64');

export const isText = (value: unknown): value is string => typeof value === 'string';
export const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every(isText);

/** A whole number above 0 that is exact. */
export function countOf(value: unknown): number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0 ? value : 0;
}

export function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export const objectOf = (value: unknown): Json => (isObject(value) ? value : {});

/** Undefined: the text is not JSON. */
export function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

/** The members of a JSON object; undefined for any other text. What comes from outside is not trusted further. */
export function parseObject(json: string): Json | undefined {
  const parsed = parseJson(json);
  return isObject(parsed) ? parsed : undefined;
}
