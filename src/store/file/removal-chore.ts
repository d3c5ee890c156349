import type { Backoff } from '../../platform/backoff.ts';
import { Chore } from '../../platform/chore.ts';
import type { StoreCore } from './store-core.ts';

const pauses: Backoff = { first: 1000, most: 60_000 };

/** Starts the removals again that the disk has interrupted. */
export function removalChore(core: StoreCore, start: () => undefined): Chore {
  const isEnding = (): boolean => core.isClosing;
  return new Chore({ time: core.parts, name: 'removing messages', pauses, isEnding }, start);
}
