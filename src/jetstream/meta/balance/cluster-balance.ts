/** Decides for one cluster when an imbalance counts, and which steps are only shown and which are carried out. */
import type { Pieces } from '../../../platform/work-turns.ts';
import type { Peers } from '../place/peer-sets.ts';
import { balanceRules } from './balance-rules.ts';
import type { Look } from './load-history.ts';
import { type Plan, type PlanRequest, planBalance } from './plan-balance.ts';
import type { BalanceStep } from './plan-types.ts';

export type ClusterLoad = Omit<PlanRequest, 'ratio' | 'stepsMax' | 'movesMax'> & {
  /** Its servers, and all others that have one of its streams. */
  readonly concerned: Peers;
};

interface Allowed {
  readonly isAuto: boolean;
  readonly movesMax: number;
}

export class ClusterBalance {
  /** The plan against an imbalance that matters, while the balancer does not carry it out. */
  advice: readonly BalanceStep[] = [];
  /** Why no data may move in this cluster. */
  pause: string | undefined;
  private unevenSinceMs: number | undefined;
  private isBalancing = false;

  /** Without the load of every server, a plan would be a guess. */
  forget(): void {
    this.advice = [];
    this.unevenSinceMs = undefined;
    this.isBalancing = false;
  }

  /** Returns what is to be carried out. Unless `isAuto` is set, that only drains servers. */
  *plan(look: Look, load: ClusterLoad, { isAuto, movesMax }: Allowed): Pieces<Plan> {
    const isPaused = this.pause !== undefined;
    const { beginRatio, endRatio, stepsMax, lastingMs } = balanceRules;
    const { steps, loads } = yield* planBalance({
      ...load,
      draining: [],
      ratio: beginRatio,
      stepsMax,
      movesMax: stepsMax,
    });
    const isBusy = steps.some(({ from }) => look.busyShares.get(from)! >= balanceRules.busyShare);
    const isLoaded = steps.some(({ from }) => loads.get(from)! >= balanceRules.loadMin);
    this.unevenSinceMs = isBusy || isLoaded ? (this.unevenSinceMs ?? look.nowMs) : undefined;
    const hasLasted = look.nowMs - (this.unevenSinceMs ?? Infinity) >= lastingMs;
    this.advice = hasLasted && isBusy && (isPaused || !isAuto) ? steps : [];
    this.isBalancing = isAuto && (this.isBalancing || hasLasted);
    if (isPaused || (!this.isBalancing && load.draining.length === 0))
      return { steps: [], loads, stuck: new Map() };
    const ratio = this.isBalancing ? endRatio : undefined;
    const plan = yield* planBalance({ ...load, ratio, stepsMax, movesMax });
    if (plan.steps.length === 0 && movesMax === balanceRules.movesMax) this.isBalancing = false;
    return plan;
  }
}
