import type { reloadServer } from './reload.ts';

/** What a reload consists of, first of all the table of all options, is loaded with the first one. */
export async function reloadLate(...args: Parameters<typeof reloadServer>): Promise<void> {
  const reload = await import('./reload.ts');
  await reload.reloadServer(...args);
}
