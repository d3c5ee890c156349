/** Numbers, times and names inside of the sentences of findings. */
import type { Place } from './finding.ts';

export const digits = (value: number): string => value.toFixed(0).replace(/\B(?=(\d{3})+$)/g, ',');

export const counted = (count: number, noun: string): string =>
  `${digits(count)} ${noun}${count === 1 ? '' : 's'}`;

export function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
  const power = bytes < 1 ? 0 : Math.floor(Math.log2(bytes) / 10);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${units[power]}`;
}

const timeUnits = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** In the largest unit of which it has two. */
export function spanText(ms: number): string {
  const [unit, unitMs] = timeUnits.find(([, one]) => ms >= 2 * one) ?? ['second', 1000];
  return counted(Math.floor(Math.max(0, ms) / unitMs), unit);
}

const namedMax = 3;

export function namesText(names: readonly string[]): string {
  const more = names.length - namedMax;
  return names.slice(0, namedMax).join(', ') + (more > 0 ? ` and ${digits(more)} more` : '');
}

/** As the log names it. */
export function assetText({ account, stream, consumer }: Place): string {
  return consumer === undefined
    ? `stream ${account} > ${stream}`
    : `consumer ${account} > ${stream} > ${consumer}`;
}
