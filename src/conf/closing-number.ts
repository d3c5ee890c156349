/** In the language a number swallows a `]` that follows it at once, so `[1,2]` never ends. Compact JSON has such lists. */

import { parseJson } from '../base/foreign-json.ts';

const textOrClosingNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|\d\]/g;

/** The text with a blank before each such bracket. Undefined: it has none, or is not JSON. */
export function spacedJson(text: string): string | undefined {
  if (parseJson(text) === undefined) return undefined;
  const spaced = text.replace(textOrClosingNumber, (found) =>
    found.startsWith('"') ? found : `${found[0]} ]`,
  );
  return spaced === text ? undefined : spaced;
}

/** For the lines at which a list has failed to end. */
export function closingNumberAdvice(text: string): string | undefined {
  if (!/[[\s,]\d+\]/.test(text)) return undefined;
  return 'a number at the end of a list needs a unit, quotes, or a space before the closing bracket';
}
