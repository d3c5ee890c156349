/** One name of a stream or consumer on this server: what runs under it, who waits for an answer, and why it failed. */

import { errorText } from '../../../base/error-text.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { type MetaPosition, noPosition } from '../../replication/replica.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { Assignment, MetaOp } from '../group/assignment.ts';
import type { OpOrigin } from '../group/assignment-follower.ts';
import { beginsAgain, isLasting } from '../loss/given-up.ts';
import { MissingData } from '../loss/missing-data.ts';
import { History } from '../reconcile/history.ts';
import { PendingResponses } from './pending-responses.ts';
import type { RunningAsset } from './running-asset.ts';

export interface RecordParts<A extends Assignment> {
  readonly account: string;
  /** As the log names it. */
  readonly label: string;
  /** To whatever servers. */
  assigned(): A | undefined;
  retryLater(): void;
}

export class AssetRecord<A extends Assignment = Assignment> {
  readonly cluster: ClusterContext;
  readonly responses: PendingResponses;
  readonly history: History;
  running: RunningAsset | undefined;
  error: string | undefined;
  /** The last attempt has found no files of a stream that only this server had. */
  isMissing = false;
  /** Of the last op about it, or of a snapshot that has that op. */
  assignedAt: MetaPosition = noPosition;
  /** The name of a group that was assigned a moment ago, and has not been opened here. */
  newGroup: string | undefined;
  /** Its files wait for the cluster to adopt them. */
  isOffered = false;
  private readonly parts: RecordParts<A>;
  private infoSub: Subscription | undefined;

  constructor(cluster: ClusterContext, parts: RecordParts<A>) {
    this.cluster = cluster;
    this.parts = parts;
    this.responses = new PendingResponses(cluster);
    this.history = new History(cluster.self);
  }

  get label(): string {
    return this.parts.label;
  }

  get assigned(): A | undefined {
    return this.parts.assigned();
  }

  /** What this server is to run. */
  get wanted(): A | undefined {
    const { assigned } = this;
    return assigned?.group.peers.includes(this.cluster.self) ? assigned : undefined;
  }

  get isEmpty(): boolean {
    return (
      (this.running ?? this.wanted ?? this.infoSub) === undefined &&
      !this.history.hasEnded &&
      !this.isOffered
    );
  }

  note(op: MetaOp, before: Assignment | undefined, origin: OpOrigin): void {
    const { group } = op.assignment;
    this.assignedAt = this.cluster.meta.position;
    const isMember = group.peers.includes(this.cluster.self);
    if (isMember && origin.age !== 'replayed')
      this.responses.add(op, before, this.running, origin.age === 'news');
    if (origin.age === 'news' && group.name !== before?.group.name)
      this.newGroup = isMember ? group.name : undefined;
    const isTakenOver = isMember && origin.age !== 'replayed' && before !== undefined;
    if (isTakenOver && isLasting(op.assignment) && beginsAgain(before, op.assignment))
      this.cluster.losses.add('consumer removal', op.assignment);
    this.history.onApplied(op, before, origin);
  }

  /** `work` resolves with false when it has to be done again. Never rejects. */
  async attempt(work: () => Promise<boolean>): Promise<boolean> {
    const pending = this.responses.pending();
    try {
      this.listen();
      if (!(await work())) return false;
      this.listen();
      this.error = undefined;
      this.isMissing = false;
      this.responses.onFollowed(pending, this.running);
    } catch (error) {
      this.fail(error);
    }
    return true;
  }

  fail(error: unknown): void {
    const { cluster, parts } = this;
    if (cluster.isStopped) return;
    this.listen();
    this.responses.onFailed(error);
    // An account that comes has its streams looked at.
    if (this.wanted === undefined && cluster.js.account(parts.account) === undefined) return;
    const failure = errorText(error);
    if (failure !== this.error)
      cluster.js.host.logger.warn(
        `JetStream cluster could not apply the assignment of '${parts.label}': ${failure}`,
      );
    this.error = failure;
    this.isMissing = error instanceof MissingData;
    parts.retryLater();
  }

  retryLater(): void {
    this.parts.retryLater();
  }

  /** For questions of other servers, as long as it is assigned to this one. */
  private listen(): void {
    const { wanted, cluster } = this;
    if (wanted !== undefined) this.infoSub ??= cluster.infos.serve(wanted);
    else if (this.infoSub !== undefined) {
      cluster.system.unsubscribe(this.infoSub);
      this.infoSub = undefined;
    }
  }

  /** What ran here has stopped, or is about to. */
  release(): void {
    const { running } = this;
    this.running = undefined;
    if (running !== undefined) this.cluster.notify((part) => part.onAssetGone?.(running));
  }
}
