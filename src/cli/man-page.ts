/** `tnatsd man`: the page in the language of man(7), made from the tables of flags, commands and options. */

import { natsVersion, tnatsdVersion } from '../base/version.ts';
import { type FlagRow, flagGroups } from '../options/flags.ts';
import { reloadWords, shapeText } from '../options/reference/options-doc.ts';
import { optionGroups } from '../options/table.ts';
import { unsupportedNote } from '../options/validate/unsupported-options.ts';
import type { CommandRow } from './command-flag.ts';
import { flagHead, sectionsOf } from './command-help.ts';
import { type CommandLine, expectWords } from './command-line.ts';
import { commandRows } from './command-rows.ts';
import { print } from './print.ts';
import { spelling } from './usage.ts';

/** A line that roff shows as it is, with `code` in bold. */
function roff(text: string): string {
  const hex = (char: string) => char.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
  return text
    .trim()
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/`([^`]*)`/g, '\\fB$1\\fR')
    .replace(/[^ -~]/gu, (char) => `\\[u${hex(char)}]`)
    .replace(/^[.']/, '\\&$&');
}

const item = (head: string, text: string): string => `.TP\n${roff(head)}\n${roff(text)}`;
const bold = (words: readonly string[]): string => words.map((word) => `\`${word}\``).join(', ');

function flagItem({ names, argument, doc }: FlagRow): string {
  return item(`${bold(names.map(spelling))} ${argument && `<${argument}>`}`, doc);
}

function optionItem(row: (typeof optionGroups)[number]['rows'][number]): string {
  const facts = [
    row.doc,
    row.children?.length && `Keys: ${row.children.map(({ keys }) => keys[0]).join(', ')}.`,
    row.byDefault && `Default: ${row.byDefault}.`,
    unsupportedNote(row.keys[0]) || `Reload: ${reloadWords[row.reload]}.`,
  ];
  return item(`${bold(row.keys)}: ${shapeText(row.shape)}`, facts.filter(Boolean).join(' '));
}

function commandLines(row: CommandRow): string[] {
  const paragraphs = sectionsOf(row).flatMap(({ doc, flags = [] }, at) => [
    at === 0 ? roff(doc) : `.PP\n${roff(doc)}`,
    ...flags.map((one) => item(bold([flagHead(one)]), one.doc)),
  ]);
  return [`.SS ${roff(`${row.name} ${row.synopsis}`)}`, ...paragraphs];
}

const signals = [
  item(
    '`SIGTERM`, `SIGINT`, `SIGQUIT`',
    'Shut down. In lame duck mode, SIGTERM waits for that mode to finish.',
  ),
  item('`SIGHUP`', 'Reload the configuration file.'),
  item('`SIGUSR1`', 'Reopen the log file.'),
  item('`SIGUSR2`', 'Enter lame duck mode: close client connections gradually, then shut down.'),
];

function manPage(program: string): string[] {
  return [
    `.TH ${program.toUpperCase()} 1 "" "tnatsd ${tnatsdVersion}"`,
    '.SH NAME',
    roff(`${program} - a NATS server`),
    '.SH SYNOPSIS',
    roff(`\`${program}\` [options | command]`),
    '.SH DESCRIPTION',
    roff(
      `Serves NATS clients, with the flags, configuration files and stores of nats-server ${natsVersion}.`,
    ),
    'Without options, the server listens on port 4222 of all addresses and does not require a password.',
    '.SH OPTIONS',
    ...flagGroups.flatMap(({ title, rows }) => [`.SS ${title}`, ...rows.map(flagItem)]),
    '.SH COMMANDS',
    ...commandRows.flatMap(commandLines),
    '.SH SIGNALS',
    ...signals,
    '.SH CONFIGURATION',
    roff(
      'These are the keys of the configuration file (`-c`). `--json-schema` also describes the keys inside blocks.',
    ),
    'The word after Reload says whether a reload applies a change (hot), applies only some changes (partly), or refuses the change (restart).',
    ...optionGroups.flatMap(({ title, rows }) => [`.SS ${title}`, ...rows.map(optionItem)]),
  ];
}

export function manCommand(line: CommandLine, program: string): number {
  expectWords(line, 0);
  print(1, `${manPage(program).join('\n')}\n`);
  return 0;
}
