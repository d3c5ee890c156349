/** What a stream or consumer did since its page was opened: the server keeps no history of each. */
import { useMemo, useRef } from 'preact/hooks';
import { samplesMax } from '../../monitor/dashboard/documents.ts';
import type { AssetRow } from '../../monitor/survey/rows.ts';

export type TrailPoint = Record<'timeMs' | 'rate' | 'lag' | 'unacked', number>;

type Measured = AssetRow & { lag: number | undefined; unacked?: number };

export function useTrail(row: Measured | undefined): TrailPoint[] {
  const trail = useRef<TrailPoint[]>([]);
  return useMemo(() => {
    const lastMs = trail.current.at(-1)?.timeMs ?? 0;
    if (row?.rate === undefined || row.lag === undefined || row.reportedMs <= lastMs)
      return trail.current;
    const { reportedMs: timeMs, rate, lag, unacked = 0 } = row;
    trail.current = [...trail.current, { timeMs, rate, lag, unacked }].slice(-samplesMax);
    return trail.current;
  }, [row]);
}
