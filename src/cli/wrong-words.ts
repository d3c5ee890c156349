import { flagRows } from '../options/flags.ts';
import { nearestKey } from '../options/read/nearest-key.ts';
import { commandSummaries } from './command-summaries.ts';
import type { FlagError } from './go-flags.ts';

/*
 * What tnatsd says of a command line that it cannot read: one line, with what was meant if that can be guessed. As
 * nats-server it answers in the words of Go.
 */

const kinds = {
  bool: 'true or false, after "="',
  string: 'a string',
  int: 'a whole number',
  int64: 'a whole number',
  duration: 'a duration such as 30s',
};

/** A flag that there is not, or one with a wrong value or none. */
export function wrongFlagText({ arg, row }: FlagError): string {
  const [, dashes = '-', name = '', value] = /^(-+)([^=]*)(?:=(.*))?$/s.exec(arg) ?? [];
  if (row !== undefined) {
    const example = row.argument === '' ? '' : ` (${dashes}${name} <${row.argument}>)`;
    return `${dashes}${name} takes ${kinds[row.kind]}${example}`;
  }
  const meant = meantFlag(name, dashes, value);
  return `unknown flag ${dashes}${name}${meant === undefined ? '' : ` (did you mean ${meant}?)`}`;
}

const flagNames = flagRows.flatMap(({ names }) => names);

function meantFlag(name: string, dashes: string, value: string | undefined): string | undefined {
  const [, short = '', number = ''] = /^([A-Za-z_]+)(\d+)$/.exec(name) ?? [];
  if (flagNames.includes(short)) return `${dashes}${short} ${number}`;
  // Nearly every letter is a flag.
  const nearest = name.length < 3 ? undefined : nearestKey(name, flagNames);
  if (nearest === undefined) return undefined;
  return `${nearest.length > 2 ? '--' : '-'}${nearest}${value === undefined ? '' : '=…'}`;
}

const commands = [...commandSummaries.map(({ name }) => name), 'help', 'version'];

/** A word that is no command: perhaps the name of a configuration file. */
export function wrongWordText(word: string): string {
  const meant = /\.(conf|cfg|json)$/i.test(word) ? `-c ${word}` : nearestKey(word, commands);
  const hint = meant === undefined ? '' : ` (did you mean ${meant}?)`;
  return `unrecognized command: ${JSON.stringify(word)}${hint}`;
}
