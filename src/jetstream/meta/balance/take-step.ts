/** Carries out one step of a plan. */
import { ApiError } from '../../errors/api-error.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { Assignment } from '../group/assignment.ts';
import { withGroup } from '../peers/desired-group.ts';
import { moveTo } from '../peers/regroup.ts';
import { type LeadRequest, leadSubject } from './load-report.ts';
import { type BalanceStep, nameOfGroup } from './plan-types.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'meta' | 'peers'>;

export function askToTransfer({ system }: ClusterView, { group, from, to }: BalanceStep): void {
  const { account, stream, consumer } = group;
  const request: LeadRequest = { account, stream, consumer, to };
  system.publish(leadSubject(from), Buffer.from(JSON.stringify(request)));
}

/** Returns false if the cluster has changed since the step was planned from `planned`. */
export function takeStep(cluster: ClusterView, step: BalanceStep, planned: Assignment): boolean {
  const { meta, peers, js } = cluster;
  if (meta.proposed.current(planned) !== planned) return false;
  if (step.act === 'lead') askToTransfer(cluster, step);
  else if (!proposeMove(cluster, step, planned)) return false;
  const [from, to] = [peers.table.nameOf(step.from), peers.table.nameOf(step.to)];
  const what = step.act === 'lead' ? 'the leader' : 'a replica';
  const reason =
    step.ratio === undefined
      ? 'is being drained'
      : `has ${step.ratio.toFixed(2)} times the average load`;
  js.host.logger.notice(
    `Balancer moves ${what} of ${nameOfGroup(step.group)} from ${from} to ${to}, because ${from} ${reason}`,
  );
  return true;
}

function proposeMove({ meta, peers }: ClusterView, step: BalanceStep, stream: Assignment): boolean {
  if (stream.kind !== 'stream') return false;
  try {
    const group = moveTo(peers.planner, stream, step.from, step.to);
    return meta.propose({ op: 'update', assignment: withGroup(stream, group) });
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}
