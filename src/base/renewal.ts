/**
 * Hot: says when to replace a Map or Set that has an entry added and deleted for each message.
 *
 * V8 makes the new table of a collection in the same generation as the last one, and the last one keeps its entries. So once such a
 * collection is old, everything that passes through it stays in memory until a full garbage collection. A copy is young again.
 */
export class Renewal {
  private deletions = 0;

  /** Call it after each deletion. True: replace the collection by a copy, which costs less than the deletions since the last one. */
  isDue(size: number): boolean {
    if (++this.deletions < 128 || this.deletions < 4 * size) return false;
    this.deletions = 0;
    return true;
  }
}
