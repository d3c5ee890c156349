/**
 * Brings the streams and consumers of this server in line with the assignments. An op only marks what it is about;
 * the work compares what is there with what is assigned by then (stream-site.ts). So a start, a catch-up, a snapshot,
 * an account that comes late and a second try after a failure all take the same way.
 */
import type { Consumer } from '../../consumer/consumer.ts';
import type { ConsumerCluster } from '../../consumer/consumer-cluster.ts';
import type { Stream } from '../../stream/stream.ts';
import { reportUnused } from '../assign/member-requests.ts';
import type { LocalAsset } from '../cluster-part.ts';
import type { JetStreamCluster } from '../jetstream-cluster.ts';
import { type Assignment, accountOf, type MetaOp } from '../meta/assignment.ts';
import type { Assignments } from '../meta/assignments.ts';
import type { OpAge } from '../meta/meta-group.ts';
import { isOffline } from '../who-answers.ts';
import type { AssetSlot } from './asset-slot.ts';
import { answerRemoval } from './owed-answers.ts';
import { Strays } from './strays.ts';
import { StreamSite } from './stream-site.ts';

/** The name of a stream has no dot. */
const keyOf = (account: string, stream: string): string => `${stream}.${account}`;

export class LocalAssets implements ConsumerCluster {
  readonly strays: Strays;
  /** Streams of which every assigned consumer is open here. */
  readonly complete = new WeakSet<Stream>();
  private readonly cluster: JetStreamCluster;
  private readonly sites = new Map<string, StreamSite>();
  private readonly due = new Set<StreamSite>();
  /** Those that were told to wait for the meta group. */
  private readonly doubting = new Set<Stream>();

  constructor(cluster: JetStreamCluster) {
    this.cluster = cluster;
    this.strays = new Strays(cluster);
  }

  of(assignment: Assignment): LocalAsset | undefined {
    return this.slotOf(assignment)?.running;
  }

  *all(): Generator<LocalAsset> {
    for (const site of this.sites.values()) {
      for (const { running } of site.slots()) if (running !== undefined) yield running;
    }
  }

  /** Why this server has failed to follow the assignment. */
  problemOf(assignment: Assignment): string | undefined {
    return this.slotOf(assignment)?.problem;
  }

  /** Why it does not run here, and will not in a moment. */
  offlineReasonOf(assignment: Assignment): string | undefined {
    const ofStream = this.cluster.js.account(accountOf(assignment))?.offline.get(assignment.stream);
    return assignment.unsupported ?? ofStream ?? this.problemOf(assignment);
  }

  /** This server is taking the backup from which its stream is made. */
  awaitsBackup(assignment: Assignment): boolean {
    return this.siteOf(assignment)?.streamSlot.restore?.state === 'taking';
  }

  /** Its newest assignment is not followed yet. */
  isChanging(assignment: Assignment): boolean {
    const slot = this.slotOf(assignment);
    return (
      slot?.running !== undefined &&
      slot.problem === undefined &&
      slot.running.assignment !== slot.wanted
    );
  }

  private slotOf(assignment: Assignment): AssetSlot | undefined {
    return this.siteOf(assignment)?.find(assignment);
  }

  private siteOf(assignment: Assignment): StreamSite | undefined {
    return this.sites.get(keyOf(accountOf(assignment), assignment.stream));
  }

  private site(account: string, stream: string): StreamSite {
    const key = keyOf(account, stream);
    const site = this.sites.get(key) ?? new StreamSite(this.cluster, account, stream);
    this.sites.set(key, site);
    this.due.add(site);
    return site;
  }

  /** Undefined: this server has nothing to do with its stream. */
  private mark(assignment: Assignment): AssetSlot | undefined {
    const { js, self } = this.cluster;
    const { stream, group } = assignment;
    const account = accountOf(assignment);
    const isHere =
      group.peers.includes(self) ||
      this.sites.has(keyOf(account, stream)) ||
      js.account(account)?.streams.has(stream);
    return isHere ? this.site(account, stream).mark(assignment) : undefined;
  }

  // ---- what happens ----

  onApplied(op: MetaOp, before: Assignment | undefined, age: OpAge): void {
    const { cluster } = this;
    const { assignment } = op;
    this.mark(assignment)?.note(op, before, age);
    if (age === 'replayed') return;
    if (op.op === 'remove' && cluster.meta.leads && isOffline(cluster, assignment))
      answerRemoval(cluster, assignment, true);
    const account = cluster.js.account(accountOf(assignment));
    if (before === undefined && assignment.kind === 'stream' && account !== undefined) {
      cluster.js.upstreams.onStream({ name: assignment.stream, account });
    }
  }

  /** A snapshot has taken the place of `before`. */
  onReplaced(before: Assignments): void {
    for (const assignment of before.all()) this.mark(assignment);
    for (const assignment of this.cluster.meta.applied.all()) {
      this.mark(assignment)?.note(
        { op: 'assign', assignment },
        before.current(assignment),
        'replayed',
      );
    }
  }

  /** From now on what has no assignment is a stray. */
  onSure(): void {
    for (const name of this.cluster.js.accounts.keys()) this.onAccount(name);
    this.strays.sweepGroups();
  }

  onAccount(name: string): void {
    const { js, meta } = this.cluster;
    for (const stream of js.account(name)?.streams.keys() ?? [])
      this.site(name, stream).markStream();
    for (const assignment of meta.applied.streams(name)) this.mark(assignment);
    this.proceed();
  }

  /** Has a stream and its consumers looked at again. */
  revisit(account: string, stream: string): void {
    this.site(account, stream).markStream();
    this.proceed();
  }

  /** Begins the work that is due, if the assignments can be followed. */
  proceed(): void {
    const { meta, isStopped } = this.cluster;
    if (isStopped) return;
    if (!meta.isSteady) {
      if (meta.group.core.isCatchingUp) meta.lookLater();
      return;
    }
    for (const site of this.due) {
      this.due.delete(site);
      if (!site.isWorking) void site.work().then(() => this.onWorked(site));
    }
    if (!meta.isUpToDate) return;
    for (const stream of this.doubting) if (!stream.closed) stream.consumers.onKnown();
    this.doubting.clear();
  }

  private onWorked(site: StreamSite): void {
    if (site.isWorking) return;
    if (site.isMarked) {
      this.due.add(site);
      this.proceed();
    } else if (site.isEmpty) this.sites.delete(keyOf(site.accountName, site.name));
  }

  // ---- ConsumerCluster ----

  knowsAll(stream: Stream): boolean {
    if (this.cluster.meta.isUpToDate) return this.complete.has(stream);
    this.doubting.add(stream);
    return false;
  }

  onUnused({ account, stream, name }: Consumer): void {
    const assignment = this.cluster.meta.applied.consumer(account.name, stream.name, name);
    const asset = assignment && this.of(assignment);
    if (asset !== undefined) reportUnused(this.cluster, asset.assignment);
  }
}
