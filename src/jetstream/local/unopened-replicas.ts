/**
 * A member of a cluster that is started alone does not open its replicas. Whatever it stored, acknowledged, removed or
 * let expire in them would be missing from their Raft logs, and so from all other replicas. nats-server refuses too.
 * Streams with one replica are served: their server is the only one that knows them.
 */
import { foldersIn, namesIn } from '../../platform/files/read-if-there.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { ownerFile, type RecordedOwner } from '../context/owner-file.ts';
import type { JetStream } from './jetstream.ts';
import type { JsAccount } from './js-account.ts';

/** A replica that was taken out of its cluster, and whose Raft log may have more than its files. */
export interface DetachedCopy {
  readonly config: StreamConfig;
  readonly createdNs: bigint;
  readonly logName: string;
}

/** The system account of the cluster may have had any name. */
export async function hasRaftGroups({ host: { disk }, storeDir }: JetStream): Promise<boolean> {
  for (const name of await foldersIn(disk, storeDir)) {
    if ((await namesIn(disk, `${storeDir}/${name}/_js_`)).length > 0) return true;
  }
  return false;
}

/** For the streams of one account of a single server. */
export class UnopenedReplicas {
  private readonly account: JsAccount;
  private isMember: Promise<boolean> | undefined;

  constructor(account: JsAccount) {
    this.account = account;
  }

  /** Resolves with the configuration to serve it with. Rejects with the reason for which the stream must stay offline. */
  async admit(config: StreamConfig, createdNs: bigint): Promise<StreamConfig> {
    const { account } = this;
    const { disk, directory } = account.storeParts(config.name);
    const { owner, logName } = await ownerFile.read(disk, directory);
    if (owner === 'detached' && logName !== undefined)
      return account.js.completeCopy(account, { config, createdNs, logName });
    await this.check(config, owner);
    return config;
  }

  private async check(
    { name, num_replicas }: StreamConfig,
    owner: RecordedOwner | undefined,
  ): Promise<void> {
    const { account } = this;
    const { js } = account;
    // One that is being scaled down says 1 while its group still runs.
    if (typeof owner === 'string' || (num_replicas <= 1 && owner?.isReplicated !== true)) return;
    this.isMember ??= hasRaftGroups(js);
    if (await this.isMember) {
      throw new Error(
        'the stream is a replica from a cluster, but this server is running standalone: start the server in its cluster. ' +
          `To serve this copy without the cluster, stop the server and run "tnatsd store detach"`,
      );
    }
    // Somebody has copied it here. If it goes back, the cluster must know that it may have changed.
    const { path } = account.storeParts(name);
    if (!(await ownerFile.commit(js.committer, path, { owner: 'detached' })))
      throw new Error(
        'the stream is a replica from a cluster, and could not be detached from that cluster',
      );
  }
}
