import { type Json, objectOf } from '../../base/foreign-json.ts';
import { JsonNumber, JsonObject, type JsonTree, parseJsonTree } from '../../base/json-tree.ts';

/** For a configuration that is passed on with `goJson`: an integer that a number would round becomes a bigint. Throws if it is not JSON. */
export function parseExactly(bytes: Buffer): Json {
  return objectOf(plainValue(parseJsonTree(bytes)));
}

function plainValue(tree: JsonTree): unknown {
  if (Array.isArray(tree)) return tree.map(plainValue);
  if (tree instanceof JsonObject)
    return Object.fromEntries(tree.members.map(([name, value]) => [name, plainValue(value)]));
  if (!(tree instanceof JsonNumber)) return tree;
  const number = Number(tree.text);
  return /^-?\d+$/.test(tree.text) && !Number.isSafeInteger(number) ? BigInt(tree.text) : number;
}
