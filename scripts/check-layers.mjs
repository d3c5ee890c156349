// Enforces the layers of ARCHITECTURE.md and the determinism rule: a folder of src/ imports only from folders with a lower
// number, and so does one of src/jetstream/; import cycles are small; the product imports nothing that is there for tests; and
// only platform/ and transport/ touch the real world. Imports of types count like all others.
//
//   node scripts/check-layers.mjs [folder in place of src/]
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix, relative, resolve } from 'node:path';
import { root } from './setup.mjs';

const layers = {
  base: 0,
  platform: 1,
  codec: 1,
  subject: 2,
  wire: 2,
  conf: 2,
  raft: 2,
  s3: 2,
  auth: 3,
  store: 3,
  options: 4,
  account: 5,
  transport: 6,
  connection: 7,
  deliver: 8,
  io: 8,
  client: 9,
  cluster: 9,
  events: 9,
  jetstream: 9,
  mqtt: 10,
  http: 10,
  monitor: 10,
  rights: 10,
  server: 11,
  cli: 12,
  dashboard: 12,
};
/** The longest name that fits counts. */
const jetStreamLayers = {
  errors: 0,
  config: 1,
  'consumer/state': 2,
  context: 2,
  stream: 3,
  consumer: 4,
  sourcing: 4,
  local: 5,
  backup: 6,
  declared: 6,
  api: 7,
  'replication/driver': 8,
  replication: 9,
  recovery: 10,
  meta: 11,
};
/** All that store/offload/ may import of the file store: its border, and the formats of blocks and records. */
const offloadBorder = /^store\/file\/(offload-store|whole-reads|block-copy|record|stub)\.ts$/;
const cycleFilesMax = 10;
const real = new Set(['platform', 'transport', 'cli', 'dashboard']);
const realModules =
  /^(node:)?(net|tls|dns|http|https|http2|fs|worker_threads|child_process|timers|perf_hooks|dgram|os)(\/|$)/;
