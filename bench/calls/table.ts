/** The calls and the allocated bytes of one operation, by folder, by file and by function. */
import { basename, dirname } from 'node:path';
import type { Counted } from '../../src/base/test-support/count-calls.ts';

export interface Counts {
  readonly calls: readonly Counted[];
  readonly bytes: readonly Counted[];
}

const fileOf = ({ url }: Counted): string =>
  url.startsWith('node:') ? `node/${url.slice(5)}` : url.replace(/.*\/(src|node_modules)\//, '');

const groupings: Record<string, (one: Counted) => string> = {
  folder: (one) => (one.url.startsWith('node:') ? 'node' : dirname(fileOf(one))),
  file: fileOf,
  function: (one) => `${basename(fileOf(one))} ${one.name || '(anonymous)'}`,
};

export const sumOf = (some: readonly Counted[] = []): number =>
  some.reduce((sum, { count }) => sum + count, 0);

const line = (name: string, calls: string, bytes: string): string =>
  `| ${name.padEnd(64)} | ${calls.padStart(8)} | ${bytes.padStart(8)} |`;

function renderGroups(what: string, counts: Counts, linesMax: number): string[] {
  const [calls, bytes] = [counts.calls, counts.bytes].map((all) =>
    Map.groupBy(all, groupings[what]!),
  );
  const rows = [...new Set([...calls!.keys(), ...bytes!.keys()])]
    .map((name) => ({ name, calls: sumOf(calls!.get(name)), bytes: sumOf(bytes!.get(name)) }))
    // A call takes about as long as 100 bytes do.
    .sort((a, b) => b.calls + b.bytes / 100 - a.calls - a.bytes / 100)
    .slice(0, linesMax);
  return [
    line(what, 'calls', 'bytes'),
    line('-'.repeat(64), '-------:', '-------:'),
    ...rows.map((row) => line(row.name, row.calls.toFixed(1), row.bytes.toFixed(0))),
    '',
  ];
}

/** `counts` are those of one operation on all servers together. Each table has at most `linesMax` lines. */
export function renderCounts(title: string, counts: Counts, linesMax: number): string {
  const [calls, bytes] = [counts.calls, counts.bytes].map((all) => sumOf(all).toFixed(0));
  const tables = Object.keys(groupings).flatMap((what) => renderGroups(what, counts, linesMax));
  return [`${title}: ${calls} calls, ${bytes} bytes`, '', ...tables].join('\n');
}
