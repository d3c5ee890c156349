/** A queue with one line for each owner. The owners take turns, so a long line delays the others by one item at most. */
export class FairQueue<Owner, Item> {
  size = 0;
  /** In the order of their turns. A line is never empty. */
  private readonly lines = new Map<Owner, Line<Item>>();

  push(owner: Owner, item: Item): void {
    const node = { item, next: undefined };
    const line = this.lines.get(owner);
    if (line === undefined) this.lines.set(owner, { first: node, last: node });
    else line.last = line.last.next = node;
    this.size++;
  }

  shift(): Item | undefined {
    for (const [owner, line] of this.lines) {
      const { item, next } = line.first;
      this.lines.delete(owner);
      if (next !== undefined) this.lines.set(owner, { first: next, last: line.last });
      this.size--;
      return item;
    }
    return undefined;
  }

  /** Removes the items that `isWanted` rejects, and returns them. */
  retain(isWanted: (item: Item) => boolean): Item[] {
    const lines = [...this.lines];
    const removed: Item[] = [];
    this.lines.clear();
    this.size = 0;
    for (const [owner, { first }] of lines) {
      for (let node: Node<Item> | undefined = first; node !== undefined; node = node.next) {
        if (isWanted(node.item)) this.push(owner, node.item);
        else removed.push(node.item);
      }
    }
    return removed;
  }

  has(owner: Owner): boolean {
    return this.lines.has(owner);
  }
}

interface Node<Item> {
  readonly item: Item;
  next: Node<Item> | undefined;
}

interface Line<Item> {
  readonly first: Node<Item>;
  last: Node<Item>;
}
