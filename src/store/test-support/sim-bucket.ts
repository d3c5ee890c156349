/** A bucket on simulated time. It delays every call, and can fail, lose responses and lie. */

import type { Timers } from '../../platform/clock.ts';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import { sleep } from '../../platform/waits.ts';
import type { Bucket, ByteRange, ListedObject, WholeObject } from '../../s3/bucket.ts';
import { BucketError, cancelledCall } from '../../s3/bucket-error.ts';
import { rangeOfKey } from '../offload/bucket-keys.ts';
import { endOf, ObjectTable, ObjectWriter } from '../offload/object-format.ts';

export class SimBucket implements Bucket {
  readonly objects = new Map<string, Buffer>();
  /** The keys of the objects that it has damaged. */
  readonly damaged = new Set<string>();
  private readonly timers: Timers;
  private readonly random: SimRandom;
  private readonly secret: string;
  private readonly faultChance: number;

  constructor(timers: Timers, random: SimRandom, secret: string) {
    this.timers = timers;
    this.random = random;
    this.secret = secret;
    this.faultChance = random.pick([0, 0.02, 0.1]);
  }

  private get misbehaves(): boolean {
    return this.random.chance(this.faultChance);
  }

  /** The way of a request or of its response. */
  private async travel(signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) throw cancelledCall();
    await sleep(this.timers, this.random.pick([0, 1, 5]));
    if (this.misbehaves)
      throw new BucketError('broken', 'the connection was closed', { isTransient: true });
  }

  async put(key: string, body: Buffer, signal?: AbortSignal): Promise<void> {
    await this.travel(signal);
    const fate = this.misbehaves
      ? this.random.pick(['dropped', 'cut', 'flipped', 'forged', 'forged'])
      : 'stored';
    const stored = fate === 'forged' && rangeOfKey(key) ? this.forge(key, body) : Buffer.from(body);
    if (fate === 'flipped' || fate === 'cut') this.damaged.add(key);
    if (fate === 'flipped') stored[this.random.below(stored.length)]! ^= 1;
    if (fate !== 'dropped')
      this.objects.set(
        key,
        fate === 'cut' ? stored.subarray(0, this.random.below(stored.length)) : stored,
      );
    await this.travel(signal);
  }

  /** An object with valid checksums and other payloads, as a copy of the store could have uploaded it. */
  private forge(key: string, body: Buffer): Buffer {
    const table = ObjectTable.decode(key, body.subarray(endOf(body.length).offset), [this.secret]);
    const writer = new ObjectWriter(key, this.secret);
    for (let i = 0; i < table.count; i++) {
      const run = table.decodeSegment(i, body, 0);
      run.buffer[run.buffer.length - 9]! ^= 1;
      writer.add(run);
    }
    return Buffer.from(writer.finish(Buffer.alloc(0)));
  }

  async get(key: string, part: ByteRange | WholeObject, signal?: AbortSignal): Promise<Buffer> {
    await this.travel(signal);
    const object = this.objects.get(key);
    if (object === undefined || this.misbehaves)
      throw new BucketError('missing', 'status 404 NoSuchKey');
    if (!('offset' in part)) return object;
    if (part.offset + part.length > object.length)
      throw new BucketError('invalid', 'the object is shorter');
    return Buffer.from(object.subarray(part.offset, part.offset + part.length));
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    await this.travel(signal);
    this.objects.delete(key);
    await this.travel(signal);
  }

  async list(prefix: string, signal?: AbortSignal): Promise<ListedObject[]> {
    await this.travel(signal);
    const listed = [...this.objects].filter(([key]) => key.startsWith(prefix) && !this.misbehaves);
    await this.travel(signal);
    return listed.map(([key, { length }]) => ({ key, size: length }));
  }
}
