/** Keeps, makes, deletes and quarantines the consumer of one name, of a stream that runs on this server. */

import { storeNames } from '../../../store/format/meta-files.ts';
import { consumerStateOf } from '../../backup/restored-consumer.ts';
import { followsAssigned } from '../../config/check-consumer-update.ts';
import { consumerConfigOf } from '../../config/decode-config.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { updateConsumer } from '../../local/add-consumer.ts';
import type { Stream } from '../../local/stream.ts';
import { recordedLogOf } from '../../replication/consumer/consumer-log.ts';
import type { Quarantine } from '../../replication/quarantine.ts';
import type { AssetRecord } from '../assets/asset-record.ts';
import { RunningAsset } from '../assets/running-asset.ts';
import { createdNsOf, idOf } from '../group/asset-id.ts';
import { type Assignment, type ConsumerAssignment, checkNames } from '../group/assignment.ts';
import { consumerScope } from '../group/tombstones.ts';
import type { ClusterInfo } from '../status/cluster-info.ts';
import type { Stored } from './facts.ts';
import type { GroupFolders } from './group-folders.ts';
import type { History } from './history.ts';
import type { Deletion } from './plan.ts';
import type { Steps } from './run.ts';

export interface ConsumerStepsParts {
  readonly stream: Stream;
  /** `sync` of the stream's assignment. */
  readonly streamSync: string;
  /** The stream is being restored on this server. */
  readonly isRestoring: boolean;
  readonly name: string;
  readonly record: AssetRecord<ConsumerAssignment>;
  readonly quarantine: Quarantine;
  readonly groupFolders: GroupFolders;
  /** Called before a consumer is made without files. */
  readonly onBeginsEmpty: (wanted: ConsumerAssignment) => void;
  readonly clusterInfo: (assignment: Assignment) => ClusterInfo;
}

export class ConsumerSteps implements Steps<ConsumerAssignment> {
  readonly kind = 'consumer';
  readonly advice =
    'its files may belong to a different consumer with the same name. Delete the consumer and create it again';
  readonly history: History;
  readonly scope: string;
  private readonly parts: ConsumerStepsParts;

  constructor(parts: ConsumerStepsParts) {
    this.parts = parts;
    this.history = parts.record.history;
    this.scope = consumerScope(parts.record.label, parts.streamSync);
  }

  private get consumer(): Consumer | undefined {
    const consumer = this.parts.stream.consumers.get(this.parts.name);
    return consumer?.keeper === undefined ? consumer : undefined;
  }

  private get path(): string {
    const { stream, name } = this.parts;
    const { path } = stream.account.storeParts(stream.name);
    return `${path}/${storeNames.consumers}/${name}`;
  }

  assigned(): ConsumerAssignment | undefined {
    return this.parts.record.assigned;
  }

  async stored(): Promise<Stored | undefined> {
    const { stream, name, record, isRestoring } = this.parts;
    const { consumer } = this;
    const unreadable = stream.consumers.offline.get(name);
    if (consumer === undefined && unreadable === undefined) return undefined;
    const running = consumer && record.running;
    return {
      recorded: running && idOf(running.assignment),
      isRunning: running !== undefined,
      createdNs: consumer?.createdNs ?? 0n,
      unreadable: consumer === undefined ? unreadable : undefined,
      isEphemeral: consumer !== undefined && !consumer.config.durable_name,
      isFromBackup: isRestoring && running === undefined,
    };
  }

  /** Nobody is asked: its stream has all that a consumer delivers, so the worst is that messages come again. */
  async runsElsewhere(): Promise<boolean> {
    return true;
  }

  async run(wanted: ConsumerAssignment): Promise<void> {
    const { stream, record, clusterInfo } = this.parts;
    const found = this.consumer;
    if (found === undefined) this.parts.onBeginsEmpty(wanted);
    const consumer = found ?? (await this.make(wanted));
    const running = record.running ?? (await this.adopt(consumer, wanted, found !== undefined));
    consumer.clusterInfo = () => clusterInfo(running.assignment);
    if (!followsAssigned(consumer.config, wanted.config))
      await updateConsumer(stream, consumer, wanted.config);
    await running.leaveFormerGroup(wanted);
    await running.follow(wanted);
  }

  private async adopt(
    consumer: Consumer,
    wanted: ConsumerAssignment,
    wasThere: boolean,
  ): Promise<RunningAsset> {
    const { stream, name, record } = this.parts;
    const logName = wasThere ? await recordedLogOf(stream, name) : undefined;
    record.running = new RunningAsset(record, wanted, { stream, consumer, wasThere, logName });
    return record.running;
  }

  private async make(wanted: ConsumerAssignment): Promise<Consumer> {
    const { consumers } = this.parts.stream;
    checkNames(wanted);
    // A reader may have been created with the same name at the same time.
    const reader = consumers.get(this.parts.name);
    if (reader?.keeper !== undefined) await consumers.delete(reader);
    const state = wanted.state && consumerStateOf(JSON.parse(wanted.state.text));
    return consumers.create(consumerConfigOf(wanted.config), {
      name: this.parts.name,
      createdNs: createdNsOf(wanted),
      state,
    });
  }

  async delete(because: Deletion): Promise<void> {
    const { stream, name, record, quarantine } = this.parts;
    const { consumer } = this;
    if (consumer === undefined) {
      await quarantine.discard(this.path);
      stream.consumers.offline.delete(name);
      return;
    }
    if (because === 'moved') await consumer.replica?.group.stepDown();
    record.release();
    await stream.consumers.delete(consumer, because !== 'removed');
  }

  async quarantine(): Promise<void> {
    const { stream, name, record, quarantine, groupFolders } = this.parts;
    const { wanted, label } = record;
    if (wanted !== undefined) await groupFolders.quarantine(wanted.group.name);
    const { consumer } = this;
    if (consumer === undefined) {
      await quarantine.take(this.path, `Consumer '${label}' cannot be read`);
      stream.consumers.offline.delete(name);
      return;
    }
    await quarantine.takeCopy(this.path, `Consumer '${label}' is not assigned to this server`);
    record.release();
    // Nobody has deleted it. It may be created again, or restored, and then wants its messages.
    await stream.consumers.delete(consumer, true, true);
  }
}
