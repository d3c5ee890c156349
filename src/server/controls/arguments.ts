/** Checks of what a test passes to the controls. It may be plain JavaScript, or JSON from another language. */
import { inspect } from 'node:util';
import { parseFreeDuration } from '../../base/free-duration.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isValidSubject } from '../../subject/validate.ts';

export function wrongArgument(name: string, wanted: string, value: unknown): TypeError {
  return new TypeError(`${name} must be ${wanted}, but it is ${inspect(value, { depth: 0 })}`);
}

export function durationMs(name: string, value: unknown): number {
  const ms = typeof value === 'string' ? Number(parseFreeDuration(value)) / 1e6 : value;
  if (typeof ms === 'number' && Number.isFinite(ms) && ms >= 0) return ms;
  throw wrongArgument(
    name,
    "a number of milliseconds or a text such as '31s', and not negative",
    value,
  );
}

/** Returns the subject as it is on the wire. */
export function checkSubject(subject: unknown): string {
  if (typeof subject === 'string' && !/\s/.test(subject) && isValidSubject(wireSubject(subject)))
    return wireSubject(subject);
  throw wrongArgument('the subject', "a subject such as 'orders.new' or 'orders.>'", subject);
}

export function checkName(what: string, name: unknown): string {
  if (typeof name === 'string' && /^[^\s.*>]+$/.test(name)) return name;
  throw wrongArgument(`the name of the ${what}`, 'a text without spaces, dots and wildcards', name);
}

export function checkCount(count: unknown): number {
  if (count === Number.POSITIVE_INFINITY || (Number.isInteger(count) && (count as number) >= 1))
    return count as number;
  throw wrongArgument('the count', 'a whole number, at least 1', count);
}

/** A misspelled option would otherwise be ignored. */
export function checkOptions<Options extends object>(
  options: Options,
  ...known: (keyof Options & string)[]
): Options {
  const list = known.join(', ');
  if (typeof options !== 'object' || options === null)
    throw wrongArgument('the options', `an object with any of: ${list}`, options);
  const unknown = Object.keys(options).find((name) => !(known as string[]).includes(name));
  if (unknown !== undefined)
    throw new TypeError(`there is no option "${unknown}"; the options are: ${list || 'none'}`);
  return options;
}
