/**
 * The preferred leader of a new group gives its peers a moment to create the group, so that none misses the first entries.
 * That wait ends early when all of them have subscribed to the group.
 */
import type { Scheduler } from '../../../platform/clock.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { Condition } from '../../context/condition.ts';
import type { RaftGroupRules } from './group-rules.ts';
import type { GroupLink } from './raft-transport.ts';

interface NewGroup {
  readonly core: RaftCore;
  readonly changes: Pick<Condition, 'until'>;
  act(run: (core: RaftCore, nowMs: number) => void): void;
}

const preferredMs = 500;

export function campaignIfPreferred(
  group: NewGroup,
  rules: Pick<RaftGroupRules, 'isNew' | 'isPreferred' | 'areAll'>,
  link: GroupLink,
  scheduler: Scheduler,
): void {
  if (!rules.isNew || rules.isPreferred !== true || group.core.term > 0) return;
  group.act((core, nowMs) => core.campaignFirst(nowMs));
  const { peers } = group.core.members;
  // Learners are not among the members, and get the whole time.
  if (peers.length === 1 || rules.areAll?.(peers) !== true) return;
  link.whenJoined?.(peers.length, () =>
    scheduler.endOfTurn(() => group.act((core, nowMs) => core.onPeersReady(nowMs))),
  );
}

/** The others would wait for an ordinary election, and so would the client that has asked for the group. */
export async function campaignIfPreferredLeaves(
  group: NewGroup,
  { isNew, isPreferred, hasLostPreferred }: RaftGroupRules,
): Promise<void> {
  if (!isNew || isPreferred === true || hasLostPreferred === undefined) return;
  for (let ms = 0; ms < raftTimes.electionMin; ms += preferredMs) {
    if (await group.changes.until(() => group.core.leader !== '', preferredMs)) return;
    if (hasLostPreferred()) return group.act((core, nowMs) => core.campaignSoon(nowMs));
  }
}
