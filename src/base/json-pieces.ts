/**
 * Long documents: lists whose items are made when they are printed, and printing piece by piece, so that a list of every
 * connection, subscription or consumer of a large server does not hold up its messages. What an item shows is read when its turn comes; the
 * list itself is fixed when it is asked for.
 */
import { encodeJson, encodeString, JsonList } from './go-json.ts';

/** Items of lists, also of those inside of items, per piece: a millisecond or so. */
const itemsPerPiece = 128;
const itemsAtOnce = 16;

/** What has to be gathered before it can be printed, which takes a while: in steps, between which others have their turn. */
export class JsonLater {
  readonly steps: () => Generator<unknown, object>;

  constructor(steps: () => Generator<unknown, object>) {
    this.steps = steps;
  }
}

/** Undefined, which is left out, for an empty list. */
export function jsonList<Entry>(
  entries: readonly Entry[],
  itemOf: (entry: Entry) => unknown,
): JsonList | undefined {
  return entries.length === 0
    ? undefined
    : new JsonList(entries, itemOf as (one: unknown) => unknown);
}

/** The same for small items. A few of them are made at once, so that the object around them is printed in one step. */
export function smallItemList<Entry>(
  entries: readonly Entry[],
  itemOf: (entry: Entry) => unknown,
): JsonList | unknown[] | undefined {
  const isShort = entries.length > 0 && entries.length <= itemsAtOnce;
  return isShort ? entries.map((entry) => itemOf(entry)) : jsonList(entries, itemOf);
}

/** What goJson prints, in pieces; one when it is short. */
export function* jsonPieces(value: unknown, indent = 0): Generator<string, undefined> {
  const out = { text: '', items: 0 };
  yield* write(value, indent === 0 ? '' : '\n', ' '.repeat(indent), out);
  yield out.text;
}

/** A text when the document is short. */
export function jsonBody(value: unknown, indent = 0): string | Iterable<string> {
  return shortOrPieces(jsonPieces(value, indent));
}

/** A text when it comes in one piece. */
export function shortOrPieces(pieces: Generator<string>): string | Iterable<string> {
  const first = pieces.next().value ?? '';
  const second = pieces.next();
  if (second.done === true) return first;
  return (function* () {
    yield first;
    yield second.value;
    yield* pieces;
  })();
}

interface Written {
  text: string;
  items: number;
}

function* write(value: unknown, newline: string, step: string, out: Written): Generator<string> {
  if (value instanceof JsonList) yield* writeList(value, newline, step, out);
  else if (value instanceof JsonLater) yield* write(yield* gathered(value), newline, step, out);
  else if (!hasList(value)) out.text += encodeJson(value, newline, step) ?? 'null';
  else if (Array.isArray(value))
    yield* writeList(new JsonList(value, (item) => item), newline, step, out);
  else yield* writeMembers(value as object, newline, step, out);
}

function* gathered(value: JsonLater): Generator<string, object> {
  const steps = value.steps();
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) yield '';
  return step.value;
}

function* writeList(
  { entries, itemOf }: JsonList,
  newline: string,
  step: string,
  out: Written,
): Generator<string> {
  const inner = newline === '' ? '' : newline + step;
  // Most items have no list. Those in a row are printed together, as an array without its brackets.
  const plain: unknown[] = [];
  const writePlain = (): void => {
    if (plain.length > 0)
      out.text += encodeJson(plain.splice(0), newline, step)!.slice(1, -1 - newline.length);
  };
  out.text += '[';
  for (let i = 0; i < entries.length; i++) {
    const item = itemOf(entries[i]);
    const isNested = isOrHasList(item);
    if (isNested) writePlain();
    if (i > 0 && plain.length === 0) out.text += ',';
    if (isNested) {
      out.text += inner;
      yield* write(item, inner, step, out);
    } else plain.push(item);
    if (++out.items < itemsPerPiece) continue;
    writePlain();
    const { text } = out;
    out.text = '';
    out.items = 0;
    yield text;
  }
  writePlain();
  out.text += entries.length === 0 ? ']' : `${newline}]`;
}

function* writeMembers(
  value: object,
  newline: string,
  step: string,
  out: Written,
): Generator<string> {
  const inner = newline === '' ? '' : newline + step;
  const colon = newline === '' ? ':' : ': ';
  let between = '{';
  for (const [key, member] of Object.entries(value)) {
    if (member === undefined) continue;
    out.text += `${between}${inner}${encodeString(key)}${colon}`;
    between = ',';
    yield* write(member, inner, step, out);
  }
  out.text += `${newline}}`;
}

/** An object or array with a list somewhere in its members, or in theirs. */
function hasList(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (value instanceof JsonLater) return true;
  if (Array.isArray(value)) return value.some(isOrHasList);
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const key in value) if (isOrHasList((value as Record<string, unknown>)[key])) return true;
  return false;
}

function isOrHasList(value: unknown): boolean {
  return typeof value === 'object' && (value instanceof JsonList || hasList(value));
}
