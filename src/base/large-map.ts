/**
 * A map that may have millions of entries. A `Map` that grows or shrinks moves all its entries in one step, which takes
 * 100 ms for a million. So entries beyond the first `firstMax` are spread over many maps. No entry ever moves.
 *
 * Iteration is live, as that of a `Map`: it meets every entry that stays, once. Its order is that of insertion as long
 * as there were never more than `firstMax` entries.
 */

export const firstMax = 16_384;
const shardCount = 256;

export class LargeMap<Key, Value> {
  private first = new Map<Key, Value>();
  private shards: Map<Key, Value>[] | null = null;
  private readonly textOf: (key: Key) => string;
  size = 0;

  /** `textOf` must always give the same text for a key; it chooses the shard. */
  constructor(textOf: (key: Key) => string = String) {
    this.textOf = textOf;
  }

  get(key: Key): Value | undefined {
    return this.first.get(key) ?? this.shardOf(key)?.get(key);
  }

  has(key: Key): boolean {
    return this.first.has(key) || this.shardOf(key)?.has(key) === true;
  }

  set(key: Key, value: Value): void {
    const map = this.placeOf(key);
    this.size -= map.size;
    map.set(key, value);
    this.size += map.size;
  }

  delete(key: Key): void {
    if (this.first.delete(key) || this.shardOf(key)?.delete(key)) this.size--;
  }

  /** Also ends an iteration that is under way. */
  clear(): void {
    for (const map of this.maps()) map.clear();
    this.shards = null;
    this.size = 0;
  }

  values(): Iterable<Value> {
    return this.shards === null ? this.first.values() : valuesOf(this.maps());
  }

  /** Several times as fast as to spread `values()`. */
  toArray(): Value[] {
    if (this.shards === null) return [...this.first.values()];
    return ([] as Value[]).concat(...this.maps().map((map) => [...map.values()]));
  }

  /** Empties the map, without copying what it had. */
  takeAll(): Iterable<Value> {
    const values = this.values();
    this.first = new Map();
    this.shards = null;
    this.size = 0;
    return values;
  }

  private maps(): Map<Key, Value>[] {
    return [this.first, ...(this.shards ?? [])];
  }

  private placeOf(key: Key): Map<Key, Value> {
    const { first } = this;
    if (this.shards === null && first.size < firstMax) return first;
    if (first.has(key)) return first;
    this.shards ??= Array.from({ length: shardCount }, () => new Map());
    return this.shardOf(key)!;
  }

  private shardOf(key: Key): Map<Key, Value> | undefined {
    if (this.shards === null) return undefined;
    const text = this.textOf(key);
    let hash = 0;
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    return this.shards[(hash ^ (hash >>> 16)) & (shardCount - 1)];
  }
}

function* valuesOf<Value>(maps: readonly Map<unknown, Value>[]): Iterable<Value> {
  for (const map of maps) yield* map.values();
}
