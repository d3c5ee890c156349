/** The flags and words of a command, in any order. A flag has one dash or two, and its value follows a blank or `=`. */
import { parseFreeDuration } from '../options/read/quantities.ts';

export interface CommandLine {
  /** By name, without dashes. A switch has an empty value. */
  readonly flags: ReadonlyMap<string, string>;
  readonly words: readonly string[];
}

/** Throws for an unknown flag, and for one that lacks its value. */
export function parseCommandLine(
  args: readonly string[],
  known: { readonly switches: readonly string[]; readonly valued: readonly string[] },
): CommandLine {
  const flags = new Map<string, string>();
  const words: string[] = [];
  const rest = [...args];
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    const [, name, attached] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    if (name === undefined) words.push(arg);
    else if (known.switches.includes(name) && attached === undefined) flags.set(name, '');
    else if (known.valued.includes(name)) {
      const value = attached ?? rest.shift() ?? '';
      if (value === '') throw new Error(`${arg} needs a value`);
      flags.set(name, value);
    } else throw new Error(`unknown flag ${arg}`);
  }
  return { flags, words };
}

export const asksForHelp = (args: readonly string[]): boolean =>
  args.some((arg) => /^--?(h|help)$/.test(arg));

/** In milliseconds; undefined without the flag. Throws. */
export function durationFlag({ flags }: CommandLine, name: string): number | undefined {
  const text = flags.get(name);
  if (text === undefined) return undefined;
  const ns = parseFreeDuration(text);
  if (ns === undefined || ns < 0n)
    throw new Error(`--${name} takes a time with a unit, such as 90s, 5m or 26h, not "${text}"`);
  return Number(ns / 1_000_000n);
}

/** How long a command waits for each response of a server, in milliseconds. Throws. */
export function timeoutFlag(line: CommandLine): number {
  const ms = durationFlag(line, 'timeout') ?? 30_000;
  if (ms < 1000 || ms > 3_600_000) throw new Error('--timeout takes a time from 1s to 1h');
  return ms;
}

export function countFlag({ flags }: CommandLine, name: string): number | undefined {
  const text = flags.get(name);
  if (text === undefined) return undefined;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new Error(`--${name} takes a whole number of at least 1, not "${text}"`);
}
