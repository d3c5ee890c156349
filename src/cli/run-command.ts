import { helpText, synopsisText } from './command-help.ts';
import { type CommandLine, parseCommandLine, UsageError } from './command-line.ts';
import { commandRows } from './command-rows.ts';
import type { CommandName } from './command-summaries.ts';
import { printable } from './doctor-verdict.ts';
import { print } from './print.ts';

/** Gives the exit code. It throws a UsageError if the command line is wrong. */
export type Command = (line: CommandLine, program: string) => number | Promise<number>;

/** `args` are the words after the name of the command. Resolves with the exit code. */
export async function runCommand(
  name: CommandName,
  load: () => Promise<Command>,
  args: readonly string[],
  program: string,
): Promise<number> {
  const row = commandRows.find((one) => one.name === name)!;
  try {
    const line = parseCommandLine(row, args);
    if (!line.flags.has('help')) return await (await load())(line, program);
    print(1, helpText(row, program));
    return 0;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const hint = `"${program} ${row.name} --help" shows the options.`;
    print(2, `${synopsisText(row, program)}${hint}\n\n${program}: ${printable(error.message)}\n`);
    return row.misuseCode ?? 2;
  }
}
