/** What a stream or consumer did: what this server has recorded, and then what the page has seen itself. */
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { samplesMax, type TrailPoint } from '../../monitor/dashboard/documents.ts';
import type { AssetRow } from '../../monitor/survey/rows.ts';
import type { Arguments } from './route.ts';
import { fetchDocument } from './use-document.ts';

const spanMs = 15 * 60_000;

type Measured = AssetRow & { lag: number | undefined; unacked?: number };

/** `args` name it, and do not change. */
export function useTrail(args: Arguments, row: Measured | undefined): TrailPoint[] {
  const [recorded, seen] = [useRecorded(args), useSeen(row)];
  return useMemo(() => {
    const seenMs = seen[0]?.timeMs ?? Number.POSITIVE_INFINITY;
    const all = [...recorded.filter(({ timeMs }) => timeMs < seenMs), ...seen];
    return all.filter(({ timeMs }) => all.at(-1)!.timeMs - timeMs <= spanMs);
  }, [recorded, seen]);
}

function useRecorded(args: Arguments): TrailPoint[] {
  const [recorded, setRecorded] = useState<TrailPoint[]>([]);
  useEffect(() => {
    const stop = new AbortController();
    // If it fails, the plots begin now.
    fetchDocument('trail', args, stop.signal).then(
      ({ points }) => setRecorded(points),
      () => {},
    );
    return () => stop.abort();
  }, []);
  return recorded;
}

function useSeen(row: Measured | undefined): TrailPoint[] {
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
