/** V8's heap and collector. `node:v8` is loaded when it is first needed, because that would slow down the start. */
import { collectedHeapBytesMax, type KeptRuntime } from './memory-keeper.ts';

const v8 = (): typeof import('node:v8') => process.getBuiltinModule('node:v8');

type Collect = (options?: { type: 'minor' }) => void;

let collect: Collect | undefined;
let isYoungSpaceFull = false;
let isHeapLarge = false;
let areBuffersCounted = false;
/** With more buffers than this, large payloads are passing through. */
const manyBuffersBytes = 48 << 20;
const largeHeap = { bytes: 384 << 20, growthPercent: 30 };

/** The collector is reached through a context that is made while the flag is set, so nobody else sees it. */
export function collectGarbage(): void {
  if (collect === undefined) {
    v8().setFlagsFromString('--expose-gc');
    collect = process.getBuiltinModule('node:vm').runInNewContext('gc') as Collect;
    v8().setFlagsFromString('--no-expose-gc');
  }
  collect();
  // Buffers are freed on another thread. The next collection waits for that, and a minor one has nothing else to do.
  collect({ type: 'minor' });
}

export function collectSmallHeap(): void {
  if (heapUse().used <= collectedHeapBytesMax) collectGarbage();
}

function youngSpace(): { space_size: number; space_used_size: number } {
  const found = v8()
    .getHeapSpaceStatistics()
    .find(({ space_name }) => space_name === 'new_space');
  return found ?? { space_size: 0, space_used_size: 0 };
}

/** The bytes of the objects that have survived a collection, and the limit at which V8 ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size, heap_size_limit } = v8().getHeapStatistics();
  // V8's own figure includes the space for new objects, which can be larger than a limit that was set by hand.
  const flags = `${process.env.NODE_OPTIONS} ${process.execArgv.join(' ')}`;
  const setMib = Number(/.*--max[-_]old[-_]space[-_]size=(\d+)/.exec(flags)?.[1]);
  const isSet = setMib > 0 && !flags.includes('--max-old-space-size-percentage');
  const max = isSet ? Math.min(heap_size_limit, setMib * 2 ** 20) : heap_size_limit;
  return { used: used_heap_size - youngSpace().space_used_size, max };
}

/**
 * By default, V8 marks the whole heap for every 64 MiB of new buffers, and until that is done, each further buffer costs milliseconds.
 * That takes a quarter of the time of large payloads, and with a heap of gigabytes, a burst stalls the server for seconds. The flag is
 * set only when it is needed, because it invalidates the code cache. A V8 that does not know it would print an error.
 */
function countBuffersWithHeap(): void {
  if (areBuffersCounted) return;
  areBuffersCounted = true;
  if (/^(13|14)\./.test(process.versions.v8))
    v8().setFlagsFromString('--external-memory-accounted-in-global-limit');
}

export const nodeRuntime: KeptRuntime = {
  collectGarbage,
  heapBytes: () => heapUse().used,
  allocatedBytes(): number {
    const { used_heap_size, external_memory } = v8().getHeapStatistics();
    const { space_size, space_used_size } = youngSpace();
    return used_heap_size - space_used_size + space_size + external_memory;
  },
  // V8 lets a heap grow to several times its live size before it collects, which a large one cannot afford.
  limitHeapGrowth(bytes = largeHeap.bytes): void {
    const { used_heap_size, external_memory } = v8().getHeapStatistics();
    if (external_memory > manyBuffersBytes) countBuffersWithHeap();
    if (isHeapLarge || used_heap_size < Math.min(bytes, largeHeap.bytes)) return;
    isHeapLarge = true;
    v8().setFlagsFromString(`--heap-growing-percent=${largeHeap.growthPercent}`);
    countBuffersWithHeap();
  },
  // Its maximum is fixed when Node starts, but the factor by which it grows is not.
  limitYoungSpace(bytes: number): void {
    const isFull = youngSpace().space_size * 1.5 > bytes;
    if (isFull !== isYoungSpaceFull)
      v8().setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`);
    isYoungSpaceFull = isFull;
  },
};
