/** V8's heap and collector. `node:v8` is loaded when it is first needed, because that would slow down the start. */
import type { KeptRuntime } from './memory-keeper.ts';

const v8 = (): typeof import('node:v8') => process.getBuiltinModule('node:v8');

type Collect = (options?: { type: 'minor' }) => void;

let collect: Collect | undefined;
let isYoungSpaceFull = false;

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

function youngSpace(): { space_size: number; space_used_size: number } {
  const found = v8()
    .getHeapSpaceStatistics()
    .find(({ space_name }) => space_name === 'new_space');
  return found ?? { space_size: 0, space_used_size: 0 };
}

export const nodeRuntime: KeptRuntime = {
  collectGarbage,
  allocatedBytes(): number {
    const { used_heap_size, external_memory } = v8().getHeapStatistics();
    const { space_size, space_used_size } = youngSpace();
    return used_heap_size - space_used_size + space_size + external_memory;
  },
  // Its maximum is fixed when Node starts, but the factor by which it grows is not.
  limitYoungSpace(bytes: number): void {
    const isFull = youngSpace().space_size * 1.5 > bytes;
    if (isFull !== isYoungSpaceFull)
      v8().setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`);
    isYoungSpaceFull = isFull;
  },
};
