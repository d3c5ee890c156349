// Builds what ships: dist/tnatsd*.cjs (the program), dist/index and dist/testing (the library) and
// the worker sources they carry as strings.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import * as esbuild from 'esbuild';
import page from './dashboard-page.mjs';
import { bundleInChunks } from './link-chunks.mjs';
import { root } from './setup.mjs';

const forNode = { absWorkingDir: root, bundle: true, platform: 'node', target: 'node26' };

async function workerText(path) {
  const options = { ...forNode, entryPoints: [path], write: false, format: 'cjs', minify: true };
  const { outputFiles } = await esbuild.build(options);
  return outputFiles[0].text;
}

/** `import.meta.resolve('./x-worker.ts')` becomes the text of that program, so that a thread needs no file. */
async function withWorkers(text, folder) {
  for (const [call, file] of text.matchAll(/import\.meta\.resolve\('([^']+)'\)(?!`)/g)) {
    const program = JSON.stringify(await workerText(join(folder, file)));
    text = text.replace(call, () => program);
  }
  return text;
}

/** A module that is imported as `* as lateSomething` is loaded when one of its exports is first used; see link-chunks.mjs. */
function withLateImports(text) {
  for (const [line, name, from] of text.matchAll(/^import \* as (late[A-Z]\w*) from ('.*');$/gm)) {
    const load = `(__loadNow(import(${from})))`;
    text = text.replace(line, '').replace(new RegExp(`\\b${name}\\b`, 'g'), load);
  }
  return text;
}

/** Node runs the sources as they are. This is all that differs in a bundle. */
const bundledSources = {
  name: 'bundled-sources',
  setup(build) {
    build.onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      contents: await withWorkers(withLateImports(readFileSync(path, 'utf8')), dirname(path)),
      loader: 'ts',
    }));
    build.onLoad({ filter: /dashboard-page\.mjs$/ }, () => ({
      contents: JSON.stringify(page),
      loader: 'json',
    }));
  },
};

const common = {
  ...forNode,
  plugins: [bundledSources],
  legalComments: 'none',
  logLevel: 'warning',
};

/** In testing.ts: the library is beside it, not inside it, so that both share one copy. */
const libraryBeside = {
  name: 'library-beside',
  setup(build) {
    build.onResolve({ filter: /^\.\/index\.ts$/ }, () => ({ path: './index.cjs', external: true }));
  },
};

/** Writes beside and renames: who starts the program meanwhile finds the old file or the new one. */
function writeWhole(path, contents) {
  mkdirSync(dirname(path), { recursive: true });
  // Servers that start at the same time may all be building.
  const temporary = `${path}.${process.pid}.new`;
  writeFileSync(temporary, contents);
  renameSync(temporary, path);
}

/** A start reads all of a file that it needs something of: what many starts do without lies in others than the first. */
const lateFiles = {
  'tnatsd-config.cjs':
    /process-config|json-schema|tls-context|tls-upgrade|loaded-certificates|start-monitoring|websocket-listener|leaf-nodes|operator-mode|jwt-users/,
  'tnatsd-jetstream.cjs': /server-jetstream/,
  'tnatsd-more.cjs': /./,
};

/** The same for the library, whose import would otherwise parse all of it. */
const lateLibraryFiles = {
  'index-jetstream.cjs': /server-jetstream|start-test-servers/,
  'index-more.cjs': /./,
};

/** Shared chunks are named thousands of times. The result cuts each name to as much of its hash as tells them apart. */
function chunkNameCutter(texts) {
  const name = /"\.\/chunk-(\w{8})\.js"/g;
  const hashes = [...new Set([...texts.join().matchAll(name)].map(([, hash]) => hash))];
  let length = 4;
  while (new Set(hashes.map((hash) => hash.slice(0, length))).size < hashes.length) length++;
  return (text) => text.replace(name, (_, hash) => `"${hash.slice(0, length)}"`);
}

async function buildProgram() {
  const options = { ...common, entryPoints: ['src/cli/main.ts'], minifySyntax: true };
  const { text, more } = await bundleInChunks(options, lateFiles);
  const cut = chunkNameCutter([text, ...more.values()]);
  for (const [file, chunks] of more) {
    await writeProgram(file, `(function (require, __load, __later) {${cut(chunks)}})`);
  }
  await writeProgram('tnatsd.cjs', `(function (require, module) {${cut(text)}})`);
}

/** A function for bin/launch.cjs, which knows it by its hash. */
async function writeProgram(name, text) {
  const { code } = await esbuild.transform(text, { minifyWhitespace: true, legalComments: 'none' });
  const hash = createHash('sha256').update(code).digest('hex');
  writeWhole(join(root, 'dist', name), `// ${hash}\n${code}`);
}

/**
 * An entry of the library: CommonJS, which every test runner can load, and an ES module that names
 * its exports again. One copy of the code whoever imports it, so `instanceof` always works.
 */
async function buildEntry(name, { plugins = [], files }) {
  const file = join(root, 'dist', `${name}.cjs`);
  const entryPoints = [`src/${name}.ts`];
  // Users' bundlers and older versions of Node must be able to parse it.
  const supported = { using: false };
  const options = { ...common, entryPoints, supported, plugins: [...common.plugins, ...plugins] };
  const { text, more } = await bundleInChunks(options, files, true);
  for (const [other, chunks] of more) {
    // With the parentheses, V8 parses it once instead of twice.
    const module = `"use strict";\nmodule.exports = (function (__load, __later) {${chunks}});\n`;
    writeWhole(join(root, 'dist', other), module);
  }
  writeWhole(file, text.replace('\n', '\nrequire("../bin/node-version.cjs")(false);\n'));
  const load = createRequire(file);
  delete load.cache[file];
  const names = Object.keys(load(file))
    .filter((one) => !one.startsWith('__'))
    .join(', ');
  writeFileSync(join(root, 'dist', `${name}.mjs`), `export { ${names} } from './${name}.cjs';\n`);
}

/** Bundles the program and the library into dist/. */
export async function buildDist() {
  rmSync(join(root, 'dist', 'cache'), { recursive: true, force: true });
  await Promise.all([buildProgram(), buildEntry('index', { files: lateLibraryFiles })]);
  await buildEntry('testing', { plugins: [libraryBeside] });
  // What another version has built must not get into a package.
  const made = [
    'tnatsd.cjs',
    ...Object.keys({ ...lateFiles, ...lateLibraryFiles }),
    'index.cjs',
    'testing.cjs',
  ];
  for (const name of readdirSync(join(root, 'dist'))) {
    if (name.endsWith('.cjs') && !made.includes(name)) rmSync(join(root, 'dist', name));
  }
}
