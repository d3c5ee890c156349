/** JetStream with the real S3 client and `MockS3`, on a simulated disk and simulated time. Ten messages fill a block. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { ServerNetwork } from '../../src/connection/server-network.ts';
import { ApiWorld, storeDirectory } from '../../src/jetstream/test-support/api-world.ts';
import type { OffloadOptions } from '../../src/options/types.ts';
import type { HttpRequest } from '../../src/platform/http-client.ts';
import { openOffload } from '../../src/server/jetstream/late-offload.ts';
import type { storeSizes } from '../../src/store/sizes.ts';
import { withSizes } from '../../src/store/test-support/shrink-sizes.ts';
import { settingsFor } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { isBookkeeping, type Service, sendTo, simEndpoint, working } from './sim-s3.ts';

export const offloaded = { 'tnatsd.offload': 's3', 'tnatsd.offload.local_bytes': '1KB' };
export const payloadOf = (sequence: number): string =>
  createHash('shake256', { outputLength: 300 }).update(`${sequence}`).digest('base64');
export const upTo = (last: number, first = 1): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

export { down, isListing, type Service, working } from './sim-s3.ts';

/** It takes one upload after the other, at so many bytes a second. */
export function slowBucket(world: Pick<OffloadWorld, 'platform'>, bytesPerSecond: number): Service {
  const { clock, time } = world.platform;
  let freeMs = 0;
  return async ({ method, url, body }, pass) => {
    if (method !== 'PUT' || isBookkeeping(url)) return pass();
    freeMs = Math.max(freeMs, clock.monotonicMs()) + (1000 * body.length) / bytesPerSecond;
    await new Promise<void>((resolve) => time.after(freeMs - clock.monotonicMs(), resolve));
    return pass();
  };
}

export class OffloadWorld extends ApiWorld {
  readonly s3 = new MockS3();
  service = working;
  readonly settings: OffloadOptions = {
    ...settingsFor(simEndpoint),
    key: '',
    oldKeys: [],
    accounts: undefined,
    uploadAfterMs: 2000,
    sweepIntervalMs: 5000,
    deleteAfterMs: 20_000,
  };
  private starts = 0;

  static play<T>(
    work: (world: OffloadWorld) => Promise<T>,
    seed = 1,
    sizes: Partial<typeof storeSizes> = {},
  ): Promise<T> {
    const world = new OffloadWorld(seed);
    world.segmentBytes = 64 << 10;
    world.platform.time.settleByTurns();
    world.platform.disk.shortWrites = 0;
    world.options.jetstream.offload = world.settings;
    const small = {
      blockBytes: 4500,
      objectBytes: 8000,
      objectSegmentBytes: 1500,
      indexedBytesMin: 1,
    };
    return withSizes({ ...small, ...sizes }, () => world.run(work));
  }

  override start(): Promise<void> {
    const start = ++this.starts;
    // A process that was killed sends nothing.
    const send = (request: HttpRequest) =>
      start === this.starts ? sendTo(this, request) : new Promise(() => {});
    const network = { openHttp: async () => ({ send, close() {} }) } as unknown as ServerNetwork;
    this.beforeStreams = () => openOffload(this.js, this.platform, network);
    return super.start();
  }

  get clock() {
    return this.platform.clock;
  }

  /** Resolves with the text of the error, if there is one. */
  async configure(
    verb: 'CREATE' | 'UPDATE',
    metadata: object,
    more: object = {},
  ): Promise<string | undefined> {
    const config = { name: 'S', subjects: ['s.*'], allow_direct: true, metadata, ...more };
    return (await this.ask(`STREAM.${verb}.${config.name}`, config)).error?.description;
  }

  async fill(last: number, first = 1): Promise<void> {
    const acks = await Promise.all(
      upTo(last, first).map((n) => this.publish(`s.${n % 7}`, payloadOf(n))),
    );
    assert.deepEqual(
      acks.map(({ seq }) => seq),
      upTo(last, first),
    );
  }

  /** Makes the stream S, and waits until all but its last block has stubs. */
  async prepare(count = 50, more: object = {}): Promise<void> {
    assert.equal(await this.configure('CREATE', offloaded, more), undefined);
    await this.fill(count);
    await this.untilOffloaded(count - 10);
  }

  async untilOffloaded(count: number): Promise<void> {
    await this.until(
      `${count} stubs`,
      () => this.status.offloadedBytes === count * 433 && this.status.waitingBytes === 0,
    );
  }

  async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (let ms = 0; !(await isDone()); ms += 500) {
      assert.ok(ms < 120_000, `waited in vain for ${what}: ${this.warnings.slice(-3)}`);
      await this.sleep(500);
    }
  }

  get status() {
    return this.account.streams.get('S')!.offload!.status();
  }

  /** The keys of the objects with messages. */
  get keys(): string[] {
    return [...this.s3.objects.keys()].filter((key) => !isBookkeeping(key)).sort();
  }

  get files(): string[] {
    return this.platform.disk.filesBelow(storeDirectory);
  }

  /** The payload, or the status. */
  async get(seq: number, stream = 'S'): Promise<string> {
    const { text, header } = await this.request(
      `$JS.API.DIRECT.GET.${stream}`,
      Buffer.from(JSON.stringify({ seq })),
    );
    return text || header.slice(9, 12);
  }

  async assertMessages(last: number, first = 1, stream = 'S'): Promise<void> {
    const sequences = upTo(last, first);
    assert.equal((await this.ask(`STREAM.INFO.${stream}`)).state?.messages, sequences.length);
    assert.deepEqual(
      await Promise.all(sequences.map((n) => this.get(n, stream))),
      sequences.map(payloadOf),
    );
  }

  /** Starts a push consumer. The result grows as it delivers. */
  async consume(name = 'C', more: object = {}): Promise<string[]> {
    const got: string[] = [];
    this.client.subscribe(
      `to.${name}`,
      (_subject, _reply, _header, payload) => void got.push(payload.toString()),
    );
    const config = {
      name,
      deliver_subject: `to.${name}`,
      ack_policy: 'none',
      mem_storage: true,
      ...more,
    };
    assert.equal(
      (await this.ask(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config })).error,
      undefined,
    );
    return got;
  }
}
