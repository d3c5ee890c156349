/** docs/COMMANDS.md as Markdown, for scripts/docs-references.mjs. It has the texts of `--help`. */
import type { CommandRow, CommandSection } from './command-flag.ts';
import { flagHead, sectionsOf, synopsisText } from './command-help.ts';
import { commandRows } from './command-rows.ts';

const head = `# Commands

\`node scripts/docs-references.mjs\` writes this page from the table of commands; do not edit it.

Without a command, \`tnatsd\` starts a server, and takes [the flags of nats-server](OPTIONS.md#command-line). \`tnatsd <command> --help\` prints
the sections below.
`;

/** Markdown would take `<url>` for a tag. */
const withCode = (text: string): string =>
  text.replace(/<\w+>(\/\w+)?|(?<=^| )--?[a-z][\w-]*/g, '`$&`');

function paragraph({ doc, flags = [] }: CommandSection): string {
  const rows = flags.map((one) => `- \`${flagHead(one)}\`: ${withCode(one.doc)}\n`);
  return `${withCode(doc)}\n${rows.length === 0 ? '' : `\n${rows.join('')}`}`;
}

function section(row: CommandRow): string {
  const usage = synopsisText(row, 'tnatsd').replace(/^(Usage:)? +/gm, '');
  const verbs = row.verbs?.map(({ name }) => name) ?? [];
  const paragraphs = sectionsOf(row).map((one) =>
    paragraph(one).replace(/^\w+/, (word) => (verbs.includes(word) ? `**${word}**` : word)),
  );
  return [`## ${row.name}\n`, `\`\`\`text\n${usage}\`\`\`\n`, ...paragraphs].join('\n');
}

export function commandsMarkdown(): string {
  const contents = commandRows.map(({ name }) => `[${name}](#${name})`).join(' · ');
  return [head, `${contents}\n`, ...commandRows.map(section)].join('\n');
}
