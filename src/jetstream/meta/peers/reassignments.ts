/** What the meta leader does unasked by clients: it records the progress of changing groups, and heals streams. */

import type { Timer } from '../../../platform/clock.ts';
import { inTurns, type Pieces, workTurns } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { accountOf, labelOf, type MetaOp, type StreamAssignment } from '../group/assignment.ts';
import { involvedPeers } from '../place/peer-sets.ts';
import type { Planner } from '../place/place-group.ts';
import { decodeReport, reportSubjects } from './progress-report.ts';
import { recordConsumerProgress, recordStreamProgress } from './record-progress.ts';
import { healStream, isStranded, replaceInStream, withConsumers } from './replace-peers.ts';
import { decodeRestartRequest, restartChange, restartSubject } from './restart-change.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'meta' | 'changes' | 'notify'>;

/** Servers that come together are heard before one of them gets everything. */
const healAfterMs = 250;
/** So many are looked at in one piece of work. */
const pieceStreams = 128;
const commitMs = 1000;

export class Reassignments implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly planner: Planner;
  private subs: Subscription[] = [];
  private timer: Timer | undefined;
  private healing: readonly StreamAssignment[] | undefined;

  constructor(cluster: ClusterView, planner: Planner) {
    this.cluster = cluster;
    this.planner = planner;
  }

  onMetaLeader(leads: boolean): void {
    this.stop();
    if (!leads) return;
    this.subs = Object.values(reportSubjects).map((subject) =>
      this.cluster.system.subscribe(subject, (_subject, _reply, _header, payload) =>
        this.processReport(payload),
      ),
    );
    this.subs.push(
      this.cluster.system.subscribe(restartSubject, (_subject, reply, _header, payload) => {
        this.processRestart(payload);
        if (reply !== '') void this.confirm(reply);
      }),
    );
    this.healSoon();
  }

  onMetaPeer(): void {
    this.healSoon();
  }

  stop(): void {
    for (const sub of this.subs.splice(0)) this.cluster.system.unsubscribe(sub);
    this.healing = undefined;
    this.timer?.clear();
    this.timer = undefined;
  }

  healSoon(): void {
    if (!this.cluster.meta.leads) return;
    this.timer ??= this.cluster.js.host.timers.after(healAfterMs, () => {
      this.timer = undefined;
      this.healing = this.streams();
      void inTurns(workTurns(this.cluster.js.host.scheduler), this.healEach(this.healing));
    });
  }

  /** Ends early when this server stops leading, or has begun again. */
  private *healEach(streams: readonly StreamAssignment[]): Pieces<void> {
    for (const [i, listed] of streams.entries()) {
      if (i > 0 && i % pieceStreams === 0) yield;
      if (this.healing !== streams) return;
      const stream = this.cluster.meta.proposed.stream(accountOf(listed), listed.stream);
      if (stream !== undefined && stream.unsupported === undefined) this.heal(stream);
    }
    this.healing = undefined;
  }

  private heal(stream: StreamAssignment): void {
    if (isStranded(this.planner, stream)) {
      this.cluster.js.host.logger.warn(
        `JetStream stream '${labelOf(stream)}' is offline, because its last copy is on a removed server. Let that server join again, or delete the stream`,
      );
    } else this.propose(healStream(this.planner, stream));
  }

  /** Those that a server runs, or is to run. */
  streamsOf(peer: PeerId): StreamAssignment[] {
    return this.streams().filter(({ group }) => involvedPeers(group).includes(peer));
  }

  /** Begins to move them off the server, as far as they have anywhere to go. */
  evacuate(peer: PeerId, streams: readonly StreamAssignment[]): void {
    this.cluster.notify((part) => part.onEvacuate?.(peer));
    for (const stream of streams) {
      const next = replaceInStream(this.planner, stream, peer, 'evacuate');
      if (next !== undefined) this.propose(withConsumers(this.planner, next));
    }
  }

  private streams(): StreamAssignment[] {
    return [...this.cluster.meta.proposed.all()]
      .filter((one) => one.kind === 'stream')
      .filter((one) => one.unsupported === undefined);
  }

  private propose(ops: readonly MetaOp[]): void {
    for (const op of ops) this.cluster.meta.propose(op);
  }

  private processRestart(payload: Buffer): void {
    const { proposed, leads } = this.cluster.meta;
    const request = decodeRestartRequest(payload);
    if (request === undefined || !leads) return;
    const stream = proposed.stream(request.account, request.stream);
    const asset = proposed.find(request.account, request.stream, request.consumer);
    if (stream === undefined || asset === undefined || stream.unsupported || asset.unsupported)
      return;
    this.propose(restartChange(this.planner, stream, asset, request));
    if (proposed.current(asset)?.group.name === asset.group.name) return;
    const why =
      request.reason === 'stalled'
        ? 'its other server does not respond'
        : 'its servers have lost what they had in memory';
    this.cluster.js.host.logger.warn(
      `JetStream ${asset.kind} '${labelOf(asset)}' begins its change of servers again, because ${why}`,
    );
  }

  private async confirm(reply: string): Promise<void> {
    const { meta, changes, system } = this.cluster;
    if ((await changes.until(meta.appliedAll(), commitMs)) && meta.leads)
      system.publish(reply, Buffer.alloc(0));
  }

  private processReport(payload: Buffer): void {
    const { proposed, leads } = this.cluster.meta;
    const report = decodeReport(payload);
    if (report === undefined || !leads) return;
    const stream = proposed.stream(report.account, report.stream);
    if (stream === undefined || stream.unsupported !== undefined) return;
    if (report.consumer === undefined) {
      this.propose(recordStreamProgress(this.planner, stream, report));
      return;
    }
    const consumer = proposed.consumer(report.account, report.stream, report.consumer);
    if (consumer === undefined || consumer.unsupported !== undefined) return;
    this.propose(recordConsumerProgress(this.planner, stream, consumer, report));
  }
}
