/**
 * Times in JSON requests as Go's time.Time takes them, with its errors, and as it prints them again: the zone is
 * kept, except that no offset is `Z`, and trailing zeros of the fraction go.
 */

import { hexEscape } from './escapes.ts';

const layout = '2006-01-02T15:04:05Z07:00';
const exact = /^(\d{4})-(\d{2})-(\d{2})T(\d{2}):(\d{2}):(\d{2})(?:\.(\d+))?(Z|[+-]\d{2}:\d{2})$/;

/** As package time quotes: bytes (`text` is latin1) that are no printable ASCII in hexadecimal. */
function quoteBytes(text: string): string {
  const quoted = text.replace(/["\\]/g, '\\$&').replace(/[^ -~\x7f]/g, hexEscape);
  return `"${quoted}"`;
}

/** The text as Go would print it after reading it. Throws an Error with Go's text for what is no time. */
export function normalGoTime(text: string): string {
  const problem = goTimeProblem(text);
  if (problem !== undefined) throw new Error(problem);
  const [whole, fraction = ''] = [text.slice(0, 19), exact.exec(text)?.[7]];
  const zone = text.endsWith('Z') ? 'Z' : text.slice(-6);
  const digits = fraction.slice(0, 9).replace(/0+$/, '');
  const shown = /^[+-]00:00$/.test(zone) ? 'Z' : zone;
  return `${whole}${digits === '' ? '' : `.${digits}`}${shown}`;
}

/** Fixed parts of the layout in order: what Go expects, and the layout element that it names. */
const parts: readonly [RegExp, string, [min: number, max: number, what: string] | undefined][] = [
  [/^\d{4}/, '2006', undefined],
  [/^-/, '-', undefined],
  [/^\d{2}/, '01', [1, 12, 'month']],
  [/^-/, '-', undefined],
  [/^\d{2}/, '02', undefined],
  [/^T/, 'T', undefined],
  [/^\d{1,2}/, '15', [0, 23, 'hour']],
  [/^:/, ':', undefined],
  [/^\d{2}/, '04', [0, 59, 'minute']],
  [/^:/, ':', undefined],
  [/^\d{2}/, '05', [0, 59, 'second']],
  [/^(?:[.,]\d+)?/, '', undefined],
  [/^(?:Z|[+-]\d{2}:\d{2})/, 'Z07:00', undefined],
];

function goTimeProblem(text: string): string | undefined {
  const told = `parsing time ${quoteBytes(text)}`;
  const cannot = (rest: string, element: string) =>
    `${told} as ${quoteBytes(layout)}: cannot parse ${quoteBytes(rest)} as ${quoteBytes(element)}`;
  let rest = text;
  for (const [pattern, element, range] of parts) {
    const match = pattern.exec(rest);
    if (match === null) return cannot(rest, element);
    rest = rest.slice(match[0].length);
    const value = Number(match[0]);
    if (range !== undefined && (value < range[0] || value > range[1]))
      return `${told}: ${range[2]} out of range`;
  }
  if (rest !== '') return `${told}: extra text: ${quoteBytes(rest)}`;
  const [year, month, day] = [text.slice(0, 4), text.slice(5, 7), text.slice(8, 10)].map(Number);
  if (!isDay(year!, month!, day!)) return `${told}: day out of range`;
  if (text[12] === ':') return cannot(text.slice(11, 12), '15');
  if (text[19] === ',') return cannot(',', '.');
  const zone = text.endsWith('Z') ? undefined : text.slice(-6);
  if (zone === undefined) return undefined;
  const strict = Number(zone.slice(1, 3)) > 23 || Number(zone.slice(4)) > 59;
  return strict ? cannot(zone, 'Z07:00') : undefined;
}

function isDay(year: number, month: number, day: number): boolean {
  const date = new Date(0);
  date.setUTCFullYear(year, month - 1, day);
  return day > 0 && date.getUTCMonth() === month - 1;
}
