/** Makes, changes and ends the stream of one name on this server. */
import { checkServerRoom } from '../../account-limits.ts';
import type { JsAccount } from '../../js-account.ts';
import { deleteStream } from '../../stream/delete-stream.ts';
import type { Stream } from '../../stream/stream.ts';
import type { StreamConfig } from '../../stream/stream-config.ts';
import { createStream } from '../../stream/stream-life.ts';
import type { StreamAssignment } from '../meta/assignment.ts';
import { isSameAsset } from '../meta/assignments.ts';
import { AssetSlot, checkNames, createdNsOf, type Fate } from './asset-slot.ts';
import { runningConfig } from './assigned-config.ts';
import { AssignedRestore } from './assigned-restore.ts';
import { RunningAsset } from './running-asset.ts';

export class StreamSlot extends AssetSlot<StreamAssignment> {
  /** Under way, or failed. */
  restore: AssignedRestore | undefined;

  protected override get assigned(): StreamAssignment | undefined {
    return this.cluster.meta.applied.stream(this.site.accountName, this.site.name);
  }

  override get isEmpty(): boolean {
    return super.isEmpty && this.restore === undefined;
  }

  async follow(account: JsAccount): Promise<void> {
    const { wanted, site } = this;
    if (this.waitsForRestore()) return;
    const fate = this.judge(account.streams.get(site.name)?.createdNs);
    if (fate === 'unknown') return;
    if (fate !== 'kept') await this.end(account, fate);
    if (wanted === undefined) return;
    const unsupported = this.unsupportedOf(wanted);
    if (unsupported !== undefined) return this.takeOffline(account, unsupported);
    const offline = account.offline.get(site.name);
    if (offline !== undefined) throw new Error(offline);
    if (!this.beginsRestore(account, wanted)) await this.run(account, wanted);
  }

  private waitsForRestore(): boolean {
    const { restore, wanted } = this;
    if (restore === undefined) return false;
    const isWanted = wanted !== undefined && isSameAsset(wanted, restore.assignment);
    if (restore.state === 'taking' && !isWanted) restore.cancel();
    if (restore.state === 'taking' || (restore.state === 'failed' && isWanted)) return true;
    if (restore.state === 'done' || !isWanted) this.restore = undefined;
    return false;
  }

  private beginsRestore(account: JsAccount, wanted: StreamAssignment): boolean {
    const { peers, preferred = peers[0], name } = wanted.group;
    const isOurs = wanted.restore_state !== undefined && preferred === this.cluster.self;
    if (!isOurs || this.newGroup !== name || account.streams.has(wanted.stream)) return false;
    this.restore = new AssignedRestore(this.cluster, account, wanted);
    return true;
  }

  private async run(account: JsAccount, wanted: StreamAssignment): Promise<void> {
    const config = runningConfig(wanted);
    const found = account.streams.get(wanted.stream);
    const stream = found ?? (await this.make(account, wanted, config));
    const running = this.running ?? this.adopt(stream, wanted, found !== undefined);
    await running.follow(wanted);
  }

  private async make(
    account: JsAccount,
    wanted: StreamAssignment,
    config: StreamConfig,
  ): Promise<Stream> {
    checkNames(wanted);
    if (this.newGroup === wanted.group.name) checkServerRoom(account.js, config);
    const stream = await createStream(account, config, {
      createdNs: createdNsOf(wanted),
      begins: false,
    });
    account.streams.set(stream.name, stream);
    return stream;
  }

  private adopt(stream: Stream, wanted: StreamAssignment, wasThere: boolean): RunningAsset {
    const running = new RunningAsset(this, wanted, { stream, wasThere });
    this.running = running;
    // Also when its account loses JetStream.
    stream.add({
      stop: () => {
        for (const slot of this.site.slots().reverse())
          if (slot.running?.stream === stream) slot.release();
      },
    });
    return running;
  }

  private async end(account: JsAccount, fate: Fate): Promise<void> {
    const { name } = this.site;
    const stream = account.streams.get(name);
    if (stream !== undefined && fate !== 'stray') {
      const leaving = fate === 'moved' ? [stream, ...stream.consumers] : [];
      await Promise.all(leaving.map(async ({ replica }) => replica?.group.stepDown()));
      // They go on elsewhere: nobody is told that they are deleted.
      if (fate === 'moved')
        await Promise.all([...stream.consumers].map((one) => stream.consumers.delete(one, true)));
      return deleteStream(stream);
    }
    const groups = this.site.slots().flatMap(({ running }) => running?.replica?.group.name ?? []);
    // Until its files are gone no other stream may be made over them.
    await this.stop(account, 'its files have no assignment, and could not be put aside');
    await this.cluster.assets.strays.putStreamAside(account, name, groups);
    account.offline.delete(name);
    account.offlineConsumers.delete(name);
  }

  /** A consumer that is not understood may need messages that the stream would remove. */
  private unsupportedOf(wanted: StreamAssignment): string | undefined {
    const consumer = this.site
      .assignedConsumers()
      .find(({ unsupported, group }) => unsupported && group.peers.includes(this.cluster.self));
    return wanted.unsupported ?? (consumer && `stopped - unsupported consumer "${consumer.name}"`);
  }

  private async takeOffline(account: JsAccount, reason: string): Promise<void> {
    const { name } = this.site;
    if (!account.offline.has(name))
      account.js.host.logger.warn(`Stream '${account.name} > ${name}' is offline: ${reason}`);
    await this.stop(account, reason);
  }

  private async stop({ streams, offline }: JsAccount, reason: string): Promise<void> {
    const { name } = this.site;
    const stream = streams.get(name);
    streams.delete(name);
    offline.set(name, reason);
    await stream?.stop(false);
  }
}
