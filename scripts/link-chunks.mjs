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
    .replace(/\bimport\("([^"]+)"\)/g, (_, from) =>
      names.has(from) ? `__later("${from}")` : `Promise.resolve().then(() => require("${from}"))`,
    );
  const left = /^(?:import|export)\b.*/m.exec(body);
  if (left !== null) throw new Error(`${name}: cannot link ${left[0]}`);
  return `"${name}"() {\n${body}\n${result}\n}`;
}

const runtime = `"use strict";
const __loaded = new Map();
const __load = (name) => {
  if (!__loaded.has(name)) {
    if (!(name in __chunks)) Object.assign(__chunks, module.more(__load, __later));
    __loaded.set(name, __chunks[name]());
  }
  return __loaded.get(name);
};
const __later = (name) => Promise.resolve().then(() => __load(name));
`;

/** The chunks that can be reached only by way of a module whose path matches `apart`, and which is loaded with `import()`. */
function apartFor({ outputs }, entry, apart) {
  const paths = Object.keys(outputs);
  const near = new Set(paths.filter((path) => outputs[path].entryPoint === entry));
  // What is added meanwhile has its turn, too.
  for (const path of near) {
    for (const { path: next } of outputs[path].imports) {
      if (next in outputs && !apart.test(outputs[next].entryPoint ?? '')) near.add(next);
    }
  }
  return paths.filter((path) => !near.has(path));
}

/**
 * `options` are esbuild's, with one entry point. Resolves with the text of the file, and with that of a second one for what only the
 * modules that match `apart` need: `module.more` of the first must run it, and finds in `module.parts` what has run.
 */
export async function bundleInChunks(options, apart) {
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
  const nameOf = (path) => path.replace(/^.*[\\/]/, './');
  const all = new Set(outputFiles.map(({ path }) => nameOf(path)));
  const later = new Set(apart && apartFor(metafile, options.entryPoints[0], apart).map(nameOf));
  const linked = (isLater) =>
    outputFiles
      .filter(({ path }) => later.has(nameOf(path)) === isLater)
      .map(({ path, text }) => asMethod(nameOf(path), text, all))
      .join(',\n');
  const entry = outputFiles.find(({ path }) => nameOf(path) === './entry.js');
  const [, exports = ''] = /^export \{([^}]*)\};$/m.exec(entry.text) ?? [];
  const names = members(exports, (_, name) => name);
  // What stands behind `0 &&` is for Node, which looks for names that an ES module can import.
  const text = `${runtime}const __chunks = {${linked(false)}};
${apart === undefined ? '' : 'module.parts = __loaded;'}
module.exports = __load("./entry.js");
0 && (module.exports = {${names}});
`;
  return { text, more: `return {${linked(true)}};` };
}
