/**
 * Saves linked streams in the order of their plan (save-plan.ts). The contents of a snapshot are usually fixed when it begins
 * (archive-head.ts), so the next stream need not wait for the whole transfer. That keeps the moments close together, and the pauses short.
 */
import type { Login } from '../client/login.ts';
import { CopyPause } from './copy-pause.ts';
import type { SnapshotPace } from './save-archive.ts';
import { type Handover, knowsHandovers, type Planned, type SaveGroup } from './save-plan.ts';

export interface GroupWork<Item> {
  /** Never rejects. */
  save(item: Item, pace: SnapshotPace): Promise<void>;
  /** The origin may not fit with its copies. Never rejects. */
  onMisfit(origin: Item, error: unknown): Promise<void>;
  /** Whether the servers have stopped responding. */
  isSilent(login: Login): boolean;
}

const transfersMax = 8;
/** The transfers share the window that a server gives to a single one. */
const windowBytes = 8 << 20;

export async function saveGroup<Item extends Planned & { readonly login: Login }>(
  { streams, handovers }: SaveGroup<Item>,
  work: GroupWork<Item>,
): Promise<void> {
  // Older servers do not let a client choose the window.
  const width = streams.every(knowsHandovers) ? Math.min(transfersMax, streams.length) : 1;
  const window = width > 1 ? Math.floor(windowBytes / width) : undefined;
  const places = new Map(streams.map((item, at) => [item, at]));
  const spans = handovers.map((handover) => spanOf(handover, places));
  const lastSequences = new Map<Item, number | undefined>();
  const running = new Set<Promise<void>>();
  for (const [at, item] of streams.entries()) {
    while (running.size >= width) await Promise.race(running);
    for (const { first, origin, pause } of spans)
      if (first === at && !work.isSilent(origin.login)) await pause.begin();
    const lastSequence = await new Promise<number | undefined>((onFixed) => {
      const transfer = work.save(item, { windowBytes: window, onFixed }).then(() => {
        running.delete(transfer);
        onFixed(undefined);
      });
      running.add(transfer);
    });
    lastSequences.set(item, lastSequence);
    for (const { last, origin, pause } of spans) {
      if (last !== at) continue;
      await pause.end(lastSequences.get(origin)).catch((error) => work.onMisfit(origin, error));
    }
  }
  await Promise.all(running);
}

/** The places of the first and the last stream of a handover, between which it is paused. */
function spanOf<Item extends Planned & { readonly login: Login }>(
  handover: Handover<Item>,
  places: ReadonlyMap<Item, number>,
): { first: number; last: number; origin: Item; pause: CopyPause } {
  const { origin, copies } = handover;
  const all = [origin, ...copies].map((item) => places.get(item) ?? 0);
  const first = Math.min(...all);
  const pause = new CopyPause(handover, first !== places.get(origin));
  return { first, last: Math.max(...all), origin, pause };
}
