/**
 * JSON as Go's encoding/json prints it: `<`, `>`, `&` and the two line separators escaped, bigint
 * as a number, undefined members left out, a Map with its keys sorted (as Go prints a map). Indented
 * for documents, in one line for the wire. A lone surrogate stands for a byte that is no UTF-8 (see
 * `utf8FromLatin1`) and prints as Go prints such a byte.
 */
export function goJson(value: unknown, indent = 0): string {
  return encodeJson(value, indent === 0 ? '' : '\n', ' '.repeat(indent)) ?? 'null';
}

/** JSON that was made before: it is printed as it is. For what is long, and made in pieces. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A list whose items are made when it is printed (json-pieces.ts). */
export class JsonList {
  readonly entries: readonly unknown[];
  readonly itemOf: (entry: unknown) => unknown;

  constructor(entries: readonly unknown[], itemOf: (entry: unknown) => unknown) {
    this.entries = entries;
    this.itemOf = itemOf;
  }

  items(): unknown[] {
    return this.entries.map((entry) => this.itemOf(entry));
  }
}

/** Go's largest int, which people give as "no limit", is this as a JavaScript number. */
const maxInt64 = 2 ** 63;

/** `newline` is the line break with the indentation of the enclosing line; empty: no breaks. Undefined: nothing to print. */
export function encodeJson(value: unknown, newline: string, step: string): string | undefined {
  switch (typeof value) {
    case 'string':
      return notPlain.test(value) ? withGoEscapes(JSON.stringify(value)) : `"${value}"`;
    case 'number':
      if (value === maxInt64) return '9223372036854775807';
      return Number.isFinite(value) ? String(value) : 'null';
    case 'bigint':
    case 'boolean':
      return String(value);
    case 'object': {
      if (value === null) return 'null';
      const ordinary = ordinaryOf(value);
      if (ordinary !== undefined) return encodeOrdinary(ordinary, newline, step);
      if (Array.isArray(value)) return encodeArray(value, newline, step);
      if (value instanceof JsonText) return value.text;
      if (value instanceof JsonList) return encodeArray(value.items(), newline, step);
      if (!(value instanceof Map)) return encodeMembers(value, Object.keys(value), newline, step);
      return encodeMembers(
        Object.fromEntries(value),
        Array.from(value.keys(), String).sort(),
        newline,
        step,
      );
    }
    default:
      return undefined;
  }
}

/**
 * The container, or a copy without bigints and Maps, that JSON.stringify prints as Go does, apart from the escapes. That is several
 * times as fast, most of all in a new process. Undefined: there is none.
 */
function ordinaryOf(container: object): object | undefined {
  if (container instanceof Map) return ordinaryOfMap(container);
  const isArray = Array.isArray(container);
  if (!isArray && Object.getPrototypeOf(container) !== Object.prototype) return undefined;
  const values: unknown[] = isArray ? container : Object.values(container);
  let keys: string[] | undefined;
  let result = container;
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (typeof value === 'function' || value === maxInt64) return undefined;
    let plain: unknown;
    if (typeof value === 'object' && value !== null) plain = ordinaryOf(value);
    else if (typeof value !== 'bigint') continue;
    else if (Number.isSafeInteger(Number(value))) plain = Number(value);
    if (plain === undefined) return undefined;
    if (plain === value) continue;
    if (result === container) result = isArray ? [...values] : { ...container };
    (result as Record<string, unknown>)[isArray ? i : (keys ??= Object.keys(container))[i]!] =
      plain;
  }
  return result;
}

/** Only of texts. An object would put keys that are numbers first. */
function ordinaryOfMap(map: Map<unknown, unknown>): object | undefined {
  const entries: [string, unknown][] = [];
  for (const key of Array.from(map.keys(), String).sort()) {
    const value = map.get(key);
    if (/^\d/.test(key) || typeof value !== 'string') return undefined;
    entries.push([key, value]);
  }
  return Object.fromEntries(entries);
}

function encodeOrdinary(value: object, newline: string, step: string): string {
  const json = withGoEscapes(JSON.stringify(value, undefined, step || undefined));
  return newline.length > 1 ? json.replaceAll('\n', newline) : json;
}

function encodeArray(values: unknown[], newline: string, step: string): string {
  const inner = newline === '' ? '' : newline + step;
  const comma = `,${inner}`;
  let text = '';
  for (let i = 0; i < values.length; i++)
    text += (i === 0 ? inner : comma) + (encodeJson(values[i], inner, step) ?? 'null');
  return text === '' ? '[]' : `[${text}${newline}]`;
}

function encodeMembers(members: object, keys: string[], newline: string, step: string): string {
  const inner = newline === '' ? '' : newline + step;
  let text = '';
  for (const key of keys) {
    const member = (members as Record<string, unknown>)[key];
    const json = member === undefined ? member : encodeJson(member, inner, step);
    if (json === undefined) continue;
    const head = `${text === '' ? inner : `${text},${inner}`}${encodeString(key)}:`;
    text = inner === '' ? head + json : `${head} ${json}`;
  }
  return text === '' ? '{}' : `{${text}${newline}}`;
}

export function encodeString(text: string): string {
  return encodeJson(text, '', '')!;
}

function withGoEscapes(json: string): string {
  return needsEscape.test(json) ? json.replace(escapes, escapeMatch) : json;
}

/** All but the characters of ASCII that are printed as they are. */
const notPlain = /[^ !#-%'-;=?-[\]-~]/;
const needsEscape = /[<>&\u2028\u2029]|\\u[dD]/;
/** Existing escape pairs are matched whole, so that an escaped backslash is never split. */
const escapes = /\\u[dD][89a-fA-F][0-9a-fA-F]{2}|\\.|[<>&\u2028\u2029]/g;

function escapeMatch(match: string): string {
  if (match.length > 2) return '\ufffd';
  if (match.length === 2) return match;
  return `\\u${match.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/**
 * The text of bytes kept as a latin1 string (subjects, sids). Bytes that are no UTF-8 become lone
 * surrogates, one each, which goJson prints as U+FFFD.
 */
export function utf8FromLatin1(latin1: string): string {
  if (!/[\u0080-\u00ff]/.test(latin1)) return latin1;
  let text = '';
  let at = 0;
  for (const match of latin1.matchAll(validMultibyte)) {
    text += markInvalid(latin1.slice(at, match.index)) + Buffer.from(match[0], 'latin1').toString();
    at = match.index + match[0].length;
  }
  return text + markInvalid(latin1.slice(at));
}

/** Well-formed UTF-8 sequences of two to four bytes (Unicode table 3-7), as latin1 characters. */
const validMultibyte =
  /(?:[\xc2-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]{2}|\xed[\x80-\x9f][\x80-\xbf]|\xf0[\x90-\xbf][\x80-\xbf]{2}|[\xf1-\xf3][\x80-\xbf]{3}|\xf4[\x80-\x8f][\x80-\xbf]{2})+/g;

function markInvalid(latin1: string): string {
  return latin1.replaceAll(/[\u0080-\u00ff]/g, (char) =>
    String.fromCharCode(0xdc00 + char.charCodeAt(0)),
  );
}
