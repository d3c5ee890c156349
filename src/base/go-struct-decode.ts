/**
 * Requests in JSON decoded into nested structs as Go's encoding/json does it, with its errors. What a struct looks
 * like is a table (GoShape), one row per field; the answer is a plain object with the values of the fields that
 * the JSON names, under the keys of the table.
 *
 * As in Go: keys match exactly or in any letter case; `null` changes nothing; the first wrong type is what is
 * told, but everything else is decoded all the same; a type that decodes itself (an enum, a time) ends the
 * decoding at its first wrong text, and that is what is told then.
 *
 * Integers are bigint where the table says 64 bits, `number` for `int32`, GoInt for `int`; durations bigint. Times are
 * texts as Go would print them again.
 */

import { JsonText } from './go-json.ts';
import { goJsonProblem, scanGoJsonValue } from './go-json-problem.ts';
import { goInteger, jsonKind } from './go-json-value.ts';
import { goQuote } from './go-quote.ts';
import { normalGoTime } from './go-time-problem.ts';
import { perOwner } from './per-owner.ts';

/** Its message is Go's. */
export class GoDecodeError extends Error {
  readonly code = 'ERR_JSON';
}

/**
 * A type that reads its own JSON; `raw` has the bytes of the value as latin1. Throws an Error with Go's text.
 */
export interface GoCustom {
  readonly custom: (raw: string) => unknown;
}

export type GoScalar = 'string' | 'bool' | 'int' | 'int32' | 'int64' | 'uint64' | 'time.Duration';
export type GoType =
  | GoScalar
  | GoCustom
  /** A scalar type that errors call by another name, such as `server.SortOpt`. */
  | { readonly scalar: GoScalar; readonly name: string }
  | { readonly list: GoType }
  | { readonly struct: GoShape; readonly pointer?: boolean }
  | { readonly map: 'string' };

export interface GoShapeField {
  readonly key: string;
  readonly type: GoType;
}

export interface GoShape {
  readonly name: string;
  readonly fields: readonly GoShapeField[];
}

export type GoStructValue = Record<string, unknown>;

/** Go's `int`: a bigint only where a number would not be exact. */
export type GoInt = number | bigint;

export function field(key: string, type: GoType): GoShapeField {
  return { key, type };
}

/** A pointer to a struct: `null` is none. */
export function pointerTo(name: string, ...fields: GoShapeField[]): GoType {
  return { struct: { name, fields }, pointer: true };
}

/** The fields of a struct that stands inside another without a name. */
export function embedded({ fields }: GoShape): readonly GoShapeField[] {
  return fields;
}

/** `values`: what each text stands for. `wrong`: the error, when it is not the usual one. */
export function goEnum(
  values: Readonly<Record<string, string>>,
  wrong: (raw: string) => string = (raw) =>
    `can not unmarshal ${goQuote(Buffer.from(raw, 'latin1'))}`,
): GoCustom {
  const texts = new Map(Object.entries(values).map(([text, value]) => [`"${text}"`, value]));
  return {
    custom: (raw) => {
      const value = texts.get(raw);
      if (value === undefined) throw new Error(wrong(raw));
      return value;
    },
  };
}

/** time.Time, and a pointer to it: `null` is no time. */
export const goTime: GoCustom = {
  custom: (raw) => {
    if (raw === 'null') return undefined;
    if (!raw.startsWith('"')) throw new GoTypeError(jsonKind(raw), 'time.Time');
    return normalGoTime(raw.slice(1, -1));
  },
};

/** As nats-server decodes requests: strictly, and leniently where that fails and nobody wants it strict. */
export function decodeRequest(payload: Buffer, shape: GoShape, strict: boolean): GoStructValue {
  try {
    return decodeStrictly(payload, shape);
  } catch (error) {
    if (strict || !(error instanceof GoDecodeError)) throw error;
    return decodeLeniently(payload, shape);
  }
}

/** As json.Decoder with DisallowUnknownFields, until the end of the text. Nothing at all is an empty struct. */
export function decodeStrictly(payload: Buffer, shape: GoShape): GoStructValue {
  const value: GoStructValue = {};
  const bytes = payload.latin1Slice();
  for (let at = 0; at < bytes.length;) {
    const scanned = scanGoJsonValue(bytes, at);
    if (scanned === undefined) return value;
    if (typeof scanned === 'string') throw new GoDecodeError(scanned);
    decodeInto(value, bytes.slice(scanned.start, scanned.end), shape, true);
    at = scanned.end;
  }
  return value;
}

/** As json.Unmarshal: unknown fields are nothing, and there is one value. */
export function decodeLeniently(payload: Buffer, shape: GoShape): GoStructValue {
  const value: GoStructValue = {};
  decodeInto(value, checkedJson(payload), shape, false);
  return value;
}

