/** A comma ends a value, so the rest of `10,000` or `1,5GB` is taken for the next key, and the language stumbles far from it. */
import type { ConfPlace } from './errors.ts';

export interface CommaSlip extends ConfPlace {
  /** The cause, and what to write. */
  readonly advice: string;
}

/** Digits that a separator or a block follows are a key. */
const rest = /^(?:,\d+)+(?:\.\d+)?[a-z]*(?=[\s,;}\]]|$)(?![ \t]*[:={])/i;

/** `after` is the text behind the digits of a value. Undefined: the number does not go on there. */
export function commaAdvice(digits: string, after: string, isSecret: boolean): string | undefined {
  const tail = rest.exec(after)?.[0];
  if (tail === undefined) return undefined;
  if (isSecret) return 'a comma ends a value: put this value in quotes';
  const isGrouped = /^(,\d{3})+(?!\d)/.test(tail);
  const meant = digits + (isGrouped ? tail.replaceAll(',', '') : tail.replace(',', '.'));
  return `the comma in ${digits}${tail} ends the value: write ${meant}`;
}
