import { type Json, objectOf } from '../../base/foreign-json.ts';

/** For a configuration that is passed on with `goJson`: an integer that a number would round becomes a bigint. Throws if it is not JSON. */
export function parseExactly(bytes: Buffer): Json {
  return objectOf(JSON.parse(bytes.toString(), exactNumber));
}

function exactNumber(_: string, value: unknown, { source = '' } = {}): unknown {
  return /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value;
}
