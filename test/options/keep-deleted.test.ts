import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createServer } from '../../src/index.ts';

test('keep_deleted takes a duration, and a reload changes it', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-options-'));
  const configFile = join(folder, 'server.conf');
  const write = (value: string): void =>
    writeFileSync(
      configFile,
      `listen: "127.0.0.1:-1"\njetstream { store_dir: "${folder}", keep_deleted: ${value} }`,
    );
  write('0');
  const server = await createServer({ configFile });
  t.after(async () => {
    await server.close();
    rmSync(folder, { recursive: true });
  });
  const reload = (value: string): Promise<void> => {
    write(value);
    return server.reload();
  };
  for (const value of ['24h', '7d', '30m', '0']) await reload(value);
  await assert.rejects(reload('"-1h"'), /cannot be negative/);
  await assert.rejects(reload('24'), /add a unit/);
});
