/**
 * All that this server has, or is to have, under the name of one stream. One round of work runs at a time, as a change
 * of the account (account-life.ts): first the stream is made or changed, then the consumers that are marked. Until all
 * of them are there, the stream keeps every message that one of them might want (`LocalAssets.knowsAll`).
 */
import { inLanes } from '../../../base/in-lanes.ts';
import { apiError } from '../../error-table.ts';
import type { JsAccount } from '../../js-account.ts';
import type { Stream } from '../../stream/stream.ts';
import type { JetStreamCluster } from '../jetstream-cluster.ts';
import type { Assignment, ConsumerAssignment } from '../meta/assignment.ts';
import type { AssetSlot } from './asset-slot.ts';
import { ConsumerSlot } from './consumer-slot.ts';
import { StreamSlot } from './stream-slot.ts';

const consumersTogether = 64;
const retryMs = { first: 1000, most: 30_000 } as const;

export class StreamSite {
  readonly cluster: JetStreamCluster;
  readonly accountName: string;
  readonly name: string;
  readonly streamSlot: StreamSlot;
  isWorking = false;
  private readonly consumers = new Map<string, ConsumerSlot>();
  private readonly marked = new Set<ConsumerSlot>();
  private isStreamMarked = false;
  private retryAfterMs: number = retryMs.first;
  private isRetryAsked = false;

  constructor(cluster: JetStreamCluster, accountName: string, name: string) {
    this.cluster = cluster;
    this.accountName = accountName;
    this.name = name;
    this.streamSlot = new StreamSlot(this);
  }

  get isMarked(): boolean {
    return this.isStreamMarked || this.marked.size > 0;
  }

  get isEmpty(): boolean {
    return this.consumers.size === 0 && this.streamSlot.isEmpty;
  }

  slots(): AssetSlot[] {
    return [this.streamSlot, ...this.consumers.values()];
  }

  assignedConsumers(): ConsumerAssignment[] {
    return [...this.cluster.meta.applied.consumers(this.accountName, this.name)];
  }

  find(assignment: Assignment): AssetSlot | undefined {
    return assignment.kind === 'stream' ? this.streamSlot : this.consumers.get(assignment.name);
  }

  mark(assignment: Assignment): AssetSlot {
    const stream = this.streamSlot.running?.stream;
    if (stream !== undefined) this.cluster.assets.complete.delete(stream);
    if (assignment.kind === 'stream' || assignment.unsupported !== undefined) this.markStream();
    return assignment.kind === 'stream' ? this.streamSlot : this.markConsumer(assignment.name);
  }

  /** With all of its consumers. */
  markStream(): void {
    this.isStreamMarked = true;
  }

  private markConsumer(name: string): ConsumerSlot {
    const slot = this.consumers.get(name) ?? new ConsumerSlot(this, name);
    this.consumers.set(name, slot);
    this.marked.add(slot);
    return slot;
  }

  /** One round. Never rejects. */
  async work(): Promise<void> {
    const { js, host } = this.cluster;
    this.isWorking = true;
    try {
      if (js.account(this.accountName) === undefined) await host.lookUpAccount(this.accountName);
      const account = js.account(this.accountName);
      if (account === undefined) await this.followWithoutAccount();
      else await account.life.change(this.name, () => this.follow(account));
    } catch (error) {
      this.isStreamMarked = false;
      this.marked.clear();
      for (const slot of this.slots()) slot.fail(error);
    }
    this.isWorking = false;
  }

  /** Nothing can run. But the streams of an account that was deleted can be purged. */
  private async followWithoutAccount(): Promise<void> {
    const { streamSlot, accountName, name } = this;
    if (!streamSlot.isRemoved || !this.mayFollow) throw apiError('JSNotEnabledForAccount');
    this.isStreamMarked = false;
    await streamSlot.attempt(async () => {
      await this.cluster.assets.strays.removeUnserved(accountName, name);
      streamSlot.forgetOrders();
    });
    for (const slot of [...this.consumers.values()]) await this.followConsumer(slot, undefined);
  }

  private get mayFollow(): boolean {
    return this.cluster.meta.isSteady && !this.cluster.isStopped;
  }

  private async follow(account: JsAccount): Promise<void> {
    const { streamSlot, isStreamMarked } = this;
    if (!this.mayFollow) return;
    this.isStreamMarked = false;
    if (isStreamMarked) {
      await streamSlot.attempt(() => streamSlot.follow(account));
      const local = streamSlot.running?.stream.consumers.listed() ?? [];
      for (const { name } of [...this.assignedConsumers(), ...local, ...this.consumers.values()])
        this.markConsumer(name);
    }
    const stream = streamSlot.running?.stream;
    await inLanes([...this.marked], consumersTogether, (slot) => this.followConsumer(slot, stream));
    if (stream !== undefined && !this.isMarked) this.noteComplete(stream);
  }

  private async followConsumer(slot: ConsumerSlot, stream: Stream | undefined): Promise<void> {
    // The assignments may be those of another stream of the name by now.
    if (this.isStreamMarked || !this.mayFollow) return;
    this.marked.delete(slot);
    await slot.attempt(() => slot.follow(stream));
    if (slot.isEmpty && !this.marked.has(slot)) this.consumers.delete(slot.name);
  }

  private noteComplete(stream: Stream): void {
    if (this.streamSlot.restore !== undefined) return;
    const matters = stream.config.retention !== 'limits';
    if (
      matters &&
      this.assignedConsumers().some(({ name }) => stream.consumers.get(name) === undefined)
    )
      return;
    this.cluster.assets.complete.add(stream);
    stream.consumers.onKnown();
  }

  /** Something has failed. */
  async retryLater(): Promise<void> {
    if (this.isRetryAsked) return;
    this.isRetryAsked = true;
    await this.cluster.delays.wait(this.retryAfterMs);
    this.isRetryAsked = false;
    this.retryAfterMs = Math.min(this.retryAfterMs * 2, retryMs.most);
    this.cluster.assets.revisit(this.accountName, this.name);
  }
}
