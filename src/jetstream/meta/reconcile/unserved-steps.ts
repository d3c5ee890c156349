/**
 * The stream of an account that has no JetStream on this server. Nothing can run, and its files are not opened; but
 * those of an account that was purged must leave the disk. All others stay, for an account that comes back.
 */

import { isAssetName } from '../../config/asset-names.ts';
import { ownerFile } from '../../context/owner-file.ts';
import { findStreamPath, streamNamesOf } from '../../context/stored-streams.ts';
import { apiError } from '../../errors/error-table.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { DeletedStreams } from '../../recovery/deleted-streams.ts';
import type { Quarantine } from '../../replication/quarantine.ts';
import type { AssetRecord } from '../assets/asset-record.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import type { Stored } from './facts.ts';
import type { History } from './history.ts';
import type { Steps } from './run.ts';

export interface UnservedStepsParts {
  readonly js: JetStream;
  readonly account: string;
  readonly name: string;
  readonly record: AssetRecord<StreamAssignment>;
  readonly quarantine: Quarantine;
  readonly deletedStreams: DeletedStreams;
}

const notEnabled = (): Error => apiError('JSNotEnabledForAccount');

export class UnservedSteps implements Steps<StreamAssignment> {
  readonly kind = 'stream';
  readonly advice = notEnabled().message;
  readonly history: History;
  readonly scope: string;
  private readonly parts: UnservedStepsParts;
  /** It is set when the files were found. */
  private path = '';

  constructor(parts: UnservedStepsParts) {
    this.parts = parts;
    this.history = parts.record.history;
    this.scope = parts.record.label;
  }

  assigned(): StreamAssignment | undefined {
    return this.parts.record.assigned;
  }

  async stored(): Promise<Stored | undefined> {
    const { js, account, name } = this.parts;
    // They become names of folders, and come from another server.
    if (/^\.|[/\\\0]/.test(account) || !isAssetName(name)) return undefined;
    await js.left(account);
    const path = await findStreamPath(js.host.disk, js.storeDir, { account, stream: name });
    if (path === undefined) return undefined;
    this.path = path;
    const { owner } = await ownerFile.read(js.host.disk, `${js.storeDir}/${path}`);
    return { recorded: owner, isRunning: false, createdNs: 0n, unreadable: this.advice };
  }

  async runsElsewhere(): Promise<boolean> {
    return false;
  }

  run(): Promise<void> {
    return Promise.reject(notEnabled());
  }

  quarantine(): Promise<void> {
    return Promise.reject(notEnabled());
  }

  delete(): Promise<void> {
    return this.leaveStore(() => this.parts.quarantine.discard(this.path));
  }

  keepDeleted(): Promise<void> {
    return this.leaveStore(() =>
      this.parts.deletedStreams.keep(this.path, this.parts.record.label),
    );
  }

  private leaveStore(removeFiles: () => Promise<void>): Promise<void> {
    const { js, account, name } = this.parts;
    // It has come meanwhile, and has the files open.
    if (js.account(account) !== undefined) return Promise.reject(notEnabled());
    return js.afterLeft(account, async () => {
      await removeFiles();
      const others = await streamNamesOf(js.host.disk, `${js.storeDir}/${account}`);
      js.unserved = js.unserved.filter(
        (one) => one.account !== account || (others.length > 0 && one.stream !== name),
      );
    });
  }
}
