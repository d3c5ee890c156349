/** How far the assignments of this server can be relied on. A start and a catch-up pass through states of the past. */
import type { RaftCore } from '../../../raft/raft-core.ts';

export type MetaState =
  /** The own log is not applied as far as it was before the start. */
  | 'replaying'
  /** It is fetching what it has missed, or has lost its log. */
  | 'catchingUp'
  /** Not older than what this server has followed before; but no leader has confirmed it since the start. */
  | 'unconfirmed'
  /** What has no assignment will not get one by catching up. A change may be on its way. */
  | 'lagging'
  /** No change is on its way, as far as this server can know. */
  | 'current';

/** Since the start. `confirmed`: it has been as far as a leader. */
export type Recovery = 'replaying' | 'replayed' | 'confirmed';

export interface MetaProgress {
  readonly applied: number;
  readonly core: Pick<RaftCore, 'isCatchingUp' | 'isInDoubt' | 'leader' | 'lastIndex'>;
}

/** Hot: asked for each message of an interest stream. */
export function metaStateOf(recovery: Recovery, { core, applied }: MetaProgress): MetaState {
  if (recovery === 'replaying') return 'replaying';
  if (core.isCatchingUp) return 'catchingUp';
  if (recovery === 'replayed') return core.isInDoubt ? 'catchingUp' : 'unconfirmed';
  return core.leader !== '' && applied >= core.lastIndex ? 'current' : 'lagging';
}

/** Streams and consumers may be made and changed as the assignments say. */
export function mayFollow(state: MetaState): boolean {
  return state === 'unconfirmed' || isConfirmed(state);
}

/** And what has no assignment is an orphan. */
export function isConfirmed(state: MetaState): boolean {
  return state === 'lagging' || state === 'current';
}
