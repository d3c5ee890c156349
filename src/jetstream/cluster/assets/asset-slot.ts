/**
 * The place of one stream or consumer on this server: what runs there, and what the log has said of its name.
 *
 * Data is deleted only on an order: an op that removes it, or that takes this server out of a group in which another
 * holder stays. Whatever else has no assignment is a stray, and is put aside.
 */
import { errorText } from '../../../base/error-text.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { isAssetName } from '../../config/asset-names.ts';
import type { JetStreamCluster } from '../jetstream-cluster.ts';
import { type Assignment, labelOf, type MetaOp } from '../meta/assignment.ts';
import { isSameAsset } from '../meta/assignments.ts';
import type { OpAge } from '../meta/meta-group.ts';
import { OwedAnswers } from './owed-answers.ts';
import type { RunningAsset } from './running-asset.ts';
import type { StreamSite } from './stream-site.ts';

/** Of what is here. `removed`: from the cluster. `moved`: to other servers. `unknown`: the leader has to be heard first. */
export type Fate = 'kept' | 'removed' | 'moved' | 'stray' | 'unknown';

export const createdNsOf = ({ created }: Assignment): bigint => parseRfc3339(created) ?? 0n;

/** Orders that were not looked at; the oldest are about what is here. */
const ordersMax = 64;

export abstract class AssetSlot<Assigned extends Assignment = Assignment> {
  readonly cluster: JetStreamCluster;
  readonly answers: OwedAnswers;
  running: RunningAsset | undefined;
  problem: string | undefined;
  /** The name of a group that was assigned a moment ago, and has not been opened here. */
  newGroup: string | undefined;
  protected readonly site: StreamSite;
  private orders: { readonly of: Assignment; readonly fate: 'removed' | 'moved' }[] = [];
  private infoSub: Subscription | undefined;

  constructor(site: StreamSite) {
    this.site = site;
    this.cluster = site.cluster;
    this.answers = new OwedAnswers(site.cluster);
  }

  /** To whatever servers. */
  protected abstract get assigned(): Assigned | undefined;

  /** What this server is to run. */
  get wanted(): Assigned | undefined {
    const { assigned } = this;
    return assigned?.group.peers.includes(this.cluster.self) ? assigned : undefined;
  }

  get isEmpty(): boolean {
    return (this.running ?? this.wanted) === undefined && this.orders.length === 0;
  }

  /** The last that was said of its name is that it is deleted. */
  get isRemoved(): boolean {
    return this.assigned === undefined && this.orders.at(-1)?.fate === 'removed';
  }

  forgetOrders(): void {
    this.orders = [];
  }

  note(op: MetaOp, before: Assignment | undefined, age: OpAge): void {
    const { self } = this.cluster;
    const { group } = op.assignment;
    const isMember = group.peers.includes(self);
    if (isMember && age !== 'replayed') this.answers.add(op, before, this.running);
    if (age === 'news' && group.name !== before?.group.name)
      this.newGroup = isMember ? group.name : undefined;
    if (before === undefined || this.orders.length >= ordersMax) return;
    if (op.op === 'remove') this.orders.push({ of: before, fate: 'removed' });
    else if (!isMember && before.group.peers.includes(self) && isSameAsset(before, op.assignment)) {
      const holders = before.group.desired?.members ?? before.group.peers;
      if (holders.some((peer) => group.peers.includes(peer)))
        this.orders.push({ of: before, fate: 'moved' });
    }
  }

  /** `createdNs`: of what is here; undefined when nothing is, or nothing that can be read. Uses the orders up. */
  protected judge(createdNs: bigint | undefined): Fate {
    const fate = this.fateOf(createdNs);
    if (fate !== 'unknown') this.forgetOrders();
    return fate;
  }

  private fateOf(createdNs: bigint | undefined): Fate {
    const { wanted, running, orders } = this;
    if (running !== undefined) {
      const order = orders.find(({ of }) => isSameAsset(of, running.assignment));
      return order?.fate ?? (wanted && isSameAsset(wanted, running.assignment) ? 'kept' : 'stray');
    }
    if (createdNs === undefined)
      return wanted === undefined && orders.length > 0 ? 'stray' : 'kept';
    if (wanted !== undefined && createdNsOf(wanted) === createdNs) return 'kept';
    if (!this.cluster.meta.isSure) return 'unknown';
    const order = orders.findLast(({ of }) => createdNsOf(of) === createdNs);
    // Files of a nats-server may say when they were made, which is a little later.
    const isAssigned =
      wanted !== undefined && createdNsOf(wanted) < createdNs && this.newGroup === undefined;
    return order?.fate ?? (isAssigned ? 'kept' : 'stray');
  }

  /** Never rejects. */
  async attempt(work: () => Promise<void>): Promise<void> {
    const owed = this.answers.owed();
    try {
      this.listen();
      await work();
      this.problem = undefined;
      this.answers.onFollowed(owed, this.running);
    } catch (error) {
      this.fail(error);
    }
  }

  fail(error: unknown): void {
    const { wanted, cluster, site } = this;
    if (cluster.isStopped) return;
    this.listen();
    this.answers.onFailed(error);
    // An account that comes has its streams looked at.
    if (wanted === undefined && cluster.js.account(site.accountName) === undefined) return;
    const problem = errorText(error);
    const label = wanted ? labelOf(wanted) : `${site.accountName} > ${site.name}`;
    if (problem !== this.problem)
      cluster.js.host.logger.warn(
        `JetStream cluster could not follow the assignment of '${label}': ${problem}`,
      );
    this.problem = problem;
    void site.retryLater();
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
    if (running !== undefined) this.cluster.tell((part) => part.onAssetGone?.(running));
  }
}

/** They become names of folders, and come from another server. */
export function checkNames(assignment: Assignment): void {
  const own = assignment.kind === 'stream' ? assignment.stream : assignment.name;
  if (!isAssetName(own) || !isAssetName(assignment.group.name)) throw new Error('invalid name');
}
