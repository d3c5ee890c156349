/** `tnatsd completion <shell>`: scripts made from the tables of flags and commands. */
import { type FlagRow, flagRows } from '../options/flags.ts';
import { commandRows } from './command-rows.ts';
import { print } from './print.ts';
import { signalNames } from './signal-command.ts';
import { spelling } from './usage.ts';

const signals = signalNames.join(' ');
const flagsOf = (rows: readonly FlagRow[]): string[] =>
  rows.flatMap(({ names }) => names.map(spelling));
const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

function bashScript(program: string): string {
  const taking = (argument: RegExp) =>
    flagsOf(flagRows.filter((row) => argument.test(row.argument))).join('|');
  const commands = commandRows.map(
    ({ name, words }) => `    ${name}) from=(-W '${words.join(' ')}') ;;`,
  );
  return `_tnatsd() {
  local line words='${flagsOf(flagRows).join(' ')}'
  ((COMP_CWORD == 1)) && words+=' ${commandRows.map(({ name }) => name).join(' ')}'
  local from=(-W "$words") before=$3
  [[ $before == = ]] && before=\${COMP_WORDS[COMP_CWORD - 2]}
  case $before in
    ${taking(/^file$/)}) from=(-f) ;;
    ${taking(/^dir$/)}) from=(-d) ;;
    ${taking(/^signal$/)}) from=(-W '${signals}') ;;
    ${taking(/./)}) from=(-W '') ;;
  esac
  ((COMP_CWORD == 2)) && case $before in
${commands.join('\n')}
  esac
  [[ $from == -W ]] || compopt -o filenames 2>/dev/null
  COMPREPLY=()
  while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen "\${from[@]}" -- "$2")
}
complete -F _tnatsd ${program}
`;
}

const zshValues: Record<string, string> = {
  file: '_files',
  dir: '_files -/',
  signal: `(${signals})`,
};

function zshFlags({ names, argument, doc }: FlagRow): string[] {
  const text = `[${doc.replace(/[[\]:\\]/g, '\\$&')}]`;
  const rest = argument === '' ? text : `=${text}:${argument}:${zshValues[argument] ?? ' '}`;
  return names.map((name) => quoted(spelling(name) + rest));
}

function zshScript(program: string): string {
  const commands = commandRows.map(
    ({ name, words }) => `  ${name}) compadd -- ${words.join(' ')}; return ;;`,
  );
  return `#compdef ${program}
((CURRENT == 3)) && case $words[2] in
${commands.join('\n')}
esac
[[ $words[2] == store ]] && shift 2 words && ((CURRENT -= 2))
_arguments \\
  ${flagRows.flatMap(zshFlags).join(' \\\n  ')} \\
  '1::command:(${commandRows.map(({ name }) => name).join(' ')})'
`;
}

const fishValues: Record<string, string> = {
  '': '',
  file: ' -rF',
  dir: " -xa '(__fish_complete_directories)'",
  signal: ` -xa '${signals}'`,
};

function fishFlag({ names, argument, doc }: FlagRow): string {
  // Not -s: fish would join such letters into one word.
  const flags = names.map((name) => `${spelling(name).startsWith('--') ? '-l' : '-o'} ${name}`);
  return `${flags.join(' ')}${fishValues[argument] ?? ' -x'} -d ${quoted(doc)}`;
}

function fishScript(program: string): string {
  const commands = commandRows.flatMap(({ name, words, doc }) => [
    `-n __fish_is_first_arg -a ${name} -d ${quoted(doc)}`,
    `-n '__fish_prev_arg_in ${name}' -a '${words.join(' ')}'`,
  ]);
  return ['-f', ...commands, ...flagRows.map(fishFlag)]
    .map((line) => `complete -c ${program} ${line}\n`)
    .join('');
}

const scripts = new Map([
  ['bash', bashScript],
  ['zsh', zshScript],
  ['fish', fishScript],
]);

export function completionCommand(args: readonly string[], program: string): number {
  const script = scripts.get(args.join(' '));
  if (script === undefined) {
    print(2, `Usage: ${program} completion ${[...scripts.keys()].join('|')}\n`);
    return 2;
  }
  print(1, script(program));
  return 0;
}
