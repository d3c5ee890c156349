/** What every server does for the balancer: it reports its counters, and transfers leadership when it is asked to. */
import { parseObject } from '../../../base/foreign-json.ts';
import { tnatsdVersion } from '../../../base/version.ts';
import { inTurns, type Pieces, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { isReadyToLead } from '../peers/step-down.ts';
import { without } from '../place/peer-sets.ts';
import type { ClusterStatus } from '../status/cluster-status.ts';
import { balanceRules } from './balance-rules.ts';
import {
  decodeLeadRequest,
  decodeLoadRequest,
  type GroupReport,
  groupsPerPart,
  type LeadRequest,
  type LoadRequest,
  leadSubject,
  loadSubject,
  type ServerReport,
} from './load-report.ts';
import { OwnDrain } from './own-drain.ts';
import { SlowServer } from './slow-server.ts';

type ClusterView = Pick<
  ClusterContext,
  | 'js'
  | 'host'
  | 'self'
  | 'system'
  | 'meta'
  | 'assets'
  | 'peers'
  | 'groups'
  | 'add'
  | 'handovers'
  | 'isStopped'
>;

export class BalanceMember {
  readonly drain: OwnDrain;
  private readonly cluster: ClusterView;
  private readonly status: ClusterStatus;
  private readonly slow: SlowServer;
  /** Every server notes the restarts that it sees, because the balancer's own server may be the next to restart. */
  private readonly restartedMs = new Map<PeerId, number>();
  private isReporting = false;

  constructor(cluster: ClusterView, status: ClusterStatus) {
    const { system, self } = cluster;
    this.cluster = cluster;
    this.status = status;
    this.drain = new OwnDrain(cluster);
    this.slow = cluster.add(new SlowServer(cluster));
    system.subscribe(loadSubject(self), (_subject, reply, _header, payload) => {
      void this.processLoad(decodeLoadRequest(parseObject(payload.toString()) ?? {}), reply);
    });
    system.subscribe(leadSubject(self), (_subject, _reply, _header, payload) =>
      this.processLead(decodeLeadRequest(parseObject(payload.toString()) ?? {})),
    );
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  onRestarted(peer: PeerId): void {
    if (this.cluster.meta.group.core.members.peers.includes(peer))
      this.restartedMs.set(peer, this.nowMs);
  }

  private processLead({ account, stream, consumer, to }: LeadRequest): void {
    const { meta, assets, self, handovers } = this.cluster;
    const assignment = meta.applied.find(account, stream, consumer);
    if (assignment === undefined || assignment.group.desired !== undefined) return;
    const asset = assets.of(assignment);
    if (asset?.leads && asset.replica && to !== self && this.isReady(asset, to))
      void handovers.handOver(asset.replica.group, [to], asset);
  }

  private async processLoad(
    { served, drainError, isInUse }: LoadRequest,
    reply: string,
  ): Promise<void> {
    const { js, isStopped } = this.cluster;
    if (reply === '' || isStopped) return;
    for (const peer of this.returned()) if (served.includes(peer)) this.restartedMs.delete(peer);
    if (this.isReporting) return;
    this.drain.onLook(drainError, isInUse);
    this.isReporting = true;
    await inTurns(workTurns(js.host.scheduler), this.report(reply));
    this.isReporting = false;
  }

  private *report(reply: string): Pieces<void> {
    const { cluster } = this;
    const groups: GroupReport[] = [];
    let part = 0;
    let seen = 0;
    const send = (server?: ServerReport): void => {
      const body = JSON.stringify({ part: part++, groups: groups.splice(0), server });
      cluster.system.publish(reply, Buffer.from(body));
    };
    for (const asset of cluster.assets.all()) {
      if (this.isReportedHere(asset)) groups.push(this.groupReport(asset));
      if (++seen % groupsPerPart !== 0) continue;
      send();
      yield;
      if (cluster.isStopped) return;
    }
    send({
      version: tnatsdVersion,
      isHealthy:
        this.status.metaError === undefined && !cluster.js.hangError && !this.slow.isRelieved,
      isDraining: this.drain.isOn,
      busyMs: Math.round(cluster.host.busyMs()),
      returned: this.returned(),
    });
  }

  /** Followers speak for a leader that cannot report. A new replica reports how far it has come. */
  private isReportedHere({ leads, assignment, replica }: LocalAsset): boolean {
    const { self, peers } = this.cluster;
    if (leads || assignment.group.desired?.tnatsd_to === self) return true;
    const leader = replica?.group.core.leader ?? '';
    return leader !== '' && !peers.table.hasFeature(leader, 'balance');
  }

  private groupReport(asset: LocalAsset): GroupReport {
    const { assignment, stream, consumer, replica, leads } = asset;
    const { self } = this.cluster;
    const state = consumer === undefined ? stream.store.state() : undefined;
    const followers = leads ? without(assignment.group.peers, [self]) : [];
    return {
      name: assignment.group.name,
      leader: replica?.group.core.leader ?? self,
      count: state?.lastSequence ?? consumer!.state.deliveredConsumer,
      msgs: state?.msgs ?? 0,
      bytes: state ? (stream.offload?.localBytes ?? state.bytes) : 0,
      behind: followers.filter((peer) => !this.isReady(asset, peer)),
    };
  }

  private isReady({ replica, stream }: LocalAsset, peer: PeerId): boolean {
    if (replica === undefined) return false;
    const { core } = replica.group;
    const lag = core.lastIndex - (core.progressOf(peer)?.matchIndex ?? 0);
    return lag <= balanceRules.lagMax && isReadyToLead(replica.group, peer, this.nowMs, stream);
  }

  private returned(): PeerId[] {
    const due: PeerId[] = [];
    for (const [peer, atMs] of this.restartedMs) {
      if (this.nowMs - atMs > balanceRules.returnUntilMs) this.restartedMs.delete(peer);
      else if (this.nowMs - atMs >= balanceRules.returnAfterMs) due.push(peer);
    }
    return due;
  }
}
