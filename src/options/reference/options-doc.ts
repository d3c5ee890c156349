import { flagGroups } from '../flags.ts';
import {
  asChildren,
  type OptionRow,
  type ReloadRule,
  type ValueShape,
} from '../rows/option-row.ts';
import { optionGroups, type PlacedRow, placedRows } from '../table.ts';
import { fateWords, unsupportedAt } from '../validate/unsupported-options.ts';

type Rows = readonly OptionRow<never>[];

/** docs/OPTIONS.md as Markdown: every key of the configuration and every flag, from the tables. */
export function optionsMarkdown(): string {
  const parts = [
    '# Options',
    '',
    '`node scripts/docs-options.mjs` writes this page from the table of options; do not edit it.',
    '',
    'Upper and lower case of keys make no difference. Sizes may have a unit (`64KB`, `1.5GB`): `K` is 1000, `KB` and `KiB` are 1024.',
    'Durations are strings such as `"1h30m"`, with the units `ns`, `us`, `ms`, `s`, `m` and `h`. `30m` without quotes is 30 minutes too. nats-server reads it as 30 million seconds, so keep the quotes in a file that both servers use.',
    'Declarations and the options that only tnatsd has take [more forms](DECLARED.md#values), such as `7d`.',
    'The defaults of declared streams and consumers are [on the page about declarations](DECLARED.md).',
    'The column *Reload* says what `--signal reload` does with a change: *hot* applies it, *partly* applies some changes, *restart* refuses it.',
    'An option marked **No effect** gets a warning at the start and from `tnatsd -t`. With one marked **Refused** the server does not start.',
    '',
  ];
  const blocks = new Blocks();
  for (const { title, rows } of optionGroups) {
    parts.push(`## ${title}`, '', ...blocks.topTable(asChildren(rows)));
    for (const one of placedRows(asChildren(rows))) parts.push(...blocks.section(one));
  }
  parts.push('## Command line', '', ...flagTables());
  return `${parts.join('\n').trimEnd()}\n`;
}

export const reloadWords: Record<ReloadRule, string> = {
  hot: 'hot',
  refused: 'restart',
  partly: 'partly',
  inert: 'at start',
};

/** One key as the page shows it. */
interface Line {
  readonly keys: string;
  readonly value: string;
  readonly byDefault: string;
  readonly reload: string;
  readonly doc: string;
}

const titles: Record<keyof Line, string> = {
  keys: 'Key',
  value: 'Value',
  byDefault: 'Default',
  reload: 'Reload',
  doc: 'What it does',
};

/** With fewer, a reader is better off with the repetition. */
const sharedLinesMin = 4;

/**
 * A block that may stand in several places is explained at the first, and the others link to it. In the same way, a block
 * only names the keys that an earlier block describes with the same words.
 */
class Blocks {
  /** The table of each block so far, by its path. */
  private readonly printed = new Map<string, readonly Line[]>();
  /** The paths of each block, without those inside of an option that is not supported. */
  private readonly places = new Map<Rows, string[]>();

  constructor() {
    for (const { path, row } of placedRows()) {
      if (row.children === undefined || isInUnsupported(path)) continue;
      this.places.set(row.children, [...this.placesOf(row), path]);
    }
  }

  private placesOf({ children }: OptionRow<never>): string[] {
    return (children && this.places.get(children)) ?? [];
  }

  section({ path, row }: PlacedRow): string[] {
    const places = this.placesOf(row);
    if (places[0] !== path) return [];
    const prefixes = places.map((place) => `${place}.`);
    const lines = (row.children ?? []).map((one) => this.lineOf(one, prefixes));
    const { other, shared } = this.mostShared(lines);
    const own = lines.filter((line) => !shared.includes(line));
    this.printed.set(path, own);
    return [`### ${heading(path)}`, '', ...sharedText(other, shared), ...table(own)];
  }

  topTable(rows: Rows): string[] {
    return table(
      rows.map((one) => ({ ...this.lineOf(one, ['']), reload: reloadWords[one.reload] })),
    );
  }

