/**
 * Steps that tnatsd does not do as recorded yet, by scenario, as ranges of their numbers. They are played
 * all the same, and must still differ: `node scripts/pending-jetstream.mjs` renews the list. Unsteady steps
 * passed in one run and failed in another: nothing is asked of them.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';

const file = join(projectRoot, 'test/conformance/jetstream/pending.json');

export interface PendingSteps {
  failing: string;
  unsteady?: string;
}

export type Pending = Record<string, PendingSteps>;

export function readPending(): Pending {
  return JSON.parse(readFileSync(file, 'utf8')) as Pending;
}

export function writePending(pending: Pending): void {
  writeFileSync(file, `${JSON.stringify(pending, undefined, 2)}\n`);
}

/** `0-3,7` and back. */
export function parseRanges(text = ''): Set<number> {
  const numbers = new Set<number>();
  for (const range of text.split(',').filter((part) => part !== '')) {
    const [from = 0, to = from] = range.split('-').map(Number);
    for (let n = from; n <= to; n++) numbers.add(n);
  }
  return numbers;
}

export function formatRanges(numbers: Iterable<number>): string {
  const ranges: [number, number][] = [];
  for (const n of [...numbers].sort((a, b) => a - b)) {
    const last = ranges[ranges.length - 1];
    if (last && n === last[1] + 1) last[1] = n;
    else ranges.push([n, n]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(',');
}
