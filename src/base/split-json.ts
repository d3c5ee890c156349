/** Cuts a long JSON text into parts, in pieces of work. It does not check the parts: whoever decodes them does that. */

/** Of one piece. */
const marksMax = 8192;

/**
 * The elements of a list, or the members of an object with their keys, as they are written. Yields between pieces of work.
 * Throws if the brackets or quotes do not match.
 */
export function* splitJson(container: string): Generator<void, string[], void> {
  const text = container.trim();
  const closing = { '[': ']', '{': '}' }[text.charAt(0)];
  const mark = /[",[\]{}]/g;
  const stringMark = /\\.|"/gs;
  const parts: string[] = [];
  let start = 1;
  for (let depth = 0, marks = 1; closing !== undefined && mark.test(text); marks++) {
    const at = mark.lastIndex - 1;
    const char = text[at];
    if (char === '"') {
      stringMark.lastIndex = at + 1;
      let found = stringMark.exec(text);
      while (found !== null && found[0] !== '"') found = stringMark.exec(text);
      if (found === null) break;
      mark.lastIndex = stringMark.lastIndex;
    } else if (char === '[' || char === '{') depth++;
    else if (char === ',') {
      if (depth === 1) parts.push(text.slice(start, at));
      if (depth === 1) start = at + 1;
    } else if (--depth === 0) {
      if (char !== closing || at < text.length - 1) break;
      const last = text.slice(start, at);
      return parts.length === 0 && last.trim() === '' ? [] : [...parts, last];
    }
    if (marks % marksMax === 0) yield;
  }
  throw new Error('the text is not one JSON list or object');
}
