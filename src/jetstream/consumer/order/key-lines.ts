/**
 * Hot: for each key that is taken, the line of its unfinished messages. Budget: one object for a key, 8 to 16 bytes for a
 * message behind the first; no step depends on the length of a line. Guarded by the bench row `js-order-held`.
 *
 * A message that leaves from the middle of its line is only noted. It is passed over when its turn comes, or swept out when
 * there are many.
 */

interface Line {
  readonly key: number;
  first: number;
  /** Ascending, from `at` on. */
  behind: number[] | undefined;
  at: number;
}

export interface LineLength {
  /** The sequence that the others wait for. */
  readonly first: number;
  readonly behind: number;
}

const sweptMin = 64;

export class KeyLines {
  private readonly byKey = new Map<number, Line>();
  private readonly byFirst = new Map<number, Line>();
  private readonly removed = new Set<number>();
  /** Of all lines, with those that are `removed`. */
  private behindCount = 0;

  isTaken(key: number): boolean {
    return this.byKey.has(key);
  }

  /** 0: the key is free. */
  firstOf(key: number): number {
    return this.byKey.get(key)?.first ?? 0;
  }

  isFirst(sequence: number): boolean {
    return this.byFirst.has(sequence);
  }

  /** Sequences ascend. True: it is the first of its line. */
  add(key: number, sequence: number): boolean {
    const line = this.byKey.get(key);
    if (line === undefined) {
      const begun: Line = { key, first: sequence, behind: undefined, at: 0 };
      this.byKey.set(key, begun);
      this.byFirst.set(sequence, begun);
      return true;
    }
    if (line.behind === undefined) line.behind = [sequence];
    else line.behind.push(sequence);
    this.behindCount++;
    return false;
  }

  /** Returns the sequence that has become the first of its line; 0: none. */
  remove(sequence: number): number {
    const line = this.byFirst.get(sequence);
    if (line === undefined) {
      this.removed.add(sequence);
      if (this.removed.size > sweptMin + (this.byKey.size + this.behindCount) / 2) this.sweep();
      return 0;
    }
    this.byFirst.delete(sequence);
    line.first = this.takeNext(line);
    if (line.first === 0) this.byKey.delete(line.key);
    else this.byFirst.set(line.first, line);
    return line.first;
  }

  private takeNext(line: Line): number {
    const { behind } = line;
    if (behind === undefined) return 0;
    let next = 0;
    while (next === 0 && line.at < behind.length) {
      next = behind[line.at++]!;
      this.behindCount--;
      if (this.removed.size > 0 && this.removed.delete(next)) next = 0;
    }
    if (2 * line.at >= behind.length) setBehind(line, behind.slice(line.at));
    return next;
  }

  private sweep(): void {
    const { removed } = this;
    this.behindCount = 0;
    for (const line of this.byKey.values()) {
      const kept = line.behind?.slice(line.at).filter((sequence) => !removed.has(sequence)) ?? [];
      setBehind(line, kept);
      this.behindCount += kept.length;
    }
    removed.clear();
  }

  /** Of those in which something waits and whose first message `counts`, the one that begins earliest. Looks at every line. */
  earliest(counts: (first: number) => boolean): LineLength | undefined {
    if (this.removed.size > 0) this.sweep();
    let found: LineLength | undefined;
    for (const { first, behind, at } of this.byKey.values()) {
      if (behind === undefined || first > (found?.first ?? first) || !counts(first)) continue;
      found = { first, behind: behind.length - at };
    }
    return found;
  }

  /** Of those in which something waits, the longest first. Looks at every line. */
  longest(count: number): LineLength[] {
    if (this.removed.size > 0) this.sweep();
    const found: LineLength[] = [];
    for (const line of this.byKey.values()) {
      const behind = (line.behind?.length ?? 0) - line.at;
      if (behind <= (found[count - 1]?.behind ?? 0)) continue;
      found.push({ first: line.first, behind });
      found.sort((a, b) => b.behind - a.behind).splice(count);
    }
    return found;
  }
}

function setBehind(line: Line, sequences: number[]): void {
  line.behind = sequences.length === 0 ? undefined : sequences;
  line.at = 0;
}
