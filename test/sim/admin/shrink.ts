/** Leaves out of a failing plan what it does not need to fail. */

/**
 * Returns a part of `numbers` that still fails and is small: halves are left out first, then ever smaller pieces, until no
 * single one can go or `isOver` says so.
 */
export async function shrink(
  numbers: readonly number[],
  fails: (kept: readonly number[]) => Promise<boolean>,
  isOver: () => boolean,
): Promise<readonly number[]> {
  let kept = numbers;
  let pieceSize = Math.ceil(kept.length / 2);
  for (;;) {
    let smaller = false;
    for (let at = 0; at < kept.length && !isOver();) {
      const rest = [...kept.slice(0, at), ...kept.slice(at + pieceSize)];
      if (await fails(rest)) {
        kept = rest;
        smaller = true;
      } else at += pieceSize;
    }
    if (isOver() || (pieceSize === 1 && !smaller)) return kept;
    pieceSize = Math.max(1, Math.ceil(pieceSize / 2));
  }
}