/** Its bytes as latin1, without white space around them: other spaces than those of JSON are an error before. */
function checkedJson(payload: Buffer): string {
  const raw = payload.latin1Slice();
  const problem = goJsonProblem(raw);
  if (problem !== undefined) throw new GoDecodeError(problem);
  return raw.trim();
}

/** The members of an object, each as it was written; none of what is no object. Throws GoDecodeError for what is no JSON. */
export function rawMembers(payload: Buffer): Record<string, JsonText> {
  const raw = checkedJson(payload);
  const textOf = (value: string) => new JsonText(Buffer.from(value, 'latin1').utf8Slice());
  return Object.fromEntries(
    raw.startsWith('{') ? members(raw).map(([key, value]) => [key, textOf(value)]) : [],
  );
}

/** `raw`: bytes as latin1, as everywhere below. */
function decodeInto(value: GoStructValue, raw: string, shape: GoShape, strict: boolean): void {
  if (raw === 'null') return;
  const decoder = new StructDecoder(strict);
  if (!raw.startsWith('{')) {
    const what = `${jsonKind(raw)} into Go value of type server.${shape.name}`;
    throw new GoDecodeError(`json: cannot unmarshal ${what}`);
  }
  decoder.object(value, raw, shape, { path: [shape.name] });
  if (decoder.problem !== undefined) throw new GoDecodeError(decoder.problem);
}

/** Where a value stands: the outermost struct, then keys as they were written, and places in lists. */
interface Place {
  readonly path: readonly (string | number)[];
}

class StructDecoder {
  /** The first thing that was wrong. */
  problem: string | undefined;
  private readonly strict: boolean;

  constructor(strict: boolean) {
    this.strict = strict;
  }

  object(into: GoStructValue, raw: string, shape: GoShape, { path }: Place): void {
    const { exact, folded } = indexOnce(shape);
    for (const [key, value] of members(raw)) {
      const found = exact.get(key) ?? folded.get(fold(key));
      if (found === undefined) {
        if (this.strict) this.problem ??= `json: unknown field ${goQuote(key)}`;
        continue;
      }
      const place = { path: [...path, key] };
      const decoded = this.value(value, found.type, place, into[found.key]);
      if (decoded !== unchanged) into[found.key] = decoded;
    }
  }

  private value(raw: string, type: GoType, place: Place, before: unknown): unknown {
    if (typeof type !== 'string' && 'custom' in type) return this.custom(raw, type, place);
    if (raw === 'null') return isNilable(type) ? undefined : unchanged;
    if (typeof type === 'string' || 'scalar' in type) return this.scalar(raw, type, place);
    if ('list' in type) return this.list(raw, type, place, before);
    if ('map' in type) return this.map(raw, type, place, before);
    return this.struct(raw, type, place, before);
  }

  private custom(raw: string, type: GoCustom, place: Place): unknown {
    try {
      return type.custom(raw);
    } catch (error) {
      if (error instanceof GoTypeError && error.type !== undefined) {
        this.problem ??= inStruct(error.what, error.type, place);
        return unchanged;
      }
      if (error instanceof GoTypeError)
        throw new GoDecodeError(
          `json: cannot unmarshal ${error.what} into Go value of type string`,
        );
      throw new GoDecodeError((error as Error).message);
    }
  }

  private scalar(
    raw: string,
    named: GoScalar | Extract<GoType, { name: string }>,
    place: Place,
  ): unknown {
    const type = typeof named === 'string' ? named : named.scalar;
    const kind = jsonKind(raw);
    if (type === 'bool')
      return kind === 'bool' ? raw === 'true' : this.mismatch(kind, named, place);
    if (type === 'string') {
      return kind === 'string' ? unquoteJson(raw) : this.mismatch(kind, named, place);
    }
    if (kind !== 'number') return this.mismatch(kind, named, place);
    const value = goInteger(raw, type);
    if (value === undefined) return this.mismatch(`number ${raw}`, named, place);
    const isSmall = type === 'int32' || (type === 'int' && Number.isSafeInteger(Number(value)));
    return isSmall ? Number(value) : value;
  }

  /** A list that comes twice: Go decodes the elements of the second into those of the first. */
  private list(raw: string, type: { list: GoType }, place: Place, before: unknown): unknown {
    if (!raw.startsWith('[')) return this.mismatch(jsonKind(raw), type, place);
    const old: unknown[] = Array.isArray(before) ? before : [];
    return elements(raw).map((item, i) => {
      const value = this.value(item, type.list, { path: [...place.path, i] }, old[i]);
      return value === unchanged ? (old[i] ?? zeroOf(type.list)) : value;
    });
  }

  private map(raw: string, type: GoType, place: Place, before: unknown): unknown {
    if (!raw.startsWith('{')) return this.mismatch(jsonKind(raw), type, place);
    const map = before instanceof Map ? before : new Map<string, string>();
    for (const [key, value] of members(raw)) {
      const text = this.value(value, 'string', { path: [...place.path, key] }, undefined);
      map.set(key, text === unchanged ? '' : text);
    }
    return map;
  }

