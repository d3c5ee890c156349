/** The facts of the balancer. Only the server that runs it has any. */
import type { ClusterPeers } from '../../jetstream/meta/peers/cluster-peers.ts';
import { type BalanceFacts, listedMax } from './facts.ts';

export function balanceFacts({
  balancer: { term },
  table,
}: ClusterPeers): BalanceFacts | undefined {
  if (term === undefined) return undefined;
  return {
    pause: term.pause ?? '',
    plans: term.advice.slice(0, listedMax).map((steps) =>
      steps.map(({ act, group, from, to, ratio = 0 }) => ({
        isMove: act === 'move',
        account: group.account,
        stream: group.stream,
        consumer: group.consumer ?? '',
        from: table.nameOf(from),
        to: table.nameOf(to),
        percent: Math.round(100 * ratio),
      })),
    ),
    failures: term.moves.failures,
    saturated: term.saturated
      .slice(0, listedMax)
      .map(({ account, stream, leader }) => ({ account, stream, server: table.nameOf(leader) })),
  };
}
