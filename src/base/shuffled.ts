/** A copy in random order. */
export function shuffled<T>(items: Iterable<T>, random: { below(n: number): number }): T[] {
  const list = [...items];
  for (let at = list.length - 1; at > 0; at--) {
    const other = random.below(at + 1);
    [list[at], list[other]] = [list[other]!, list[at]!];
  }
  return list;
}
