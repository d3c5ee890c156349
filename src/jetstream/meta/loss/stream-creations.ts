/**
 * Tells a stream whose files were lost from one that was assigned and never created, for example because its server was down.
 * The files cannot say that, so the meta group does. The assignment of a new stream on disk has the mark `tnatsd_creating`, and
 * the meta leader clears it when the stream's leader reports that it runs. A server that does not know the mark drops it, so its
 * absence errs on the safe side.
 *
 * When an operator accepts a loss, the stream is assigned again as a new one with the same consumers. So mirrors notice the new
 * history, and files that turn up later go to quarantine instead of replacing it.
 */
import { Buffer } from 'node:buffer';
import { parseObject, textOf } from '../../../base/foreign-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { createdNsOf } from '../group/asset-id.ts';
import { accountOf, isBeingRestored, type StreamAssignment } from '../group/assignment.ts';
import { withGroup } from '../peers/desired-group.ts';
import { holdersOf } from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';
import { newGroupName } from '../place/place-group.ts';
import type { Tenure } from '../reconcile/facts.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'system' | 'meta' | 'peers' | 'assets' | 'changes' | 'progress'
>;

const subject = '$JSC.TNATSD.CREATION';
const againAfterMs = 1000;
const beginWithinMs = 4000;

/** Servers without the feature would never report the stream. */
export function markedAsCreating(table: PeerTable, stream: StreamAssignment): StreamAssignment {
  const { store, peers } = stream.group;
  const isMarked =
    store === 'file' && peers.every((peer) => table.hasFeature(peer, 'creation_mark'));
  return isMarked ? { ...stream, tnatsd_creating: true } : stream;
}

export class StreamCreations implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly startMs: number;
  /** The streams that this server leads, and whose mark is not cleared yet. */
  private readonly unconfirmed = new Set<LocalAsset>();
  private wasMetaLogSound = false;
  private timer: Timer | undefined;
  private sub: Subscription | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    this.startMs = cluster.js.host.clock.monotonicMs();
  }

  /** Call it before the meta group starts. */
  start(): void {
    this.wasMetaLogSound = !this.cluster.meta.group.core.isInDoubt;
  }

  stop(): void {
    this.timer?.clear();
    this.onMetaLeader(false);
  }

  // ---- what the mark says ----

  isKnownAsCreated(stream: StreamAssignment): boolean {
    return stream.tnatsd_creating !== true && !isBeingRestored(stream) && this.doAllServersMark;
  }

  /** For a stream that was assigned to this server before it caught up with the meta leader. */
  mayBeUncreated(stream: StreamAssignment, tenure: Tenure | undefined): boolean {
    if (stream.tnatsd_creating === true || isBeingRestored(stream)) return true;
    const { js, progress } = this.cluster;
    if (this.doAllServersMark && !progress.isFirstRun) return false;
    // A meta leader of another version may have left the mark out. Then only this server's own past can tell.
    if (this.wasMetaLogSound && tenure?.began === 'afterStart') return true;
    const { clock } = js.host;
    const ageMs = Number(clock.nowNs() - createdNsOf(stream)) / 1e6;
    return !this.doAllServersMark && ageMs < clock.monotonicMs() - this.startMs;
  }

  private get doAllServersMark(): boolean {
    const { meta, peers } = this.cluster;
    return meta.group.core.members.peers.every((peer) =>
      peers.table.hasFeature(peer, 'creation_mark'),
    );
  }

  // ---- the server of a stream ----

  onAssetChange(asset: LocalAsset): void {
    if (!isUnconfirmed(asset)) this.unconfirmed.delete(asset);
    else if (!this.unconfirmed.has(asset)) this.reportCreated(asset);
  }

  onAssetLeader(asset: LocalAsset): void {
    this.onAssetChange(asset);
  }

  onAssetGone(asset: LocalAsset): void {
    this.unconfirmed.delete(asset);
  }

  private reportCreated(asset: LocalAsset): void {
    if (asset.assignment.kind === 'stream') this.send(asset.assignment, 'created');
    this.unconfirmed.add(asset);
    this.timer ??= this.cluster.js.host.timers.after(againAfterMs, () => {
      this.timer = undefined;
      for (const one of [...this.unconfirmed]) this.reportCreated(one);
    });
  }

  /** Resolves when an empty stream runs in the place of one whose files are missing. Rejects with the reason why not. */
  async beginAgain(lost: StreamAssignment): Promise<void> {
    const { js, assets, changes } = this.cluster;
    const parts = js.account(accountOf(lost))?.storeParts(lost.stream);
    if (parts !== undefined && (await parts.disk.stat(parts.directory)) !== undefined)
      throw new Error(`${parts.directory} is back: restart ${js.host.serverName} to serve it`);
    this.send(lost, 'lost');
    if (await changes.until(() => assets.of(lost) !== undefined, beginWithinMs)) return;
    throw new Error(
      'the meta leader has not assigned the stream again: make sure that a tnatsd of this version leads, and repeat the command',
    );
  }

  private send(assignment: StreamAssignment, state: 'created' | 'lost'): void {
    const { stream, sync } = assignment;
    const report = { account: accountOf(assignment), stream, sync, state };
    this.cluster.system.publish(subject, Buffer.from(JSON.stringify(report)));
  }

  // ---- the meta leader ----

  onMetaLeader(leads: boolean): void {
    const { system } = this.cluster;
    if (this.sub !== undefined) system.unsubscribe(this.sub);
    this.sub = leads
      ? system.subscribe(subject, (_subject, _reply, _header, report) => this.process(report))
      : undefined;
  }

  private process(report: Buffer): void {
    const { meta } = this.cluster;
    const { account, stream, sync, state } = parseObject(report.toString()) ?? {};
    const known = meta.proposed.stream(textOf(account), textOf(stream));
    if (known === undefined || known.sync !== sync) return;
    if (state === 'created' && known.tnatsd_creating === true) {
      const assignment = { ...withGroup(known, known.group), tnatsd_creating: undefined };
      meta.propose({ op: 'assign', assignment });
    } else if (state === 'lost' && holdersOf(known.group).length === 1)
      meta.propose({ op: 'assign', assignment: this.renewed(known) });
  }

  private renewed(lost: StreamAssignment): StreamAssignment {
    const { js, peers } = this.cluster;
    const { planner } = peers;
    const { desired } = lost.group;
    const group = {
      ...lost.group,
      name: newGroupName(planner, 'stream', lost.group),
      desired: desired && { ...desired, id: planner.newId(), term: undefined },
    };
    return {
      ...withGroup(lost, group),
      created: rfc3339(js.host.clock.nowNs()),
      sync: `$JSC.SYNC.${nameHash(planner.newId())}`,
      tnatsd_creating: true,
    };
  }
}

function isUnconfirmed({ assignment, leads }: LocalAsset): boolean {
  return leads && assignment.kind === 'stream' && assignment.tnatsd_creating === true;
}
