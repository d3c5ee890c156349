/** Requests in JSON whose fields are not nested, decoded as by Go's json.Unmarshal (go-struct-decode.ts), and read by their keys. */
import { listOf, textOf } from './foreign-json.ts';
import {
  decodeLeniently,
  field,
  type GoShape,
  type GoStructValue,
  type GoType,
} from './go-struct-decode.ts';

export { GoDecodeError } from './go-struct-decode.ts';

/** `name` is the one in error texts. */
export function goStruct(name: string, types: Readonly<Record<string, GoType>>): GoShape {
  return { name, fields: Object.entries(types).map(([key, type]) => field(key, type)) };
}

/** A field that is not in the request holds '', 0n, false or []. */
export class GoRecord {
  private readonly values: GoStructValue;

  constructor(values: GoStructValue = {}) {
    this.values = values;
  }

  set(key: string, value: string | bigint | boolean | readonly string[]): void {
    this.values[key] = value;
  }

  text(key: string): string {
    return textOf(this.values[key]);
  }

  int(key: string): bigint {
    const value = this.values[key];
    return typeof value === 'bigint' || typeof value === 'number' ? BigInt(value) : 0n;
  }

  bool(key: string): boolean {
    return this.values[key] === true;
  }

  list(key: string): readonly string[] {
    return listOf(this.values[key]).map(textOf);
  }
}

/** Throws GoDecodeError. An empty payload is no JSON. */
export function decodeGoStruct(payload: Buffer, struct: GoShape): GoRecord {
  return new GoRecord(decodeLeniently(payload, struct));
}
