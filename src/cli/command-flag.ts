/** The shapes of the table of commands (command-rows.ts). */

export interface CommandFlag {
  /** As the help shows them, such as `-c` and `--config`. */
  readonly spellings: readonly string[];
  /** The last spelling without its dashes. A command finds the flag by it. */
  readonly name: string;
  /** What the help calls the value. It is empty for a switch, and `file` and `dir` are completed as paths. */
  readonly argument: string;
  readonly doc: string;
}

/** A subcommand, or a group of flags that belong together. */
export interface CommandSection {
  readonly doc: string;
  readonly flags?: readonly CommandFlag[];
}

export interface Verb extends CommandSection {
  readonly name: string;
  readonly synopsis: string;
}

export interface CommandRow extends CommandSection {
  readonly name: string;
  readonly synopsis: string;
  /** The command needs one of them as its first word. They also take the command's own flags. */
  readonly verbs?: readonly Verb[];
  /** More flags, which the help shows in paragraphs of their own. */
  readonly groups?: readonly CommandSection[];
  /** A paragraph for the help of the command. */
  readonly details?: string;
  readonly exitCodes?: string;
  /** The exit code for a wrong command line. The default is 2. */
  readonly misuseCode?: number;
}

/** `head` is the flag as the help shows it, such as `-c, --config <file>`. */
export function flag(head: string, doc: string): CommandFlag {
  const [names = '', argument = ''] = head.split(/ <|>/);
  const spellings = names.split(', ');
  return { spellings, name: bareName(spellings.at(-1) ?? ''), argument, doc };
}

export const bareName = (spelling: string): string => spelling.replace(/^--?/, '');

const helpFlag = flag('-h, --help', 'Show the help');

/** All that the command takes with this subcommand. */
export function flagsOf(row: CommandRow, verb?: Verb): CommandFlag[] {
  const sections = [row, verb, ...(row.groups ?? [])];
  return [...sections.flatMap((section) => section?.flags ?? []), helpFlag];
}