  private struct(raw: string, type: { struct: GoShape }, place: Place, before: unknown): unknown {
    if (!raw.startsWith('{')) return this.mismatch(jsonKind(raw), type, place);
    const into = (before ?? {}) as GoStructValue;
    this.object(into, raw, type.struct, place);
    return into;
  }

  private mismatch(what: string, type: GoType, place: Place): typeof unchanged {
    this.problem ??= inStruct(what, typeName(type), place);
    return unchanged;
  }
}

const unchanged = Symbol('unchanged');

/** A type that reads its own JSON found another kind of value than the text it wants. */
export class GoTypeError extends Error {
  readonly what: string;
  /** Of a type that the decoder knows itself, so that it names the place. */
  readonly type: string | undefined;

  constructor(what: string, type?: string) {
    super(what);
    this.type = type;
    this.what = what;
  }
}

function inStruct(what: string, type: string, { path }: Place): string {
  const kind = /^\d*$/.test(String(path.at(-1))) ? '' : 'Go struct field ';
  return `json: cannot unmarshal ${what} into ${kind}${path.join('.')} of type ${type}`;
}

function isNilable(type: GoType): boolean {
  if (typeof type === 'string' || 'custom' in type || 'scalar' in type) return false;
  return 'list' in type || 'map' in type || type.pointer === true;
}

function zeroOf(type: GoType): unknown {
  if (type === 'string') return '';
  if (type === 'bool') return false;
  if (type === 'int' || type === 'int32') return 0;
  if (typeof type === 'string') return 0n;
  return 'struct' in type ? {} : undefined;
}

/** As an error names the type of a field: pointers are followed, but not inside of a list. */
function typeName(type: GoType, inList = false): string {
  if (typeof type === 'string') return type;
  if ('custom' in type) return 'string';
  if ('scalar' in type) return type.name;
  if ('list' in type) return `[]${typeName(type.list, true)}`;
  if ('map' in type) return 'map[string]string';
  return `${inList && type.pointer ? '*' : ''}server.${type.struct.name}`;
}

type FieldIndex = Record<'exact' | 'folded', ReadonlyMap<string, GoShapeField>>;

const indexOnce = perOwner(indexOf);

/** Of two fields with one key the first counts. */
function indexOf({ fields }: GoShape): FieldIndex {
  const lastFirst = fields.toReversed();
  return {
    exact: new Map(lastFirst.map((one) => [one.key, one])),
    folded: new Map(lastFirst.map((one) => [fold(one.key), one])),
  };
}

/** Also the two letters outside ASCII that fold to ones inside: the long s and the Kelvin sign. */
function fold(key: string): string {
  return key.replaceAll('\u017f', 's').toLowerCase();
}

/** Escaped halves of surrogate pairs that stand alone become U+FFFD, as in Go. */
function unquoteJson(raw: string): string {
  if (!/[\\\x80-\xff]/.test(raw)) return raw.slice(1, -1);
  const text = JSON.parse(Buffer.from(raw, 'latin1').utf8Slice()) as string;
  return raw.includes('\\u') ? Buffer.from(text, 'utf8').toString('utf8') : text;
}

/** Keys and raw values of an object that is known to be valid JSON. */
function members(object: string): [string, string][] {
  const parts = elements(object);
  const pairs: [string, string][] = [];
  for (let i = 0; i + 1 < parts.length; i += 2) pairs.push([unquoteJson(parts[i]!), parts[i + 1]!]);
  return pairs;
}

/** A bracket, a number or a word, or a string. Of a string with escapes it is only the opening quote. */
const token = /[[\]{}]|[\w.+-]+|"(?:[^"\\]*")?/g;

/** The raw values inside brackets of valid JSON; of an object key, value, key, value… */
function elements(container: string): string[] {
  const parts: string[] = [];
  let depth = 0;
  let start = 0;
  token.lastIndex = 1;
  for (let match = token.exec(container); match !== null; match = token.exec(container)) {
    const [text] = match;
    if (depth === 0) start = match.index;
    if (text === '"') token.lastIndex = stringEnd(container, match.index) + 1;
    else if (text === '{' || text === '[') depth++;
    else if (text === '}' || text === ']') depth--;
    if (depth === 0) parts.push(container.slice(start, token.lastIndex));
  }
  return parts;
}

/** Where the string that opens at `at` closes. */
function stringEnd(text: string, at: number): number {
  for (let end = text.indexOf('"', at + 1); ; end = text.indexOf('"', end + 1)) {
    let escapes = 0;
    while (text[end - escapes - 1] === '\\') escapes++;
    if (escapes % 2 === 0) return end;
  }
}
