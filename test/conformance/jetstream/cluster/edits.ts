/** A text as changes to a similar one. Both are taken as pieces that end with a comma or a line. */

/** At a piece of the old text so many pieces give way to a text. */
export type Edit = readonly [at: number, removed: number, text: string];

/** How far it is searched for a place where both texts agree again. */
const reachMax = 60;

const piecesOf = (text: string): string[] => text.split(/(?<=[,\n])/);

export function editsBetween(from: string, to: string): Edit[] {
  const [old, next] = [piecesOf(from), piecesOf(to)];
  const edits: Edit[] = [];
  for (let [i, j] = [0, 0]; i < old.length || j < next.length; i++, j++) {
    if (old[i] === next[j]) continue;
    const [removed, added] = nextAgreement(old.slice(i), next.slice(j));
    edits.push([i, removed, next.slice(j, j + added).join('')]);
    i += removed;
    j += added;
  }
  return edits;
}

function nextAgreement(old: string[], next: string[]): [number, number] {
  for (let both = 1; both <= reachMax; both++) {
    for (let i = 0; i <= both && i < old.length; i++) {
      if (old[i] === next[both - i]) return [i, both - i];
    }
  }
  return [old.length, next.length];
}

export function withEdits(from: string, edits: readonly Edit[]): string {
  const pieces = piecesOf(from);
  for (const edit of [...edits].sort(([a], [b]) => b - a)) pieces.splice(...edit);
  return pieces.join('');
}
