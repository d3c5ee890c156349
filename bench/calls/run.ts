/**
 * `npm run bench -- calls`: what one operation of a wide row calls and allocates. The servers run from the sources, so that each
 * function has its file. V8 does not optimize while it counts calls, so the bytes are sampled on other servers.
 */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Counted } from '../../src/base/test-support/count-calls.ts';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { scratch } from '../servers.mjs';
import { chooseRows, runLoad, type WideRow } from '../wide/run.mjs';
import { startSetup } from '../wide/setups.mjs';
import { renderCounts } from './table.ts';

interface Context {
  readonly generator: string;
  readonly lines: number;
}

async function count(context: Context, row: WideRow, what: 'calls' | 'bytes'): Promise<Counted[]> {
  const folder = mkdtempSync(join(scratch(), 'counts-'));
  const counter = join(import.meta.dirname, 'counter.ts');
  const server = [process.execPath, '--import', counter, join(projectRoot, 'src/cli/main.ts')];
  const command = ['env', `COUNT=${what}`, `COUNT_FOLDER=${folder}`, ...server];
  const arm = { id: 'tested', label: 'tnatsd', command, startMs: 120_000 };
  const servers = await startSetup({ ...context, arms: [arm] }, row.setup, arm);
  try {
    const { messages } = await runLoad(context, servers, row, { counts: folder });
    return servers.pids
      .flatMap((pid) => JSON.parse(readFileSync(join(folder, `${pid}.json`), 'utf8')) as Counted[])
      .filter(({ url }) => !/\/(counter|count-calls)\.ts$/.test(url))
      .map(({ url, name, count }) => ({ url, name, count: count / messages }));
  } finally {
    await servers.stop();
  }
}

export async function printCalls(context: Context, only: string): Promise<void> {
  for (const row of chooseRows(context, only)) {
    const calls = await count(context, row, 'calls');
    const bytes = await count(context, row, 'bytes');
    console.log(renderCounts(row.title, { calls, bytes }, context.lines));
  }
}
