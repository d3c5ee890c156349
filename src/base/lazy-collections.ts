/** An empty Map or Set takes nearly 200 bytes. These take 40 until they get an entry, for objects of which there are thousands. */

const noEntries = new Map<never, never>();
const noItems = new Set<never>();

export class LazyMap<Key, Value> {
  private map: Map<Key, Value> = noEntries;
  size = 0;

  has(key: Key): boolean {
    return this.map.has(key);
  }

  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  set(key: Key, value: Value): void {
    if (this.map === noEntries) this.map = new Map();
    this.size = this.map.set(key, value).size;
  }

  delete(key: Key): boolean {
    if (!this.map.delete(key)) return false;
    this.size--;
    return true;
  }

  clear(): void {
    if (this.size > 0) this.map.clear();
    this.map = noEntries;
    this.size = 0;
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
  size = 0;

  has(item: Item): boolean {
    return this.set.has(item);
  }

  add(item: Item): void {
    if (this.set === noItems) this.set = new Set();
    this.size = this.set.add(item).size;
  }

  delete(item: Item): boolean {
    if (!this.set.delete(item)) return false;
    this.size--;
    return true;
  }

  clear(): void {
    if (this.size > 0) this.set.clear();
    this.set = noItems;
    this.size = 0;
  }

  [Symbol.iterator](): SetIterator<Item> {
    return this.set.values();
  }
}