const realGlobals =
  /\b(Date\.now|new Date\(\)|performance\.now|process\.hrtime|(setTimeout|setInterval|setImmediate)\(|Math\.random|crypto\.(randomBytes|getRandomValues|randomUUID|randomInt))/;
/** They hold 2^31-1 ms at most and fire at once beyond that, with delays that people configure. */
const nodeTimers = /(?<!\.)\b(setTimeout|setInterval)\(|AbortSignal\.timeout\(/;

/** Test runners replace them with fakes, and jsdom lacks some of them. */
const fakedGlobals =
  /(?<![.\w])(?:(?:set|clear)(?:Timeout|Interval|Immediate)(?=\((?!\)))|performance(?=\.\w)|Text(?:En|De)coder|queueMicrotask|Date\.now|new Date\(\)|process\.(?:nextTick|hrtime))/g;

const importPattern = /(?:from|import|import\.meta\.resolve)\s*\(?['"]([^'"]+)['"]/;

function* walk(dir) {
  for (const name of readdirSync(dir)) {
    const path = join(dir, name);
    if (statSync(path).isDirectory()) yield* walk(path);
    else if (/\.tsx?$/.test(name) && !name.endsWith('.d.ts')) yield path;
  }
}

const isForTests = (file) => /\.test\.ts$|(^|\/)test-support\/|^platform\/sim\//.test(file);
const topOf = (file) => file.split('/')[0];

/** Undefined: it lies in no layer. */
function jetStreamPartOf(file) {
  return Object.keys(jetStreamLayers)
    .filter((part) => file.startsWith(`jetstream/${part}/`))
    .sort((a, b) => b.length - a.length)[0];
}

/** Why `file` may not import `target`; undefined: it may. */
function importError(file, target) {
  if (isForTests(target)) return `${target} is for tests only`;
  // Files of src/ itself (the library's entries) may import anything.
  if (!file.includes('/')) return undefined;
  if (
    file.startsWith('store/offload/') &&
    target.startsWith('store/file/') &&
    !offloadBorder.test(target)
  )
    return 'offloading reaches the file store through store/file/offload-store.ts';
  const isInside = topOf(file) === 'jetstream' && topOf(target) === 'jetstream';
  const table = isInside ? jetStreamLayers : layers;
  const [from, to] = [file, target].map(isInside ? jetStreamPartOf : topOf);
  if (from === to || table[to] < table[from]) return undefined;
  return `${from} (${table[from]}) may not import ${to ?? target} (${table[to] ?? 'no layer'})`;
}

/** Why this line may not stand in `file`. */
function* determinismErrors(file, line, spec) {
  const folder = topOf(file);
  const isPure = file.includes('/') && !real.has(folder);
  const code = line.replace(/\/\/.*$|^\s*\*.*$/, '');
  if (isPure && realModules.test(spec ?? '') && !line.startsWith('import type'))
    yield `${spec} belongs to platform/ or transport/`;
  if (isPure && realGlobals.test(code))
    yield 'take the clock, timers and randomness from platform/';
  // The dashboard runs in a browser.
  if (folder !== 'platform' && folder !== 'dashboard' && nodeTimers.test(code))
    yield "Node's timers overflow; take those of platform/node/node-timers.ts";
}

/** The faked globals that a file of the library uses. It may use what it has imported under the same name. */
function fakedGlobalsIn(file, text) {
  if (/^(cli|dashboard)\/|real-time\.ts$/.test(file) || isForTests(file)) return [];
  const imported = text.match(/^import [^;]*;/gm)?.join(' ') ?? '';
  const code = text.replace(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '');
  const used = code.split('\n').flatMap((line) => line.match(fakedGlobals) ?? []);
  return [...new Set(used)].filter((name) => !imported.includes(name));
}

/** The sets of files that all import each other, directly or not (Tarjan's algorithm). */
function cyclesOf(imports) {
  const order = new Map();
  const open = [];
  const cycles = [];
  const visit = (file) => {
    const own = order.size;
    let lowest = own;
    order.set(file, own);
    const at = open.push(file) - 1;
    for (const target of imports.get(file) ?? []) {
      if (!order.has(target)) lowest = Math.min(lowest, visit(target));
      else if (open.includes(target)) lowest = Math.min(lowest, order.get(target));
    }
    if (lowest === own) cycles.push(open.splice(at));
    return lowest;
  };
  for (const file of imports.keys()) if (!order.has(file)) visit(file);
  return cycles;
}

const src = resolve(process.argv[2] ?? join(root, 'src'));
const errors = [];
const imports = new Map();
for (const path of walk(src)) {
  const file = relative(src, path).replaceAll('\\', '/');
  if (file.endsWith('.test.ts')) continue;
  const isProduct = !isForTests(file);
  const hasLayer = topOf(file) === 'jetstream' ? jetStreamPartOf(file) : topOf(file) in layers;
  if (isProduct && file.includes('/') && !hasLayer) errors.push(`src/${file}: lies in no layer`);
  imports.set(file, []);
  const text = readFileSync(path, 'utf8');
  for (const name of fakedGlobalsIn(file, text))
    errors.push(`src/${file}: tests may fake the global ${name}; see platform/node/real-time.ts`);
  for (const [i, line] of text.split('\n').entries()) {
    const spec = importPattern.exec(line)?.[1];
    const found = [...determinismErrors(file, line, spec)];
    if (isProduct && spec?.startsWith('.') && !/\/(node_modules|bin)\//.test(spec)) {
      const target = posix.join(posix.dirname(file), spec);
      imports.get(file).push(target);
      found.push(importError(file, target));
    }
    for (const error of found) if (error) errors.push(`src/${file}:${i + 1}: ${error}`);
  }
}
const cycles = cyclesOf(imports);
for (const cycle of cycles) {
  if (cycle.length > cycleFilesMax)
    errors.push(
      `${cycle.length} files import each other, and ${cycleFilesMax} may: ${cycle.sort().join(' ')}`,
    );
}
for (const error of errors) console.error(error);
if (errors.length > 0) process.exit(1);
console.log(
  `layers: ok, the largest cycle has ${Math.max(...cycles.map(({ length }) => length))} files`,
);
