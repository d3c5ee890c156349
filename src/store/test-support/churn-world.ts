/** For tests of disk space: a stream that is written to as fast as it lets a publisher, with all sizes divided by 512. */
import assert from 'node:assert/strict';
import type { FileStoreParts, FileStreamStore } from '../file/file-store.ts';
import { storeSizes } from '../sizes.ts';
import type { NewMsg, StoreConfig } from '../stream-store.ts';
import { withSizes } from './shrink-sizes.ts';
import { into, msg, RecordingListener } from './store-testing.ts';
import { StoreWorld } from './store-world.ts';

export const scale = 512;
const folder = '/js/A/streams/S/msgs';

export class ChurnWorld extends StoreWorld {
  store!: FileStreamStore;
  config: Partial<StoreConfig> = {};
  extraParts: Partial<FileStoreParts> = {};
  readonly listener = new RecordingListener();
  /** The size of all files that compaction has put in place. */
  rewrittenBytes = 0;
  pauses = 0;

  /** It fails after `limitMs` of simulated time. The default is too short for the rounds that write index.db. */
  static play(
    seed: number,
    play: (world: ChurnWorld) => Promise<void>,
    limitMs = 60_000,
  ): Promise<void> {
    const names = [
      'deadBytes',
      'deadBytesBehind',
      'compactBytesMin',
      'drainedBlockBytes',
      'indexedBytesMin',
      'goneNotesBytes',
      'changesPerIndex',
    ] as const;
    const sizes = Object.fromEntries(names.map((name) => [name, storeSizes[name] / scale]));
    const world = new ChurnWorld(seed);
    world.blockBytesMax = storeSizes.blockBytes / scale;
    world.countRewrites();
    return withSizes({ ...sizes, segmentBytes: 4096 }, () =>
      world.platform.time.runUntil(
        world.start().then(() => play(world)),
        limitMs,
      ),
    );
  }

  private countRewrites(): void {
    const { disk } = this.platform;
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => {
      if (to.endsWith('.blk')) this.rewrittenBytes += disk.readFileSync(from).length;
      return rename(from, to);
    };
  }

  async open(config = this.config): Promise<void> {
    this.config = config;
    this.store = await this.stream('S', config, this.extraParts, this.listener);
  }

  put(subject: string, bytes: number, extra: Partial<NewMsg> = {}): number {
    return this.store.stage(msg(subject, 'x'.repeat(bytes), extra));
  }

  /** Waits for the acknowledgements, and for as long as a server would pause the publisher. */
  async commit(): Promise<void> {
    await this.store.settled();
    for (; this.store.isOutpaced; this.pauses++) await this.sleep(1);
  }

  /** The size of the stream's files whose names end like this. */
  fileBytes(suffix = ''): number {
    const { disk } = this.platform;
    const names = disk.namesSync(folder).filter((name) => name.endsWith(suffix));
    return names.reduce((sum, name) => sum + disk.readFileSync(`${folder}/${name}`).length, 0);
  }

  /** Reads all messages. */
  async sequences(): Promise<number[]> {
    const found: number[] = [];
    for (let from = 1; ;) {
      const result = this.store.readNext(from, [], into);
      if (result === 'none') return found;
      if (result === 'ok') {
        found.push(into.sequence);
        from = into.sequence + 1;
      } else await this.store.warmNext(from, []);
    }
  }

  /** Restarts, and asserts that no message has come back or is lost. */
  async reopen(ends: Parameters<StoreWorld['restart']>[0]): Promise<void> {
    const before = await this.sequences();
    if (ends === 'well') await this.store.close();
    await this.restart(ends);
    await this.open();
    assert.deepEqual(await this.sequences(), before);
    assert.deepEqual(this.listener.damage, []);
  }
}
