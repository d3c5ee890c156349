/** Runs `offload list` and `offload restore` in an `OffloadWorld`, as processes of their own beside its server. */

import assert from 'node:assert/strict';
import { errorText } from '../../src/base/error-text.ts';
import type { CommandHost } from '../../src/cli/offload/command-host.ts';
import { type DiscardRequest, discardHistory } from '../../src/cli/offload/discard-history.ts';
import { listStreams } from '../../src/cli/offload/list-streams.ts';
import type { RestoreRequest } from '../../src/cli/offload/restore/restore-context.ts';
import { restoreFromBucket } from '../../src/cli/offload/restore/restore-from-bucket.ts';
import { SourceBucket } from '../../src/cli/offload/source-bucket.ts';
import { storeDirectory } from '../../src/jetstream/test-support/api-world.ts';
import { diskOfProcess } from '../../src/platform/files/disk-of-process.ts';
import { removeTree } from '../../src/platform/files/read-if-there.ts';
import type { HttpRequest } from '../../src/platform/http-client.ts';
import { workTurns } from '../../src/platform/work-turns.ts';
import { rangeOfKey } from '../../src/store/offload/bucket-keys.ts';
import type { OffloadWorld } from './offload-world.ts';
import { sendTo } from './sim-s3.ts';

/** Where the store is while its server is stopped. */
export const stoppedStore = '/data/jetstream';

/** Of a key with the prefix, or the path of a request. Other objects may lie among those with messages. */
export const hasMessages = (path: string): boolean =>
  rangeOfKey(path.slice(path.indexOf('prod/') + 'prod/'.length)) !== undefined;

export class RestoreRig {
  readonly world: OffloadWorld;
  /** The id of the stream S, and its objects when its server stopped. */
  id = '';
  old = new Map<string, Buffer>();
  /** These two end the command that was started last. */
  kill = (): void => {};
  interrupt = (): void => {};

  constructor(world: OffloadWorld) {
    this.world = world;
  }

  /** Waits until all of S is uploaded, and takes the store away. */
  static async afterLoss(world: OffloadWorld): Promise<RestoreRig> {
    const rig = new RestoreRig(world);
    await world.until('the uploads', () => world.status.waitingBytes === 0);
    rig.id = world.account.streams.get('S')!.offload!.id;
    await rig.loseStore();
    rig.noteObjects();
    return rig;
  }

  noteObjects(): void {
    this.old = new Map([...this.world.s3.objects].filter(([key]) => hasMessages(key)));
  }

  async stopServer(): Promise<void> {
    const { disk } = this.world.platform;
    await this.world.js.close();
    await disk.mkdir('/data', { recursive: true });
    await disk.rename(storeDirectory, stoppedStore);
    for (const folder of ['/', '/data']) await disk.syncDirectory(folder);
  }

  async loseStore(): Promise<void> {
    await this.stopServer();
    await removeTree(this.world.platform.disk, stoppedStore);
    await this.world.platform.disk.syncDirectory('/data');
  }

  async startServer(): Promise<void> {
    const { disk } = this.world.platform;
    await disk.mkdir(stoppedStore, { recursive: true });
    await disk.rename(stoppedStore, storeDirectory);
    await this.world.start();
  }

  /** The keys of the old objects, in their order. */
  get keys(): string[] {
    return [...this.old.keys()].sort();
  }

  get newKeys(): string[] {
    return this.world.keys.filter((key) => hasMessages(key) && !key.startsWith(`prod/${this.id}/`));
  }

  assertOldUnchanged(): void {
    for (const [key, bytes] of this.old) assert.ok(this.world.s3.objects.get(key) === bytes, key);
  }

  /** Resolves with all that the command printed, and then `done` or its error. */
  restore(more: Partial<RestoreRequest> = {}): Promise<string> {
    const { settings, options } = this.world;
    const request: RestoreRequest = {
      id: this.id,
      storeDir: '/data',
      account: undefined,
      allowsGaps: false,
      skipsDamaged: false,
      liftsLimits: false,
      appliesLimits: false,
      includesRemoved: false,
      until: undefined,
      excluded: [],
      timeoutMs: 30_000,
      ...more,
    };
    return this.run((host) => restoreFromBucket({ host, settings, options, request }));
  }

  list(): Promise<string> {
    return this.run((host) => listStreams(new SourceBucket(this.world.settings, host, 0), host));
  }

  discard(more: Partial<DiscardRequest> = {}): Promise<string> {
    const request = { id: this.id, isConfirmed: true, isForced: false, timeoutMs: 0, ...more };
    return this.run((host) => discardHistory(host, this.world.settings, request));
  }

  /** Makes the bucket look like one of version 0.8.0. */
  dropRecords(): void {
    const { objects } = this.world.s3;
    for (const key of objects.keys()) if (!hasMessages(key)) objects.delete(key);
  }

  private async run(command: (host: CommandHost) => Promise<unknown>): Promise<string> {
    const { platform } = this.world;
    const process = diskOfProcess(platform.disk);
    const stopping = new AbortController();
    const lines: string[] = [];
    let isAlive = true;
    const send = (request: HttpRequest) =>
      isAlive ? sendTo(this.world, request) : new Promise<never>(() => {});
    const killed = new Promise<string>((resolve) => {
      this.kill = () => {
        isAlive = false;
        process.kill();
        resolve('killed');
      };
    });
    this.interrupt = () => stopping.abort();
    const host: CommandHost = {
      ...platform,
      disk: process.disk,
      http: { send },
      turns: workTurns(platform.scheduler),
      signal: stopping.signal,
      say: (line) => void lines.push(line),
      showProgress() {},
    };
    const ended = command(host).then(
      () => 'done',
      (error: unknown) => `error: ${errorText(error)}`,
    );
    const end = await Promise.race([ended, killed]);
    this.kill();
    stopping.abort();
    return [...lines, end].join('\n');
  }
}
