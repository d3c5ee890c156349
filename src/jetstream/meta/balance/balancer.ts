/**
 * Runs the rounds of the balancer on the meta leader. If that is a nats-server or an older tnatsd, another server stands in.
 * It moves no data, but restarted servers still get their leaders.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterPart } from '../cluster-part.ts';
import type { MetaPlanner } from '../peers/meta-planner.ts';
import { balanceRules } from './balance-rules.ts';
import { BalanceTerm, type ClusterView } from './balance-term.ts';

export class Balancer implements ClusterPart {
  /** Undefined while another server is in charge. */
  term: BalanceTerm | undefined;
  private readonly cluster: ClusterView;
  private readonly planner: MetaPlanner;
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(cluster: ClusterView, planner: MetaPlanner) {
    this.cluster = cluster;
    this.planner = planner;
    this.roundAfter(balanceRules.lookMs);
  }

  onMetaLeader(leads: boolean): void {
    this.endTerm();
    if (leads) this.term = new BalanceTerm(this.cluster, this.planner);
  }

  onEvacuate(peer: PeerId): void {
    this.term?.moves.spare(peer);
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.clear();
    this.endTerm();
  }

  private endTerm(): void {
    this.term?.end();
    this.term = undefined;
  }

  private roundAfter(ms: number): void {
    if (!this.isStopped)
      this.timer = this.cluster.js.host.timers.after(ms, () => void this.round());
  }

  private async round(): Promise<void> {
    if (this.isInCharge) this.term ??= new BalanceTerm(this.cluster, this.planner);
    else this.endTerm();
    this.roundAfter((await this.term?.round()) ?? balanceRules.lookMs);
  }

  private get isInCharge(): boolean {
    const { meta, peers, self } = this.cluster;
    const { leader } = meta.group.core;
    const isAble = (peer: PeerId): boolean => peers.table.hasFeature(peer, 'balance');
    if (!peers.table.isOnline(leader) || isAble(leader)) return meta.leads;
    const able = this.planner.members.filter((peer) => isAble(peer) && peers.table.isOnline(peer));
    return able.sort()[0] === self;
  }
}
