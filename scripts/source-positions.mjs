// Translates the positions in a failed test's output from its bundle to the source. Node's --enable-source-maps would read the
// maps at every start, which takes longer than most tests do.
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

const maps = new Map();

function mapOf(url) {
  if (!maps.has(url)) {
    const file = new URL(`${url}.map`);
    maps.set(
      url,
      existsSync(file) ? new SourceMap(JSON.parse(readFileSync(file, 'utf8'))) : undefined,
    );
  }
  return maps.get(url);
}

export function withSourcePositions(text) {
  return text.replace(/(file:\/\/\/\S+?\.mjs):(\d+):(\d+)/g, (position, url, line, column) => {
    const entry = mapOf(url)?.findEntry(line - 1, column - 1);
    if (entry?.originalSource === undefined) return position;
    const source = new URL(entry.originalSource, url);
    // Modules that the bundler generates have no file.
    if (source.protocol !== 'file:') return position;
    const path = fileURLToPath(source);
    return `${path}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}
