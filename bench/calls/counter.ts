/**
 * Loaded into a server before its own code. It counts the calls of the main thread, or with COUNT=bytes samples what that thread
 * allocates. The second SIGURG writes what was counted since the first to `$COUNT_FOLDER/<pid>.json`.
 */
import { renameSync, writeFileSync } from 'node:fs';
import type { HeapProfiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { type Counted, startCounting, takeCalls } from '../../src/base/test-support/count-calls.ts';

const sampling = {
  samplingInterval: 4096,
  includeObjectsCollectedByMajorGC: true,
  includeObjectsCollectedByMinorGC: true,
};

/** What V8's own functions allocate counts for their caller. */
function bytesBelow(node: HeapProfiler.SamplingHeapProfileNode, caller: Counted): Counted[] {
  const { url, functionName: name } = node.callFrame;
  const own = { ...(url === '' ? caller : { url, name }), count: node.selfSize };
  return [own, ...node.children.flatMap((child) => bytesBelow(child, own))];
}

let isSampling = false;

/** Sampling would slow the start, so it begins with the first signal. */
async function takeBytes(session: Session): Promise<Counted[]> {
  isSampling = !isSampling;
  if (isSampling) return session.post('HeapProfiler.startSampling', sampling).then(() => []);
  const { profile } = await session.post('HeapProfiler.stopSampling');
  return bytesBelow(profile.head, { url: 'node:', name: '', count: 0 });
}

if (isMainThread) {
  const take = process.env.COUNT === 'bytes' ? takeBytes : takeCalls;
  const session = new Session();
  session.connect();
  if (take === takeCalls) await startCounting(session);
  const report = async (): Promise<void> => {
    const file = join(process.env.COUNT_FOLDER ?? '', `${process.pid}.json`);
    writeFileSync(`${file}.new`, JSON.stringify(await take(session)));
    renameSync(`${file}.new`, file);
  };
  process.on('SIGURG', () => void report());
}
