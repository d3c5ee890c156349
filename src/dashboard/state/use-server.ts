/** The status of the server, with its samples joined to those that came before. */
import { type Status, samplesMax } from '../../monitor/dashboard/documents.ts';
import { followServer } from './cluster-line.ts';
import { fetchDocument, usePolled } from './use-document.ts';

/** The icon of a tab in the background still tells the health. */
export const hiddenRestMs = 60_000;

type Followed = Status & { hasRestarted: boolean };

export interface Server {
  status: Followed | undefined;
  error: string | undefined;
}

export function useServer(): Server {
  const { value: status, error } = usePolled('status', follow, { hiddenRestMs });
  return { status, error };
}

async function follow(signal: AbortSignal, last: Followed | undefined): Promise<Followed> {
  const status = await fetchDocument('status', { after: last?.cursor ?? '' }, signal);
  followServer(status);
  if (last?.id !== status.id) return { ...status, hasRestarted: last !== undefined };
  const samples = [...last.samples, ...status.samples].slice(-samplesMax);
  return { ...status, samples, hasRestarted: last.hasRestarted };
}
