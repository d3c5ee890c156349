/**
 * Changes the configuration of a replica's store at an index of its log. The index is written with the definition, in
 * `config.tnatsd`: a start applies the log again, and an earlier limit must not come back for a moment.
 */

import { countOf, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import type { CommitBatch } from '../../../store/committer.ts';
import { SmallFile } from '../../../store/small-file.ts';
import { streamConfigOf } from '../../config/decode-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { keepingOffloadId } from '../../local/offloaded-stream.ts';
import type { Stream } from '../../local/stream.ts';
import { changeConfig } from '../../local/stream-life.ts';

const file = new SmallFile({
  name: 'config.tnatsd',
  ifMissing: { group: '', index: 0 },
  ifDamaged: { group: '', index: 0 },
  decode: ({ group, index }) => ({ group: textOf(group), index: countOf(index) }),
});

export const configText = (config: StreamConfig): string => goJson(streamConfigOf(config));

/** The Raft group whose log has last changed the configuration of the stream. Empty: none has. */
export async function lastGroupOf({ account, name }: Stream): Promise<string> {
  return (await file.read(account.host.disk, account.storeParts(name).directory)).group;
}

export class ConfigStore {
  /** The store has seen what the log says of its configuration up to here. */
  index = 0;
  /** What is left to do after the changes so far. Never rejects. */
  finished: Promise<void> = Promise.resolve();
  private readonly stream: Stream;
  private readonly group: string;

  constructor(stream: Stream, group: string) {
    this.stream = stream;
    this.group = group;
  }

  async open(): Promise<void> {
    const { account, name, config } = this.stream;
    if (config.storage !== 'file') return;
    const { group, index } = await file.read(account.host.disk, account.storeParts(name).directory);
    if (group === this.group) this.index = index;
  }

  has(config: StreamConfig): boolean {
    return configText(this.stream.config) === configText(keepingOffloadId(this.stream, config));
  }

  /** Resolves when the store follows it, and its limits are enforced or it lags. */
  async change(config: StreamConfig, index: number): Promise<void> {
    const { stream, group } = this;
    const { path } = stream.account.storeParts(stream.name);
    const mark = (to: CommitBatch): void =>
      to.replace(`${path}/${file.name}`, file.encode({ group, index }));
    const finish = await changeConfig(stream, config, mark);
    this.index = index;
    // It may need later entries of the log. What fails there is reported, and tried again, by its owners.
    this.finished = this.finished.then(finish).catch(() => {});
  }
}
