/** What the Raft groups of a server may hold in memory together while members are behind. */
import type { PeerId } from '../../../raft/words.ts';
import { ByteBudget } from './byte-budget.ts';

export const groupBudgetBytes = {
  /** Read for one peer, and not confirmed by it. Its heartbeats wait behind that on the same connection. */
  catchUp: 16 << 20,
  missed: 64 << 20,
  unapplied: 64 << 20,
} as const;

export class GroupBudgets {
  /** Live entries that wait for a catch-up to reach them. */
  readonly missed = new ByteBudget(groupBudgetBytes.missed);
  /** Entries that wait for their state machine. */
  readonly unapplied = new ByteBudget(groupBudgetBytes.unapplied);
  private readonly catchUps = new Map<PeerId, ByteBudget>();

  /** One for each peer: one that has died holds up no other. */
  catchUpOf(peer: PeerId): ByteBudget {
    const { catchUps } = this;
    for (const [other, { usedBytes }] of catchUps) {
      if (usedBytes === 0 && other !== peer) catchUps.delete(other);
    }
    if (!catchUps.has(peer)) catchUps.set(peer, new ByteBudget(groupBudgetBytes.catchUp));
    return catchUps.get(peer)!;
  }
}
