/** Quotes a name for a command that an operator pastes into a shell. Users choose these names, and `$G` alone would be expanded. */
export function shellWord(word: string): string {
  if (/^[\w./=-]+$/.test(word)) return word;
  return `'${word.replace(/\p{Cc}/gu, '?').replaceAll("'", "'\\''")}'`;
}
