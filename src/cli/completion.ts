/** `tnatsd completion <shell>`: scripts made from the tables of flags and commands. */
import { flagRows } from '../options/flags.ts';
import { type CommandFlag, type CommandRow, flagsOf } from './command-flag.ts';
import { type CommandLine, expectWords } from './command-line.ts';
import { commandRows } from './command-rows.ts';
import { print } from './print.ts';
import { signalNames } from './signal-command.ts';
import { spelling } from './usage.ts';

type Flag = Omit<CommandFlag, 'name'>;

/** What may follow these first words. */
interface Form {
  readonly words: readonly string[];
  readonly flags: readonly Flag[];
  /** One of them may come next. */
  readonly choices: readonly { readonly name: string; readonly doc: string }[];
  readonly takesPaths: boolean;
}

function formsOf(row: CommandRow): Form[] {
  const { name, verbs = [] } = row;
  const ofVerbs = verbs.map((verb) => ({
    words: [name, verb.name],
    flags: flagsOf(row, verb),
    choices: [],
    takesPaths: /(?<!-sd )<dir>/.test(verb.synopsis),
  }));
  return [...ofVerbs, { words: [name], flags: flagsOf(row), choices: verbs, takesPaths: false }];
}

const serverFlags = flagRows.map((row) => ({ ...row, spellings: row.names.map(spelling) }));
/** The first that matches applies, and the last is that of the server. */
const forms: readonly Form[] = [
  ...commandRows.flatMap(formsOf),
  { words: [], flags: serverFlags, choices: commandRows, takesPaths: false },
];

const signals = signalNames.join(' ');
const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const namesOf = ({ choices }: Form): string => choices.map(({ name }) => name).join(' ');
/** It matches the first two words, each with a blank behind it. */
const patternOf = ({ words }: Form): string => `'${words.map((word) => `${word} `).join('')}'*`;

const bashValues: Record<string, string> = { file: '-f', dir: '-d', signal: `-W '${signals}'` };

function bashForm(form: Form): string {
  const values = form.flags
    .filter(({ argument }) => argument !== '')
    .map((one) => `${one.spellings.join('|')}) from=(${bashValues[one.argument] ?? "-W ''"}) ;;`);
  return `    ${patternOf(form)})
      words='${form.flags.flatMap(({ spellings }) => spellings).join(' ')}'
      ((COMP_CWORD == ${form.words.length + 1})) && words+=' ${namesOf(form)}'
      from=(-W "$words")
      ${form.takesPaths ? '[[ $2 == -* ]] || from=(-f)' : ''}
      case $before in ${values.join(' ')} esac ;;`;
}

function bashScript(program: string): string {
  return `_tnatsd() {
  local line words from before=$3 typed=("\${COMP_WORDS[@]:0:COMP_CWORD}")
  [[ $before == = ]] && before=\${COMP_WORDS[COMP_CWORD - 2]}
  case "\${typed[1]-} \${typed[2]-} " in
${forms.map(bashForm).join('\n')}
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

function zshFlags({ spellings, argument, doc }: Flag): string[] {
  const text = `[${doc.replace(/[[\]:\\]/g, '\\$&')}]`;
  const rest = argument === '' ? text : `=${text}:${argument}:${zshValues[argument] ?? ' '}`;
  return spellings.map((one) => quoted(one + rest));
}

function zshForm(form: Form): string {
  const { length } = form.words;
  const others = `'*:argument:${form.takesPaths ? '_files' : '()'}'`;
  const words = form.choices.length > 0 ? `'1::command:(${namesOf(form)})'` : others;
  return `  ${patternOf(form)})
    shift ${length} words; ((CURRENT -= ${length}))
    _arguments ${[...form.flags.flatMap(zshFlags), words].join(' \\\n      ')} ;;`;
}

function zshScript(program: string): string {
  return `#compdef ${program}
local -a typed=("\${(@)words[1,CURRENT-1]}")
case "$typed[2] $typed[3] " in
${forms.map(zshForm).join('\n')}
esac
`;
}

const fishValues: Record<string, string> = {
  '': '',
  file: ' -rF',
  dir: " -xa '(__fish_complete_directories)'",
  signal: ` -xa '${signals}'`,
};

function fishFlag({ spellings, argument, doc }: Flag): string {
  // Not -s: fish would join such letters into one word.
  const flags = spellings.map((one) => one.replace(/^--?/, (is) => (is === '-' ? '-o ' : '-l ')));
  return `${flags.join(' ')}${fishValues[argument] ?? ' -x'} -d ${quoted(doc)}`;
}

function fishForm(form: Form, at: number): string[] {
  const applies = `-n 'test (__tnatsd_form) = ${at}`;
  const isNext = `${applies}; and test (count (commandline -opc)) = ${form.words.length + 1}'`;
  return [
    ...form.flags.map((one) => `${applies}' ${fishFlag(one)}`),
    ...form.choices.map(({ name, doc }) => `${isNext} -a ${name} -d ${quoted(doc)}`),
    ...(form.takesPaths ? [`${applies}' -F`] : []),
  ];
}

function fishScript(program: string): string {
  const cases = forms.map(
    ({ words }, at) => `    case '${words.map((word) => `${word} `).join('')}*'; echo ${at}`,
  );
  return `function __tnatsd_form
  set -l typed (commandline -opc)
  switch "$typed[2] $typed[3] "
${cases.join('\n')}
  end
end
${['-f', ...forms.flatMap(fishForm)].map((line) => `complete -c ${program} ${line}`).join('\n')}
`;
}

export function completionCommand(line: CommandLine, program: string): number {
  expectWords(line, 0);
  const script = { bash: bashScript, zsh: zshScript }[line.verb] ?? fishScript;
  print(1, script(program));
  return 0;
}
