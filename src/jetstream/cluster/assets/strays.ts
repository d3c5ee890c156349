/**
 * Files that no assignment speaks of. nats-server deletes them, and with them all streams when the meta group has lost
 * its state. Here they go to `<store>.quarantine/strays/<time>/`, from where an operator can bring them back.
 */

import { dirname } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { inLanes } from '../../../base/in-lanes.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import type { Disk } from '../../../platform/disk.ts';
import { namesIn, removeTree } from '../../../platform/read-if-there.ts';
import { makeDirectory, replaceFile } from '../../../platform/replace-file.ts';
import { leaveDirectory } from '../../../store/file/removal.ts';
import { directoryPermissions, filePermissions } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { isAssetName } from '../../config/asset-names.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { metaGroupName } from '../../groups/raft-groups.ts';
import type { JsAccount } from '../../js-account.ts';
import type { Stream } from '../../stream/stream.ts';
import type { JetStreamCluster } from '../jetstream-cluster.ts';
import { isReplicated } from '../meta/assignment.ts';

const filesTogether = 16;

export class Strays {
  private readonly cluster: JetStreamCluster;
  /** Folders of groups that the start has found, and nobody has opened. */
  private readonly unclaimed = new Set<string>();
  private sweeping: Promise<void> = Promise.resolve();

  constructor(cluster: JetStreamCluster) {
    this.cluster = cluster;
  }

  private get groupsPath(): string {
    return `${this.cluster.js.host.systemAccount.name}/_js_`;
  }

  async findGroups(): Promise<void> {
    const { host, storeDir } = this.cluster.js;
    const directory = `${storeDir}/${this.groupsPath}`;
    for (const name of await namesIn(host.disk, directory)) {
      // With a dot: its removal was interrupted.
      if (name.startsWith('.')) await removeTree(host.disk, `${directory}/${name}`);
      else if (name !== metaGroupName) this.unclaimed.add(name);
    }
  }

  /** Resolves when the group may be opened. */
  claimGroup(name: string): Promise<void> {
    this.unclaimed.delete(name);
    return this.sweeping;
  }

  sweepGroups(): void {
    const { meta, self, js } = this.cluster;
    for (const { group } of meta.applied.all()) {
      if (isReplicated(group) && group.peers.includes(self)) this.unclaimed.delete(group.name);
    }
    this.sweeping = this.putGroupsAside([...this.unclaimed]).catch((error: unknown) => {
      js.host.logger.warn(
        `JetStream cluster could not put a Raft group aside: ${errorText(error)}`,
      );
    });
    this.unclaimed.clear();
  }

  idle(): Promise<void> {
    return this.sweeping;
  }

  /** It is not open. `groups`: those that it and its consumers were members of. */
  async putStreamAside(account: JsAccount, name: string, groups: readonly string[]): Promise<void> {
    if (!isAssetName(name)) return;
    const to = await this.move(this.cluster.js.storeParts(account, name).path);
    this.tell(`Stream '${account.name} > ${name}' is not assigned to this server`, to);
    await this.putGroupsAside(groups);
  }

  /** Of a stream that was deleted while its account has no JetStream here. Its groups go at the next start. */
  removeUnserved(account: string, stream: string): Promise<void> {
    const { js } = this.cluster;
    const { disk } = js.host;
    const path = `${account}/${storeNames.streams}/${stream}`;
    const directory = `${js.storeDir}/${path}`;
    return js.afterLeft(account, async () => {
      if (
        !isAssetName(account) ||
        !isAssetName(stream) ||
        (await disk.stat(directory)) === undefined
      )
        return;
      const left = await leaveDirectory({ committer: js.committer, disk, directory, path });
      if (left !== undefined) await removeTree(disk, left);
      const isLast = (await disk.readdir(dirname(directory))).length === 0;
      js.unserved = js.unserved.filter(
        (one) => one.account !== account || (!isLast && one.stream !== stream),
      );
    });
  }

  /** It is not open. */
  async putConsumerAside(stream: Stream, name: string, group: string | undefined): Promise<void> {
    if (group !== undefined) await this.putGroupsAside([group]);
    const to = await this.move(this.consumerPath(stream, name));
    this.tell(`Consumer '${stream.account.name} > ${stream.name} > ${name}' cannot be read`, to);
  }

  /** Of one that is open, and is deleted afterwards. */
  async keepCopyOf({ stream, name }: Consumer): Promise<void> {
    const { host, storeDir } = this.cluster.js;
    const path = this.consumerPath(stream, name);
    const to = await this.placeFor(path);
    if (to !== undefined) await copyTree(host.disk, `${storeDir}/${path}`, to);
    this.tell(
      `Consumer '${stream.account.name} > ${stream.name} > ${name}' is not assigned to this server`,
      to,
    );
  }

  private consumerPath(stream: Stream, name: string): string {
    return `${this.cluster.js.storeParts(stream.account, stream.name).path}/${storeNames.consumers}/${name}`;
  }

  private async putGroupsAside(names: readonly string[]): Promise<void> {
    for (const name of names.filter(isAssetName)) await this.move(`${this.groupsPath}/${name}`);
  }

  private tell(why: string, to: string | undefined): void {
    if (to !== undefined) this.cluster.js.host.logger.warn(`${why}: its files are kept in ${to}`);
  }

  /** Undefined: there is nothing at `path`. */
  private async placeFor(path: string): Promise<string | undefined> {
    const { host, storeDir, committer } = this.cluster.js;
    await committer.settled();
    if ((await host.disk.stat(`${storeDir}/${path}`)) === undefined) return undefined;
    const time = rfc3339(host.clock.nowNs()).replaceAll(':', '');
    const to = `${storeDir}.quarantine/strays/${time}/${path}`;
    await makeDirectory(host.disk, dirname(to), directoryPermissions);
    return to;
  }

  private async retire(path: string): Promise<void> {
    const { host, storeDir, committer } = this.cluster.js;
    if ((await host.disk.stat(`${storeDir}/${path}`))?.isDirectory !== true)
      return committer.retire(path);
    await inLanes(await host.disk.readdir(`${storeDir}/${path}`), filesTogether, (name) =>
      this.retire(`${path}/${name}`),
    );
  }

  private async move(path: string): Promise<string | undefined> {
    const { host, storeDir, committer } = this.cluster.js;
    const from = `${storeDir}/${path}`;
    const to = await this.placeFor(path);
    if (to === undefined) return undefined;
    // What only the journal has must be in the files before they leave it.
    await this.retire(path);
    await committer.remove([path], () => moveTree(host.disk, from, to));
    return to;
  }
}

async function moveTree(disk: Disk, from: string, to: string): Promise<void> {
  try {
    await disk.rename(from, to);
    await disk.syncDirectory(dirname(to));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    await copyTree(disk, from, to);
    await removeTree(disk, from);
  }
  await disk.syncDirectory(dirname(from));
}

async function copyTree(disk: Disk, from: string, to: string): Promise<void> {
  if ((await disk.stat(from))?.isDirectory !== true)
    return replaceFile(disk, to, await disk.readFile(from), filePermissions);
  await makeDirectory(disk, to, directoryPermissions);
  for (const name of await disk.readdir(from))
    await copyTree(disk, `${from}/${name}`, `${to}/${name}`);
}
