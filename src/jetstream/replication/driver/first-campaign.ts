/**
 * The preferred leader of a new group gives its peers a moment to create the group, so that none misses the first entries.
 * That wait ends early when all of them have subscribed to the group.
 */
import type { Scheduler } from '../../../platform/clock.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import type { RaftGroupRules } from './group-rules.ts';
import type { GroupLink } from './raft-transport.ts';

interface NewGroup {
  readonly core: RaftCore;
  act(run: (core: RaftCore, nowMs: number) => void): void;
}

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
