import { createHash } from 'node:crypto';
import { unicodeEscape } from '../base/escapes.ts';
import type { Pieces } from '../platform/work-turns.ts';
import {
  type ConfArray,
  type ConfMap,
  type ConfNode,
  type ConfValue,
  isConfArray,
  isConfMap,
} from './node.ts';
import { BROKEN_RUNE, decodeRune } from './runes.ts';

/**
 * The digest that `nats-server -t` prints: SHA-256 over the JSON of the parsed values as Go's
 * encoder writes it (keys sorted by their bytes, `<`, `>` and `&` escaped, one line feed at the
 * end). Comments, order and spelling of the file do not count.
 */
export function* configDigest(root: ConfMap, raw: RawStrings): Pieces<string> {
  const out = new HashedText();
  yield* writeMap(root, raw, out);
  out.pending += '\n';
  out.hashPending();
  return `sha256:${out.hash.digest('hex')}`;
}

/**
 * The latin1 bytes of keys and strings that were not UTF-8: Go writes each such byte as one
 * U+FFFD and sorts keys by their bytes, neither of which the decoded text tells.
 */
export interface RawStrings {
  keys: WeakMap<ConfNode, string>;
  values: WeakMap<ConfNode, string>;
}

const charsPerPiece = 16_384;

class HashedText {
  readonly hash = createHash('sha256');
  pending = '';

  hashPending(): void {
    this.hash.update(this.pending);
    this.pending = '';
  }
}

function* writeNode(node: ConfNode, raw: RawStrings, out: HashedText): Pieces<void> {
  const value = node.value;
  if (isConfMap(value)) yield* writeMap(value, raw, out);
  else if (isConfArray(value)) yield* writeArray(value, raw, out);
  else out.pending += bytesJson(raw.values.get(node)) ?? scalarJson(value);
  if (out.pending.length < charsPerPiece) return;
  out.hashPending();
  yield;
}

function* writeArray(array: ConfArray, raw: RawStrings, out: HashedText): Pieces<void> {
  out.pending += '[';
  for (const [i, item] of array.items.entries()) {
    if (i > 0) out.pending += ',';
    yield* writeNode(item, raw, out);
  }
  out.pending += ']';
}

function* writeMap(map: ConfMap, raw: RawStrings, out: HashedText): Pieces<void> {
  const entries = [...map.entries].map(([key, node]) => {
    const broken = raw.keys.get(node);
    return { bytes: broken ?? bytesOf(key), broken, key, node };
  });
  entries.sort((a, b) => (a.bytes < b.bytes ? -1 : Number(a.bytes > b.bytes)));
  out.pending += '{';
  for (const [i, { broken, key, node }] of entries.entries()) {
    out.pending += `${i > 0 ? ',' : ''}${bytesJson(broken) ?? stringJson(key)}:`;
    yield* writeNode(node, raw, out);
  }
  out.pending += '}';
}

/** Its UTF-8, one character for each byte. */
function bytesOf(text: string): string {
  return /^[ -~]*$/.test(text) ? text : Buffer.from(text).toString('latin1');
}

function scalarJson(value: Exclude<ConfValue, ConfMap | ConfArray>): string {
  if (typeof value === 'string') return stringJson(value);
  if (value instanceof Date) return `"${value.toISOString().replace('.000Z', 'Z')}"`;
  return Object.is(value, -0) ? '-0' : String(value);
}

/** JSON as Go's encoder writes a string. */
function stringJson(text: string): string {
  return JSON.stringify(text).replace(/[<>&\u2028\u2029]/g, unicodeEscape);
}

/** The JSON of latin1 bytes that are not all UTF-8. */
function bytesJson(bytes: string | undefined): string | undefined {
  if (bytes === undefined) return undefined;
  let json = '';
  for (let at = 0; at < bytes.length;) {
    const packed = decodeRune(bytes, at);
    const width = packed % 8;
    const broken = packed === BROKEN_RUNE;
    json += broken ? '\ufffd' : stringJson(String.fromCodePoint((packed - width) / 8)).slice(1, -1);
    at += width;
  }
  return `"${json}"`;
}
