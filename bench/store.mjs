// npm run bench -- store: what the parts of the file store cost, without nats-server beside it.
import { join } from 'node:path';
import { root } from '../scripts/setup.mjs';

function micros(value) {
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toPrecision(3);
}

/** Prints the table. `store` is a folder on the disk to measure. */
export async function printStoreCosts({ store, quick }) {
  const { measureStore } = await import('./store-costs.ts');
  const costs = await measureStore(store ?? join(root, '.cache'), quick);
  console.log('| what | median µs | p90 µs | |\n| --- | ---: | ---: | ---: |');
  for (const { what, micros: median, micros90, note } of costs) {
    console.log(`| ${what} | ${micros(median)} | ${micros(micros90)} | ${note} |`);
  }
}
