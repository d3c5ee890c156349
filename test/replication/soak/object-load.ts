/**
 * The soak's objects, of two chunks each. Their content follows from their description, so every read and every stored chunk can be
 * checked. Each client writes and reads its own names, one request at a time. It keeps some objects to the end, and replaces others.
 */
import { createHash } from 'node:crypto';
import type { JetStreamClient } from '@nats-io/jetstream';
import { type ObjectInfo, type ObjectStore, Objm } from '@nats-io/obj';
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { pause } from '../../patience.ts';
import type { Findings } from '../../sim/replication/findings.ts';
import type { Received } from '../harness/js-client.ts';

export const objectStream = 'OBJ_FILES';
const objectBytes = 200_000;
const namesPerClient = 40;
const readMsMax = 3000;

const contentOf = ({ description = '' }: { description?: string }): Buffer =>
  createHash('shake256', { outputLength: objectBytes }).update(description).digest();

export class ObjectLoad {
  readonly counts = { 'objects put': 0, 'objects read': 0 };
  private readonly random: SimRandom;
  private readonly findings: Findings;
  /** By name. While a replacement is under way, or after it has failed, nothing is promised about a name. */
  private readonly confirmed = new Map<string, ObjectInfo>();
  private serial = 0;

  constructor(random: SimRandom, findings: Findings) {
    this.random = random;
    this.findings = findings;
  }

  /** Resolves with the work that this client is to repeat. */
  async workOf(js: JetStreamClient): Promise<() => Promise<void>> {
    const store = await new Objm(js).create('FILES', { replicas: 3 });
    const names = Array.from({ length: namesPerClient }, () => `o${++this.serial}`);
    return async () => {
      // The first names are replaced often, and the last ones rarely.
      const at = this.random.below(1 + this.random.below(names.length));
      const name = names[at]!;
      // A put that has timed out may still take effect later, so its name is not used again.
      names[at] = `o${++this.serial}`;
      await this.put(store, name);
      names[at] = name;
      await Promise.race([
        this.read(store, this.random.pick([name, this.random.pick(names)])),
        pause(readMsMax),
      ]);
    };
  }

  private async put(store: ObjectStore, name: string): Promise<void> {
    const meta = { name, description: `version ${++this.serial}` };
    this.confirmed.delete(name);
    this.confirmed.set(name, await store.putBlob(meta, contentOf(meta)));
    this.counts['objects put']++;
  }

  private async read(store: ObjectStore, name: string): Promise<void> {
    const result = await store.get(name);
    if (result === null) return;
    result.error.catch(() => {});
    const chunks: Uint8Array[] = [];
    try {
      for await (const chunk of result.data) chunks.push(chunk);
    } catch (error) {
      if (!String(error).includes('digests do not match')) throw error;
    }
    if (this.confirmed.get(name)?.nuid !== result.info.nuid) return;
    const [got, content] = [Buffer.concat(chunks), contentOf(result.info)];
    if (got.equals(content)) this.counts['objects read']++;
    else
      this.findings.add(
        'objects',
        `a read of ${name} got wrong chunks of ${chunks.map(({ length }) => length).join(', ')} bytes`,
      );
  }

  /** `messages` are all that one server has in the stream, when nobody writes any more. */
  checkCopy(server: string, messages: readonly Received[]): void {
    const described = new Set(
      messages
        .filter(({ subject }) => subject.startsWith('$O.FILES.M.'))
        .map(({ payload }) => JSON.parse(payload.toString()).nuid),
    );
    for (const [name, info] of this.confirmed) {
      const chunks = messages
        .filter(({ subject }) => subject === `$O.FILES.C.${info.nuid}`)
        .map(({ payload }) => payload);
      if (!described.has(info.nuid)) this.findings.add('objects', `${server} has lost ${name}`);
      if (!Buffer.concat(chunks).equals(contentOf(info)))
        this.findings.add(
          'objects',
          `${server} has wrong chunks of ${name}, of ${chunks.map(({ length }) => length).join(', ')} bytes`,
        );
    }
  }
}
