import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { projectRoot } from '../src/base/test-support/project-root.ts';
import { flagRows } from '../src/options/flags.ts';
import { commandsOf, documents, read } from './documents/blocks.ts';
import { differenceTests } from './documents/difference-tests.ts';
import { titlesOf } from './documents/test-titles.ts';

/* The documents name files, tests, commands and flags; what they name must exist. Their examples are tried in test/documents/. */

/** What is not of the sources: made by a build or a run, or somebody else's. */
const skipped = new Set(['node_modules', '.git', 'build', '.cache', 'dist', 'results']);

function* walk(folder: string): Generator<string> {
  for (const entry of readdirSync(join(projectRoot, folder), { withFileTypes: true })) {
    if (skipped.has(entry.name)) continue;
    const path = join(folder, entry.name);
    yield path;
    if (entry.isDirectory()) yield* walk(path);
  }
}
const paths = [...walk('.')];

/** The documents may leave out the folders in front. */
function exists(path: string): boolean {
  const wanted = path.replace(/\/$/, '');
  return paths.some((name) => name === wanted || name.endsWith(`/${wanted}`));
}

/** Each table as its lines. */
function tablesOf(document: string): string[][] {
  const prose = read(document).replace(/^```[\s\S]*?^```$/gm, '');
  return [...prose.matchAll(/(?:^\|.*\n)+/gm)].map(([text]) => text.trim().split('\n'));
}

const cellsIn = (line: string): number => line.replaceAll('\\|', '').split('|').length - 2;

test('tables are whole: a head, a line below it, and rows with as many cells', () => {
  for (const document of documents) {
    for (const [head = '', line = '', ...rows] of tablesOf(document)) {
      assert.match(line, /^\|( :?-+:? \|)+$/, `${document}: below ${head}`);
      for (const row of [line, ...rows]) {
        assert.equal(cellsIn(row), cellsIn(head), `${document}: ${row}`);
      }
    }
  }
});

test('each difference from nats-server has its test', () => {
  const rows = tablesOf('docs/DIFFERENCES.md').flatMap((table) => table.slice(2));
  assert.ok(rows.length > 100, `${rows.length} rows`);
  const begins = (row: string, start: string): boolean => row.startsWith(`| ${start}`);
  for (const row of rows) {
    const entries = differenceTests.filter(([start]) => begins(row, start));
    assert.equal(entries.length, 1, `difference-tests.ts needs one entry for: ${row}`);
  }
  for (const [start, file, title] of differenceTests) {
    const matching = rows.filter((row) => begins(row, start));
    assert.equal(matching.length, 1, `exactly one row must begin with: ${start}`);
    assert.match(file, /\.test\.ts$/);
    assert.ok(titlesOf(file).includes(title), `${file} has no test "${title}"`);
  }
});

test('the architecture has a row for each folder of src/', () => {
  const rows = read('ARCHITECTURE.md').matchAll(/^\| \d+ \| `([\w-]+)` \|/gm);
  const folders = readdirSync(join(projectRoot, 'src'), { withFileTypes: true });
  assert.deepEqual(
    [...rows].map(([, name]) => name).sort(),
    folders
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => name)
      .sort(),
  );
});

/** What the program and the library import from node_modules, in their workers too. */
async function librariesInside(): Promise<Set<string>> {
  const workers = paths.filter((path) => /^src\/.*-worker\.ts$/.test(path));
  const { metafile } = await build({
    absWorkingDir: projectRoot,
    entryPoints: [
      'src/cli/main.ts',
      'src/index.ts',
      'src/testing.ts',
      'src/dashboard/main.tsx',
      ...workers,
    ],
    bundle: true,
    write: false,
    metafile: true,
    outdir: 'build',
    platform: 'node',
    external: ['#dashboard-page'],
  });
  const names = Object.keys(metafile.inputs).map(
    (path) => /node_modules\/((?:@[^/]+\/)?[^/]+)\/(?!.*node_modules)/.exec(path)?.[1],
  );
  return new Set(names.filter((name) => name !== undefined));
}

const flat = (text: string): string => text.replace(/\s+/g, ' ').trim();

test('NOTICE has the license of each library that is built into dist/', async () => {
  const libraries = await librariesInside();
  assert.ok(libraries.size > 0);
  for (const name of libraries) {
    const file = `node_modules/${name}/LICENSE`;
    const license = flat(read(existsSync(join(projectRoot, file)) ? file : `${file}.md`));
    // That text is in LICENSE already.
    const isApache = license.startsWith('Apache License Version 2.0');
    assert.ok(flat(read('NOTICE')).includes(isApache ? `- ${name},` : license), name);
    assert.ok(read('scripts/README.md').includes(`| \`${name}\` |`), name);
  }
});

