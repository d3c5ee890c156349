/** An empty Map or Set takes nearly 200 bytes. These take 32 until they get an entry, for objects of which there are thousands. */

const noEntries = new Map<never, never>();
const noItems = new Set<never>();

export class LazyMap<Key, Value> {
  private map: Map<Key, Value> = noEntries;

  get size(): number {
    return this.map.size;
  }

  has(key: Key): boolean {
    return this.map.has(key);
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): void {
    if (this.map === noEntries) this.map = new Map();
    this.map.set(key, value);
  }

  delete(key: Key): boolean {
    return this.map.delete(key);
  }

  clear(): void {
    if (this.size > 0) this.map.clear();
    this.map = noEntries;
  }

  keys(): MapIterator<Key> {
    return this.map.keys();
  }

  values(): MapIterator<Value> {
    return this.map.values();
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.map.entries();
  }
}

export class LazySet<Item> {
  private set: Set<Item> = noItems;

  get size(): number {
    return this.set.size;
  }

  has(item: Item): boolean {
    return this.set.has(item);
  }

  add(item: Item): void {
    if (this.set === noItems) this.set = new Set();
    this.set.add(item);
  }

  delete(item: Item): boolean {
    return this.set.delete(item);
  }

  clear(): void {
    if (this.size > 0) this.set.clear();
    this.set = noItems;
  }

  [Symbol.iterator](): SetIterator<Item> {
    return this.set.values();
  }
}
