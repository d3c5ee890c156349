/**
 * Large stores carried back and forth between tnatsd and nats-server: `npm run soak -- <minutes> carry`. One store after the other, plain and
 * with both ciphers, --megabytes (250) published in the first turn, until the time is over; test/stores/carry.ts says what is compared.
 * Needs nats-server (CONTRIBUTING.md). Options: --minutes N, --seed N, --server PATH, --node PATH, --cipher none|aes|chacha,
 * --turns N (of one store, however long that takes).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { findReference } from '../conformance/target.ts';
import { carry, type Turn } from '../stores/carry.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 31) },
    server: { type: 'string', default: join(builtRoot, 'bin/nats-server.cjs') },
    node: { type: 'string', default: process.execPath },
    megabytes: { type: 'string', default: '250' },
    cipher: { type: 'string' },
    turns: { type: 'string' },
  },
});

const turns: readonly Turn[] = [
  ['nats-server', 'killed'],
  ['tnatsd', 'stopped'],
  ['nats-server', 'stopped'],
  ['tnatsd', 'killed'],
  ['nats-server', 'killed'],
  ['tnatsd', 'stopped'],
  ['nats-server', 'killed without index'],
  ['tnatsd', 'stopped'],
  ['nats-server', 'stopped'],
];
const ciphers = values.cipher === undefined ? [undefined, 'aes', 'chacha'] : [values.cipher];
const tnatsd = /\.[cm]?js$/.test(values.server) ? [values.node, values.server] : [values.server];
const endMs = Date.now() + Number(values.minutes) * 60_000;
const onlyOne = values.turns !== undefined;

async function main(): Promise<void> {
  const reference = findReference();
  if (reference === undefined) throw new Error('nats-server is not installed');
  for (
    let seed = Number(values.seed), n = 0;
    n === 0 || (Date.now() < endMs && !onlyOne);
    seed++, n++
  ) {
    const named = ciphers[n % ciphers.length];
    const cipher = named === 'aes' || named === 'chacha' ? named : undefined;
    const directory = mkdtempSync(join(builtRoot, 'build', 'carry-'));
    console.log(`carry: seed ${seed}, ${cipher ?? 'plain'}`);
    await carry({
      commands: { tnatsd, 'nats-server': [reference] },
      directory,
      seed,
      cipher,
      bytes: Number(values.megabytes) * 1e6,
      ...(onlyOne ? {} : { endMs }),
      turns: turns.slice(0, Number(values.turns ?? turns.length)),
      log: (text) => console.log(`carry: ${text}`),
    }).catch((error: unknown) => {
      console.log(`carry: kept in ${directory}`);
      throw error;
    });
    rmSync(directory, { recursive: true, force: true });
  }
}

main().catch((error: unknown) => {
  console.log(error);
  process.exitCode = 1;
});
