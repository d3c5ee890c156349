// Puts what esbuild divides into ES modules (`splitting`) into one CommonJS file. Each chunk becomes a function that runs when it is
// first needed: V8 does not look into those that are not, and inside a chunk nothing stands between the modules. So what the sources
// load with `import()` costs a start nothing.
import { join } from 'node:path';
import * as esbuild from 'esbuild';

/** `a, b as c` as members of a pattern or of an object; `join` writes those that have two names. */
function members(names, join) {
  return names
    .split(',')
    .map((name) => name.trim().split(/\s+as\s+/))
    .filter(([name]) => name !== '')
    .map(([name, other]) => (other === undefined ? name : join(name, other)))
    .join(', ');
}

const imports = /^import (?:\{([^}]*)\} from |\* as ([\w$]+) from |([\w$]+) from )?"([^"]+)";$/gm;
const exported = /^export \{([^}]*)\};$/m;

/** A chunk as esbuild writes it, as a method of `__chunks`. `names` are those of all chunks. */
function asMethod(name, text, names) {
  let result = '';
  const body = text
    .replace(imports, (_, some, all, whole, from) => {
      const module = `${names.has(from) ? '__load' : 'require'}("${from}")`;
      if (some !== undefined)
        return `const {${members(some, (a, b) => `${a}: ${b}`)}} = ${module};`;
      return all === undefined && whole === undefined
        ? `${module};`
        : `const ${all ?? whole} = ${module};`;
    })
    .replace(exported, (_, some) => {
      result = `return {${members(some, (a, b) => `${b}: ${a}`)}};`;
      return '';
    })
    .replace(/\b__loadNow\(\s*import\(("[^"]+")\)\s*\)/g, '__load($1)')
    .replace(/\bimport\("([^"]+)"\)/g, (_, from) =>
      names.has(from) ? `__later("${from}")` : `Promise.resolve().then(() => require("${from}"))`,
    );
  const left = /^(?:import|export)\b.*/m.exec(body);
  if (left !== null) throw new Error(`${name}: cannot link ${left[0]}`);
  return `"${name}"() {\n${body}\n${result}\n}`;
}

const runtime = (more) => `"use strict";
const __loaded = new Map();
const __load = (name) => {
  if (!__loaded.has(name)) {
    if (!(name in __chunks)) Object.assign(__chunks, ${more}(__files[name] ?? __lastFile, __load, __later));
    __loaded.set(name, __chunks[name]());
  }
  return __loaded.get(name);
};
const __later = (name) => Promise.resolve().then(() => __load(name));
`;

/**
 * The file of each chunk that a start does not need. `files` maps their names to patterns of modules that are loaded with `import()`.
 * What two of them need stays in the first file; the last one has all that is left.
 */
function filesOfChunks({ outputs }, entry, files) {
  const neededBy = (matches) => {
    const paths = Object.keys(outputs);
    const needed = new Set(paths.filter((path) => matches(outputs[path].entryPoint ?? '')));
    // What is added meanwhile has its turn, too.
    for (const path of needed) {
      for (const { path: next, kind } of outputs[path].imports) {
        if (next in outputs && kind === 'import-statement') needed.add(next);
      }
    }
    return needed;
  };
  const groups = Object.entries(files);
  const needs = groups.slice(0, -1).map(([file, pattern]) => ({
    file,
    needed: neededBy((module) => pattern.test(module)),
  }));
  const first = neededBy((module) => module === entry);
  const fileOf = {};
  for (const path of Object.keys(outputs)) {
    const users = needs.filter(({ needed }) => needed.has(path));
    if (first.has(path) || users.length > 1) continue;
    fileOf[nameOf(path)] = users[0]?.file ?? groups.at(-1)?.[0];
  }
  return fileOf;
}

const nameOf = (path) => path.replace(/^.*[\\/]/, './');

/**
 * esbuild puts its helpers for CommonJS libraries into a chunk without sources, and has every entry point import it. It has no
 * effects, so those that use none of it do without, and it can move to the file of the libraries.
 */
function dropUnusedHelpers({ outputs }, outputFiles) {
  const helpers = Object.keys(outputs).find(
    (path) =>
      outputs[path].entryPoint === undefined && Object.keys(outputs[path].inputs).length === 0,
  );
  if (helpers === undefined) return;
  const bareImport = `import "${nameOf(helpers)}";\n`;
  for (const [path, output] of Object.entries(outputs)) {
    const file = outputFiles.find((one) => nameOf(one.path) === nameOf(path));
    if (!file.text.includes(bareImport)) continue;
    file.contents = Buffer.from(file.text.replace(bareImport, ''));
    output.imports = output.imports.filter((one) => one.path !== helpers);
  }
}

/**
 * `options` are esbuild's, with one entry point. Resolves with the text of the file, and with those of `files` by their names:
 * the first tells `module.expect` of them, has `module.more` run one, and shows in `module.parts` what has run.
 * With `isLibrary`, all are ordinary modules, and the first loads the others with a `require` that bundlers can follow.
 */
export async function bundleInChunks(options, files, isLibrary = false) {
  const { metafile, outputFiles } = await esbuild.build({
    ...options,
    format: 'esm',
    splitting: true,
    outdir: join(options.absWorkingDir, 'dist'),
    outbase: '',
    entryNames: 'entry',
    chunkNames: '[name]-[hash]',
    metafile: true,
    write: false,
  });
  dropUnusedHelpers(metafile, outputFiles);
  const all = new Set(outputFiles.map(({ path }) => nameOf(path)));
  const fileOf = filesOfChunks(metafile, options.entryPoints[0], files ?? {});
  const linked = (file) =>
    outputFiles
      .filter(({ path }) => fileOf[nameOf(path)] === file)
      .map(({ path, text }) => asMethod(nameOf(path), text, all))
      .join(',\n');
  const entry = outputFiles.find(({ path }) => nameOf(path) === './entry.js');
  const [, exports = ''] = /^export \{([^}]*)\};$/m.exec(entry.text) ?? [];
  const names = members(exports, (_, name) => name);
  const fileNames = Object.keys(files ?? {});
  // Most chunks are in the last file, and need not be listed.
  const named = Object.entries(fileOf).filter(([, file]) => file !== fileNames.at(-1));
  const requires = fileNames.map((file) => `"${file}": () => require("./${file}")`);
  const setup = isLibrary
    ? `const __more = (file, ...args) => ({${requires.join(', ')}})[file]()(...args);`
    : `module.parts = __loaded; module.expect(${JSON.stringify(fileNames)});`;
  // What stands behind `0 &&` is for Node, which looks for names that an ES module can import.
  const text = `${runtime(isLibrary ? '__more' : 'module.more')}const __chunks = {${linked(undefined)}};
const __files = ${JSON.stringify(Object.fromEntries(named))};
const __lastFile = ${JSON.stringify(fileNames.at(-1))};
${files === undefined ? '' : setup}
module.exports = __load("./entry.js");
0 && (module.exports = {${names}});
`;
  const more = fileNames.map((file) => [file, `return {${linked(file)}};`]);
  return { text, more: new Map(more) };
}
