/** Deeper levels are not indented further, so that the result stays in proportion to the text. */
const depthMax = 16;

const tokens = /"(?:[^"\\]|\\.)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s"{}[\],:]+/g;

/**
 * A JSON object or array with a member on each line; undefined for any other text. Only white space changes: parsing
 * and printing would round long numbers, and drop or reorder keys.
 */
export function formattedJson(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text) || !isJson(text)) return undefined;
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, depthMax))}`;
  };
  const spaced = (token: string): string => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    if (token === ':') return ': ';
    return token.startsWith('"') ? token : token.replace(/\s/g, '');
  };
  return (text.match(tokens) ?? []).map(spaced).join('');
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
