/**
 * In which folder of its account each stream is. Other servers must not find an offloaded stream: nats-server 2.10 ignores its API
 * level, and later versions delete it on request. So it is created beside `streams`, in a folder that only this version reads.
 *
 * The journal names files by their paths, so a stream cannot move while there is one. If an update turns offloading on or off, the
 * stream moves at the next clean shutdown, which a store needs anyway before another server may open it.
 */
import { dirname } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { namesIn } from '../../platform/files/read-if-there.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { journalDirectoryName } from '../../store/commit/open-committer.ts';
import { type FindParts, type FoundStore, findStreams } from '../../store/consumer/find-stores.ts';
import { directoryPermissions } from '../../store/file/store-parts.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { offloadIdOf } from '../config/offload-keys.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';

const pathIn = (account: string, stream: string, isOffloaded: boolean): string =>
  `${account}/${isOffloaded ? storeNames.offloaded : storeNames.streams}/${stream}`;

export class StreamFolders {
  private readonly host: Pick<JetStreamHost, 'disk' | 'logger'>;
  private readonly storeDir: string;
  /** The paths of the streams that are not in `streams`. */
  private readonly offloaded = new Set<string>();
  /** Where closed streams belong, by where they are. */
  private readonly moves = new Map<string, string>();

  constructor(host: Pick<JetStreamHost, 'disk' | 'logger'>, storeDir: string) {
    this.host = host;
    this.storeDir = storeDir;
  }

  /** Relative to the store directory. */
  pathOf(account: string, stream: string): string {
    return pathIn(
      account,
      stream,
      this.offloaded.size > 0 && this.offloaded.has(pathIn(account, stream, true)),
    );
  }

  /** Call it before the files of a new stream are made. */
  place(account: string, config: StreamConfig): void {
    this.forget(account, config.name);
    if (offloadIdOf(config) !== undefined) this.offloaded.add(pathIn(account, config.name, true));
  }

  forget(account: string, stream: string): void {
    this.moves.delete(this.pathOf(account, stream));
    this.offloaded.delete(pathIn(account, stream, true));
  }

  /** As `findStreams`, in both folders. */
  async find(parts: FindParts, account: string): Promise<FoundStore[]> {
    const directory = `${this.storeDir}/${account}`;
    const plain = await findStreams(parts, directory);
    const found = new Map(plain.map((one) => [one.name, one]));
    for (const { name } of plain) this.forget(account, name);
    for (const one of await findStreams(parts, directory, storeNames.offloaded)) {
      const other = found.get(one.name);
      if (other !== undefined)
        this.host.logger.error(
          `Another server has created a second stream '${account} > ${one.name}'. The offloaded one is served: move ${other.directory} out of the store`,
        );
      found.set(one.name, one);
      this.forget(account, one.name);
      this.offloaded.add(pathIn(account, one.name, true));
    }
    return [...found.values()];
  }

  onClosed(account: string, config: StreamConfig): void {
    const from = this.pathOf(account, config.name);
    const to = pathIn(account, config.name, offloadIdOf(config) !== undefined);
    if (from === to) this.moves.delete(from);
    else this.moves.set(from, to);
  }

  /** Call it when the committer is closed. It never rejects: a stream that stays is found where it is. */
  async settle(): Promise<void> {
    for (const [from, to] of this.moves) {
      await this.move(`${this.storeDir}/${from}`, `${this.storeDir}/${to}`).catch(
        (error: unknown) =>
          this.host.logger.error(
            `JetStream could not move ${from} to ${to}, so do not open this store with another server: ${errorText(error)}`,
          ),
      );
    }
  }

  private async move(from: string, to: string): Promise<void> {
    const { disk } = this.host;
    if ((await disk.stat(from)) === undefined) return;
    const journal = await namesIn(disk, `${this.storeDir}/${journalDirectoryName}`);
    if (journal.some((name) => name.endsWith('.journal')))
      throw new Error('the journal is still needed');
    await makeDirectory(disk, dirname(to), directoryPermissions);
    await disk.rename(from, to);
    await disk.syncDirectory(dirname(to));
    await disk.syncDirectory(dirname(from));
  }
}