/** The anchor that GitHub gives to a heading. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-');

test('links lead to files and headings that exist', () => {
  for (const document of documents) {
    for (const [, target = '', anchor] of read(document).matchAll(
      /\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g,
    )) {
      const path = target === '' ? document : join(dirname(document), target);
      assert.ok(existsSync(join(projectRoot, path)), `${document}: ${target}`);
      if (anchor === undefined) continue;
      const headings = [...read(path).matchAll(/^#+ (.*)$/gm)].map(([, text = '']) => text);
      assert.ok(headings.map(anchorOf).includes(anchor), `${document}: ${target}#${anchor}`);
    }
  }
});

test('the index of the manual has every page, and long pages begin with their contents', () => {
  const index = read('docs/README.md');
  for (const name of readdirSync(join(projectRoot, 'docs'))) {
    if (!name.endsWith('.md') || name === 'README.md') continue;
    assert.ok(index.includes(`](${name})`), `docs/README.md lacks ${name}`);
    const page = read(`docs/${name}`);
    // That page is generated.
    if (page.length < 10_000 || name === 'OPTIONS.md') continue;
    const [head = ''] = page.split(/^## /m);
    for (const [, heading = ''] of page.matchAll(/^## (.*)$/gm))
      assert.ok(
        head.includes(`](#${anchorOf(heading)})`),
        `${name}: the contents lack "${heading}"`,
      );
  }
});

test('the figures of the README are those of the page about performance', () => {
  const [, text = ''] = /^## Speed$([\s\S]*?)^## /m.exec(read('README.md')) ?? [];
  const figure = /\d+(\.\d+| MiB)?/g;
  const figures = text.match(figure) ?? [];
  assert.ok(figures.length > 5, text);
  const page = new Set(read('docs/PERFORMANCE.md').match(figure));
  assert.deepEqual(
    figures.filter((one) => !page.has(one)),
    [],
  );
});

/** Names that stand for others, and files that a build or a run makes. */
const notInTheTree =
  /^(x\.test\.ts|(session\.test|worker|publisher)\.mjs|(dist|build|\.cache|bench\/results)\/.*)$/;

test('files and folders that the documents name exist', () => {
  for (const document of documents) {
    for (const [, name = ''] of read(document).matchAll(/`([^`\n]+)`/g)) {
      if (!/^[\w.-][\w./-]*(\/|\.(ts|mjs|mts|cjs|go|json|md))$/.test(name)) continue;
      assert.ok(notInTheTree.test(name) || exists(name), `${document}: ${name}`);
    }
  }
});

test('commands that the documents name exist, with their flags', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
  const sources = paths
    .filter((path) =>
      /^(scripts|bench|test\/sim|test\/conformance|src\/cli)\/.*\.m?[tj]s$/.test(path),
    )
    .map(read)
    .join('\n');
  const flags = new Set(flagRows.flatMap(({ names }) => names));
  for (const document of documents) {
    const text = read(document);
    for (const [, name = ''] of text.matchAll(/\bnpm run ([a-z:]+)/g)) {
      assert.ok(name in scripts, `${document}: npm run ${name}`);
    }
    const spans = [...text.matchAll(/`([^`\n]+)`/g)].map(([, span = '']) => span);
    for (const command of [...spans, ...commandsOf(document).map((line) => line.text)]) {
      // Programs with flags of their own.
      if (
        /^(npm install|npm pack|node --test|curl|go|git|nats|nsc|sudo|skopeo|docker|helm|kubectl|codesign|openssl|for|micromamba|(\w+=\S+ )*seaweedfs\/bin\/weed)( |$)/.test(
          command,
        )
      )
        continue;
      for (const [, name = ''] of command.matchAll(/(?:^| )--?([a-z][\w-]*)/g)) {
        const known =
          flags.has(name) || new RegExp(`--${name}\\b|^ *'?${name}'?: `, 'm').test(sources);
        assert.ok(known, `${document}: ${command}: no flag ${name}`);
      }
    }
  }
});

test('the sources know the environment variables that the documents name', () => {
  const sources = paths
    .filter((path) => /\.(m?[tj]s)$/.test(path) || path.startsWith('.ci/'))
    .map(read)
    .join('\n');
  for (const document of documents) {
    for (const { text } of commandsOf(document)) {
      for (const [, name = ''] of text.matchAll(/\b([A-Z][A-Z_]+)=/g)) {
        assert.ok(new RegExp(`\\b${name}\\b`).test(sources), `${document}: ${name}`);
      }
    }
  }
});
