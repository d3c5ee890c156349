/** The findings on top of every view. They also say how much of the cluster the page shows. */
import { useEffect } from 'preact/hooks';
import type { Findings } from '../../monitor/dashboard/documents.ts';
import { Shared } from './shared.ts';
import { fetchDocument, type Loaded, usePolled } from './use-document.ts';
import { hiddenRestMs } from './use-server.ts';

export const findings = new Shared<Findings | undefined>(undefined);

export function useFindings(): Loaded<Findings> {
  // The answer costs little, and a lost server must be named at once: so it never rests.
  const loaded = usePolled('findings', ask, { hiddenRestMs, restFactor: 0 });
  useEffect(() => findings.set(loaded.value), [loaded.value]);
  return loaded;
}

/** The server drops its survey while a tab in the background rests. Until it has a new one, the last verdict stands. */
async function ask(signal: AbortSignal, last: Findings | undefined): Promise<Findings> {
  for (;;) {
    const next = await fetchDocument('findings', {}, signal);
    if (next.status !== undefined || last === undefined) return next;
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
}
