/** The table of a store's files agrees with the source and with the manual. test/replication/repair/damage-table.ts compares it with real stores. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../base/test-support/project-root.ts';
import { storeNames } from './format/meta-files.ts';
import { kindOfPath, type StoreFile, storeFiles, storeFolders } from './store-files.ts';

const rows: StoreFile[] = Object.values(storeFiles);

// biome-ignore format: a table
const paths: [path: string, kind: string | undefined][] = [
  ['A/streams/S/msgs/12.blk', 'block'],
  ['A/offloaded.tnatsd/S/msgs/12.blk', 'block'],
  ['$SYS/_js_/S-R3F-abc/msgs/12.blk', 'Raft log'],
  ['A/streams/S/obs/C/owner.tnatsd', 'consumer owner'],
  ['A/streams/S/msgs/index.db.tmp', 'unfinished'],
  ['A/streams/S/meta.key.next.tmp', 'unfinished'],
  ['A/streams/S/msgs/first.blk', undefined],
  ['A/streams/S/msgs/config.tnatsd', undefined],
  ['A/streams/S/other.tnatsd.tmp', undefined],
];

for (const [path, kind] of paths) {
  test(`${path} is ${kind ?? 'unknown'}`, () =>
    assert.equal(kindOfPath(`/data/jetstream/${path}`), kind));
}

/** Names of files at the end of a string, in the code that writes to a store. */
function namesInSource(): Set<string> {
  const names = new Set<string>();
  for (const folder of ['src/store', 'src/jetstream', 'src/server/jetstream']) {
    const root = join(projectRoot, folder);
    for (const file of readdirSync(root, { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.ts') || /\.test\.ts$|test-support|store-files/.test(file)) continue;
      const code = readFileSync(join(root, file), 'utf8').replace(/^\s*(\/\/|\/?\*).*$/gm, '');
      for (const [, name] of code.matchAll(
        /['`/]([\w-]+\.(?:tnatsd|db|idx|dat)|\.tnatsd\.backups)['`]/g,
      ))
        names.add(name!);
    }
  }
  return names;
}

test('every name of a file in the source has a row, and every name with "tnatsd" in the table is in the source', () => {
  const listed = rows.flatMap(({ names }) =>
    names.map((name) => name.replace(/^(msgs|<account>)\//, '')),
  );
  const used = new Set([
    ...namesInSource(),
    ...Object.values(storeNames).filter((name) => /^[a-z]+\.(?!msgs)/.test(name)),
  ]);
  assert.deepEqual(
    [...used].filter((name) => !listed.includes(name)),
    [],
  );
  assert.deepEqual(
    // The names of a block's files are put together from its number.
    listed.filter((name) => /^[^/<]*tnatsd[^/]*$/.test(name) && !used.has(name)),
    [],
  );
});

function manualTables(): string {
  const rowOf = ({ names, holds, format, hasChecksum, effect }: StoreFile): string =>
    `| ${names.map((name) => `\`${name}\``).join(', ')} | ${holds} | ${format} | ${hasChecksum ? 'yes' : 'no'} | ${effect} |`;
  return Object.entries(storeFolders)
    .flatMap(([folder, path]) => [
      `### In \`jetstream/${path}\``,
      '',
      '| File | Holds | Format | Checksum | If it is lost or damaged |',
      '| --- | --- | --- | --- | --- |',
      ...rows.filter((row) => row.folder === folder).map(rowOf),
      '',
    ])
    .join('\n');
}

test('the page of store files ends with this table; REWRITE=1 npm test -- store-files writes it there', () => {
  const path = join(projectRoot, 'docs/STORE-FILES.md');
  const page = readFileSync(path, 'utf8');
  const expected = page.slice(0, page.indexOf('### In `jetstream/`')) + manualTables();
  if (process.env['REWRITE'] === '1') writeFileSync(path, expected);
  assert.equal(readFileSync(path, 'utf8'), expected);
});