  /** `prefixes` are the places of the block, each with a dot; the top level is the empty one. */
  private lineOf(one: OptionRow<never>, prefixes: readonly string[]): Line {
    const paths = prefixes.map((prefix) => prefix + one.keys[0]);
    return {
      keys: one.keys.map((key) => `\`${key}\``).join(' '),
      value: this.valueText(one),
      byDefault: one.byDefault,
      reload: '',
      doc: one.doc + flagsText(one.flags) + unsupportedText(paths),
    };
  }

  private mostShared(lines: readonly Line[]): { other: string; shared: readonly Line[] } {
    let best = { other: '', shared: [] as readonly Line[] };
    for (const [other, theirs] of this.printed) {
      const shared = lines.filter((line) => theirs.some((one) => isSameLine(one, line)));
      if (shared.length >= sharedLinesMin && shared.length > best.shared.length)
        best = { other, shared };
    }
    return best;
  }

  private valueText(one: OptionRow<never>): string {
    const [first] = this.placesOf(one);
    const text = shapeText(one.shape);
    return first === undefined ? text : `[${text}](${anchorOf(first)})`;
  }
}

const heading = (path: string): string => `Block \`${path}\``;

const anchorOf = (path: string): string => `#block-${path.replaceAll('.', '')}`;

const columns = Object.keys(titles) as (keyof Line)[];

const isSameLine = (a: Line, b: Line): boolean => columns.every((name) => a[name] === b[name]);

function sharedText(other: string, shared: readonly Line[]): string[] {
  if (shared.length === 0) return [];
  const keys = shared.map((line) => line.keys).join(', ');
  return [`This block shares these keys with [\`${other}\`](${anchorOf(other)}): ${keys}.`, ''];
}

/** Leaves out a column that is empty in all lines. */
function table(lines: readonly Line[]): string[] {
  if (lines.length === 0) return [];
  const used = columns.filter((name) => lines.some((line) => line[name] !== ''));
  const rowOf = (line: Line): string => row(used.map((name) => line[name]));
  return [rowOf(titles), row(used.map(() => '---')), ...lines.map(rowOf), ''];
}

function isInUnsupported(path: string): boolean {
  const keys = path.split('.');
  return keys.some((_, index) => unsupportedAt(keys.slice(0, index + 1).join('.')) !== undefined);
}

/** Where among its places a key does not work, and why. */
function unsupportedText(paths: readonly string[]): string {
  const entries = new Set(paths.map(unsupportedAt).filter((entry) => entry !== undefined));
  const sentences = [...entries].map((entry) => {
    const hit = paths.filter((path) => entry.paths.includes(path));
    const blocks = hit.map((path) => `\`${path.slice(0, path.lastIndexOf('.'))}\``);
    const where = hit.length === paths.length ? '' : ` in ${blocks.join(', ')}`;
    return ` **${fateWords[entry.fate]}**${where}: ${entry.why}.`;
  });
  return sentences.join('');
}

function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

function flagsText(flags: readonly string[] | undefined): string {
  if (flags === undefined || flags.length === 0) return '';
  return ` Flags: ${flags.map((flag) => `\`${dashed(flag)}\``).join(' ')}.`;
}

function dashed(flag: string): string {
  return flag.length <= 2 || flag === flag.toUpperCase() ? `-${flag}` : `--${flag}`;
}

export function shapeText(shape: ValueShape): string {
  // Shapes that differ only for error messages share one name here.
  if (shape === 'duration text' || shape === 'free duration') return 'duration';
  if (shape === 'free durations') return 'duration array';
  if (shape === 'storage size') return 'size';
  if (typeof shape === 'string') return shape;
  if ('values' in shape) return shape.values.map((value) => `\`${value}\``).join(' ');
  return shape.oneOf.map(shapeText).join(' or ');
}

function flagTables(): string[] {
  return flagGroups.flatMap(({ title, rows }) => [
    `### ${title}`,
    '',
    row(['Flag', 'What it does']),
    row(['---', '---']),
    ...rows.map(({ names, argument, doc }) => {
      const spellings = names.map((name) => `\`${dashed(name)}\``).join(' ');
      return row([`${spellings}${argument === '' ? '' : ` &lt;${argument}&gt;`}`, doc]);
    }),
    '',
  ]);
}
