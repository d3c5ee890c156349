/** Makes, changes and ends the consumer of one name on this server. */
import { consumerStateOf } from '../../backup/restored-consumer.ts';
import { sameConsumerConfig } from '../../config/check-consumer-update.ts';
import { consumerConfigOf } from '../../config/decode-config.ts';
import { updateConsumer } from '../../consumer/add-consumer.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { toldConfig } from '../../consumer/consumer-definition.ts';
import type { Stream } from '../../stream/stream.ts';
import type { ConsumerAssignment } from '../meta/assignment.ts';
import { AssetSlot, checkNames, createdNsOf, type Fate } from './asset-slot.ts';
import { RunningAsset } from './running-asset.ts';
import type { StreamSite } from './stream-site.ts';

export class ConsumerSlot extends AssetSlot<ConsumerAssignment> {
  readonly name: string;

  constructor(site: StreamSite, name: string) {
    super(site);
    this.name = name;
  }

  protected override get assigned(): ConsumerAssignment | undefined {
    return this.cluster.meta.applied.consumer(this.site.accountName, this.site.name, this.name);
  }

  /** `stream`: undefined while none runs here. */
  async follow(stream: Stream | undefined): Promise<void> {
    const { wanted, name } = this;
    const found = stream?.consumers.get(name);
    const isRestored = this.site.streamSlot.restore !== undefined && this.running === undefined;
    if (isRestored && this.assigned === undefined) return;
    const fate = this.judge(found?.createdNs);
    if (stream === undefined || fate === 'unknown') return;
    if (found !== undefined && fate !== 'kept') await this.end(found, isRestored ? 'moved' : fate);
    const offline = stream.consumers.offline.get(name);
    if (offline !== undefined) {
      // What cannot be read here comes back from the others, if there are any.
      if (wanted?.group.peers.length === 1) throw new Error(offline);
      await this.cluster.assets.strays.putConsumerAside(stream, name, wanted?.group.name);
      stream.consumers.offline.delete(name);
    }
    if (wanted !== undefined) await this.run(stream, wanted);
  }

  private async run(stream: Stream, wanted: ConsumerAssignment): Promise<void> {
    const found = stream.consumers.get(this.name);
    const consumer = found ?? (await this.make(stream, wanted));
    const running =
      this.running ??
      new RunningAsset(this, wanted, { stream, consumer, wasThere: found !== undefined });
    this.running = running;
    consumer.clusterInfo = () => this.cluster.peers.clusterInfo(running.assignment);
    if (!sameConsumerConfig(toldConfig(wanted.config), toldConfig(consumer.config)))
      await updateConsumer(consumer, wanted.config);
    await running.follow(wanted);
  }

  private make({ consumers }: Stream, wanted: ConsumerAssignment): Promise<Consumer> {
    checkNames(wanted);
    const state = wanted.state && consumerStateOf(JSON.parse(wanted.state.text));
    return consumers.create(consumerConfigOf(wanted.config), {
      name: this.name,
      createdNs: createdNsOf(wanted),
      state,
    });
  }

  private async end(consumer: Consumer, fate: Fate): Promise<void> {
    if (fate === 'stray' && consumer.config.durable_name !== undefined)
      await this.cluster.assets.strays.keepCopyOf(consumer);
    if (fate === 'moved') await consumer.replica?.group.stepDown();
    this.release();
    await consumer.stream.consumers.delete(consumer, fate !== 'removed');
  }
}
