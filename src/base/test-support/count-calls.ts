/** Counts the function calls of this thread with V8's coverage. Code that was compiled before the start is not counted. */
import type { Session } from 'node:inspector/promises';

/** The calls of one function, or the bytes that it has allocated. */
export interface Counted {
  readonly url: string;
  readonly name: string;
  readonly count: number;
}

export async function startCounting(session: Session): Promise<void> {
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
}

/** The calls since the start, or since they were last taken. */
export async function takeCalls(session: Session): Promise<Counted[]> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .flatMap(({ url, functions }) =>
      functions.map(({ functionName, ranges }) => ({
        url,
        name: functionName,
        count: ranges[0]?.count ?? 0,
      })),
    )
    .filter(({ count }) => count > 0);
}
