/**
 * The meta leader decides how each restore ends. The assignment of the stream names the receiving server in
 * `tnatsd_restoring`, and while it does, clients cannot use the stream. The leader clears that mark when the receiver
 * reports that everything is in place, and removes the stream when the receiver falls silent. Both are entries of one
 * log, so exactly one of them takes effect, and a new leader finds the open restores in the assignments.
 */
import { Buffer } from 'node:buffer';
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import {
  accountOf,
  isBeingRestored,
  labelOf,
  type MetaOp,
  type StreamAssignment,
} from '../group/assignment.ts';
import { withGroup } from '../peers/desired-group.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'meta'>;

const subject = '$SYS.JSC.STREAM.ASSIGNMENT.TNATSD_RESTORE';
export const reportEveryMs = 1000;
const silenceMsMax = 15_000;

export function reportRestore(
  { system }: Pick<ClusterView, 'system'>,
  assignment: StreamAssignment,
  state: 'running' | 'finished' | 'failed',
): void {
  const { stream, sync } = assignment;
  const report = { account: accountOf(assignment), stream, sync, state };
  system.publish(subject, Buffer.from(JSON.stringify(report)));
}

export class UnfinishedRestores implements ClusterPart {
  private readonly cluster: ClusterView;
  /** By `sync`, which tells a stream from others that had its name. */
  private readonly timers = new Map<string, Timer>();
  private sub: Subscription | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  onMetaLeader(leads: boolean): void {
    const { system, meta } = this.cluster;
    this.stop();
    if (!leads) return;
    this.sub = system.subscribe(subject, (_subject, _reply, _header, payload) =>
      this.processReport(payload),
    );
    for (const assignment of meta.proposed.all()) this.onProposed({ op: 'assign', assignment });
  }

  onProposed({ op, assignment }: MetaOp): void {
    if (op === 'assign' && assignment.kind === 'stream' && isBeingRestored(assignment))
      this.watch(assignment);
  }

  stop(): void {
    if (this.sub !== undefined) this.cluster.system.unsubscribe(this.sub);
    this.sub = undefined;
    for (const timer of this.timers.values()) timer.clear();
    this.timers.clear();
  }

  private find(account: string, stream: string, sync: unknown): StreamAssignment | undefined {
    const assignment = this.cluster.meta.proposed.stream(account, stream);
    return isBeingRestored(assignment) && assignment?.sync === sync ? assignment : undefined;
  }

  private watch(assignment: StreamAssignment): void {
    const { stream, sync } = assignment;
    const onSilence = (): void => {
      this.timers.delete(sync);
      const current = this.find(accountOf(assignment), stream, sync);
      if (current !== undefined) this.withdraw(current);
    };
    this.timers.get(sync)?.clear();
    this.timers.set(sync, this.cluster.js.host.timers.after(silenceMsMax, onSilence));
  }

  private processReport(payload: Buffer): void {
    const { account, stream, sync, state } = parseObject(payload.toString()) ?? {};
    const assignment = this.find(textOf(account), textOf(stream), sync);
    if (assignment === undefined) return;
    if (state === 'running') this.watch(assignment);
    else if (state === 'finished') this.finish(assignment);
    else if (state === 'failed') this.withdraw(assignment);
  }

  private finish(assignment: StreamAssignment): void {
    // With `scale_up`, the receiver would still count as the only server that has the messages.
    const copied = withGroup(assignment, { ...assignment.group, scale_up: undefined });
    const finished = { ...copied, tnatsd_restoring: undefined };
    this.cluster.meta.propose({ op: 'assign', assignment: finished });
  }

  private withdraw(assignment: StreamAssignment): void {
    const { meta, js } = this.cluster;
    if (meta.propose({ op: 'remove', assignment: { ...assignment, reply: undefined } })) {
      js.host.logger.warn(
        `The restore of stream '${labelOf(assignment)}' did not finish, so the stream is removed. Restore it again`,
      );
    } else this.watch(assignment);
  }
}
