/** Numbers, times and other people's text, for reading. */

const unknown = '–';
const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const count = (value: number | undefined): string =>
  value === undefined ? unknown : whole.format(value);

export const counted = (value: number, noun: string): string =>
  `${count(value)} ${noun}${value === 1 ? '' : 's'}`;

export const compact = (value: number | undefined): string =>
  value === undefined ? unknown : short.format(Math.round(value * 10) / 10);

export const millis = (ms: number): string => `${ms < 10 ? Number(ms.toFixed(1)) : count(ms)} ms`;

export function bytes(value: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
  const power = value < 1 ? 0 : Math.floor(Math.log2(value) / 10);
  const scaled = value / 1024 ** power;
  return `${Number(scaled.toFixed(power === 0 || scaled >= 100 ? 0 : 1))} ${units[power]}`;
}

/** The two largest units. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3600)];
  if (hours >= 24) return `${Math.floor(hours / 24)}d ${hours % 24}h`;
  if (hours > 0) return `${hours}h ${minutes % 60}m`;
  return minutes > 0 ? `${minutes}m ${seconds % 60}s` : `${seconds}s`;
}

/** Local time; with its date if that is not today. */
export function time(when: number | string | undefined): string {
  if (when === undefined) return unknown;
  const date = new Date(when);
  const clock = date.toTimeString().slice(0, 8);
  return date.toDateString() === new Date().toDateString()
    ? clock
    : `${date.toLocaleDateString('sv')} ${clock}`;
}

/** Cut at `lengthMax`. Characters that are invisible, or turn the direction of writing, are spelled out. */
export function visible(text: string, lengthMax = Number.POSITIVE_INFINITY): string {
  const cut = text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
  return cut.replace(
    /(?![\n\t]|\r\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    (char) => `\\u{${char.codePointAt(0)?.toString(16)}}`,
  );
}

export const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message || error.name : String(error);
