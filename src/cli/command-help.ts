/** The help of one command, made from its row. */
import type { CommandFlag, CommandRow, CommandSection } from './command-flag.ts';

const width = 110;
const column = 28;

/** Breaks the text at blanks. The lines after the first are indented as far as `head` is long. */
function wrapped(text: string, head = ''): string {
  const lines = text.match(RegExp(`\\S.{0,${width - head.length - 1}}(?= |$)`, 'g')) ?? [];
  return head + lines.join(`\n${' '.repeat(head.length)}`);
}

export const flagHead = ({ spellings, argument }: CommandFlag): string =>
  spellings.join(', ') + (argument && ` <${argument}>`);

function sectionText({ doc, flags = [] }: CommandSection): string {
  const rows = flags.map((one) => wrapped(one.doc, `    ${flagHead(one)} `.padEnd(column)));
  return [wrapped(doc), ...rows].join('\n');
}

export function synopsisText(row: CommandRow, program: string): string {
  const options = row.flags && !row.synopsis.includes('[-') ? '[options] ' : '';
  const forms = row.verbs?.map(({ name, synopsis }) => `${name} ${synopsis}`) ?? [
    options + row.synopsis.replace('[options]', ''),
  ];
  const lines = forms.map((form) => `${program} ${row.name} ${form}`.trimEnd());
  return `Usage: ${lines.join('\n       ')}\n`;
}

/** The paragraphs of the help, each with its flags. */
export function sectionsOf(row: CommandRow): CommandSection[] {
  return [
    { ...row, doc: `${row.doc}. ${row.details ?? ''}`.trimEnd() },
    ...(row.verbs ?? []).map((verb) => ({ ...verb, doc: `${verb.name} ${verb.doc}` })),
    ...(row.groups ?? []),
    ...(row.exitCodes ? [{ doc: `Exit code: ${row.exitCodes}.` }] : []),
  ];
}

export const helpText = (row: CommandRow, program: string): string =>
  `${synopsisText(row, program)}\n${sectionsOf(row).map(sectionText).join('\n\n')}\n`;
