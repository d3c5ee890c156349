/** The subcommand, flags and words of a command. A flag has one dash or two, as in Go, and its value follows a blank or `=`. */
import { parseArgs } from 'node:util';
import { parseFreeDuration } from '../base/free-duration.ts';
import { nearestKey } from '../options/read/nearest-key.ts';
import { bareName, type CommandFlag, type CommandRow, flagsOf } from './command-flag.ts';

export interface CommandLine {
  /** Empty if the command has no subcommands. */
  readonly verb: string;
  /** By their last name in the table, without dashes. A switch has an empty value. */
  readonly flags: ReadonlyMap<string, string>;
  readonly words: readonly string[];
}

/** The command line is wrong. */
export class UsageError extends Error {}

/** `args` are the words after the name of the command. Throws a UsageError. */
export function parseCommandLine(row: CommandRow, args: readonly string[]): CommandLine {
  const verb = row.verbs?.find(({ name }) => name === args[0]);
  const rest = args.slice(verb === undefined ? 0 : 1);
  const known = new Map(
    flagsOf(row, verb).flatMap((one) =>
      one.spellings.map((name) => [bareName(name), one] as const),
    ),
  );
  const tokens = tokensOf(rest, known);
  const given = tokens.filter((token) => token.kind === 'option');
  if (given.some(({ name }) => known.get(name)?.name === 'help'))
    return { verb: '', flags: new Map([['help', '']]), words: [] };
  if (row.verbs !== undefined && verb === undefined) {
    const names = row.verbs.map(({ name }) => name).join(', ');
    throw new UsageError(`${row.name} needs one of these as its first word: ${names}`);
  }
  const flags = new Map<string, string>();
  for (const { name, index, value = '', inlineValue } of given) {
    const [typed = ''] = rest[index]!.split('=', 1);
    const flag = known.get(name);
    if (flag === undefined) throw unknownFlag(typed, [...known.keys()]);
    if (flag.argument === '' && inlineValue) throw new UsageError(`${typed} takes no value`);
    if (flag.argument !== '' && (value === '' || (!inlineValue && value.startsWith('--'))))
      throw new UsageError(`${typed} needs a value`);
    flags.set(flag.name, value);
  }
  const words = tokens.filter(({ kind }) => kind === 'positional').map(({ index }) => rest[index]!);
  return { verb: verb?.name ?? '', flags, words };
}

function tokensOf(args: readonly string[], known: ReadonlyMap<string, CommandFlag>) {
  const options = [...known].map(
    ([name, { argument }]) => [name, { type: argument === '' ? 'boolean' : 'string' }] as const,
  );
  return parseArgs({
    // Node would read -sd as -s and -d.
    args: args.map((arg) => arg.replace(/^-(?=[^-])/, '--')),
    options: Object.fromEntries(options),
    strict: false,
    tokens: true,
  }).tokens;
}

function unknownFlag(typed: string, names: string[]): UsageError {
  const meant = bareName(typed).length < 3 ? undefined : nearestKey(bareName(typed), names);
  return new UsageError(`unknown flag ${typed}${meant ? ` (did you mean --${meant}?)` : ''}`);
}

/** Throws a UsageError unless the line has this many words. `wanted` says what they are. */
export function expectWords(
  { verb, words }: CommandLine,
  count: number | 'some',
  wanted = 'no arguments',
): void {
  if (count === 'some' ? words.length === 0 : words.length !== count)
    throw new UsageError(`${verb || 'the command'} takes ${wanted}`);
}

export function configFlag({ flags }: CommandLine): string {
  const path = flags.get('config');
  if (path === undefined) throw new UsageError('specify the configuration file with -c <file>');
  return path;
}

/** In milliseconds; undefined without the flag. Throws. */
export function durationFlag({ flags }: CommandLine, name: string): number | undefined {
  const text = flags.get(name);
  if (text === undefined) return undefined;
  const ns = parseFreeDuration(text);
  if (ns === undefined || ns < 0n)
    throw new UsageError(
      `--${name} takes a time with a unit, such as 90s, 5m or 26h, not "${text}"`,
    );
  return Number(ns / 1_000_000n);
}

/** How long a command waits for each response of a server, in milliseconds. Throws. */
export function timeoutFlag(line: CommandLine): number {
  const ms = durationFlag(line, 'timeout') ?? 30_000;
  if (ms < 1000 || ms > 3_600_000) throw new UsageError('--timeout takes a time from 1s to 1h');
  return ms;
}

export function countFlag({ flags }: CommandLine, name: string): number | undefined {
  const text = flags.get(name);
  if (text === undefined) return undefined;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new UsageError(`--${name} takes a whole number of at least 1, not "${text}"`);
}
