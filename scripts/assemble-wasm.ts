// Assembles each src/**/x.wat, and writes the bytes into `moduleHex` of the x.ts beside it.
//
//   node scripts/assemble-wasm.ts
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, root } from './setup.mjs';

ensureInstalled();
const wabt = await (await import('wabt')).default();

const embedded = /(?<=^const moduleHex = \[\n)[^\]]*/m;

function assemble(source: string): void {
  const module = wabt.parseWat(source, readFileSync(join(root, source), 'utf8'));
  module.validate();
  const hex = module.toBinary({}).buffer.toHex();
  const target = source.replace(/\.wat$/, '.ts');
  const before = readFileSync(join(root, target), 'utf8');
  if (!embedded.test(before)) throw new Error(`${target} needs an array \`const moduleHex\``);
  const after = before.replace(embedded, hex.replace(/.{1,94}/g, "  '$&',\n"));
  if (after === before) return;
  writeFileSync(join(root, target), after);
  console.log(`wrote ${target}`);
}

for (const source of globSync('src/**/*.wat', { cwd: root })) {
  try {
    assemble(source);
  } catch (error) {
    // Left uncaught, an error of wabt would be printed below its whole minified source.
    console.error((error as Error).message);
    process.exitCode = 1;
  }
}
