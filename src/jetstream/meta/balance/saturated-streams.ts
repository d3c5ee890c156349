/** Finds streams that keep a main thread busy on their own. No plan helps against that. */
import { eachInPieces, type Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import { balanceRules } from './balance-rules.ts';
import type { Look } from './load-history.ts';
import { type LoadedGroup, loadOn } from './plan-types.ts';

export function* saturatedStreams(look: Look): Pieces<LoadedGroup[]> {
  const { busyShare, streamShare, loadMin } = balanceRules.saturated;
  const totals = new Map<PeerId, number>();
  const heavy: { group: LoadedGroup; load: number }[] = [];
  yield* eachInPieces(look.streams, 512, ({ groups }) => {
    const group = groups[0]!;
    for (const peer of group.peers) {
      if ((look.busyShares.get(peer) ?? 0) < busyShare) continue;
      const load = loadOn(groups, peer);
      totals.set(peer, (totals.get(peer) ?? 0) + load);
      if (peer === group.leader && load >= loadMin) heavy.push({ group, load });
    }
  });
  return heavy
    .filter(({ group, load }) => load >= streamShare * totals.get(group.leader)!)
    .map(({ group }) => group);
}
