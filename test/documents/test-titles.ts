import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';

/** The names of the tests in a file, as its source writes them. */
export function titlesOf(file: string): string[] {
  const source = readFileSync(join(projectRoot, file), 'utf8');
  const calls = source.matchAll(/\b(?:test|it)(?:\.\w+)?\(\s*(['"`])((?:\\.|(?!\1).)*)\1/gs);
  return [...calls].map(([, , title = '']) => title);
}
