/** What tests of keys put into servers, and expect to find again; for simulated ones and processes. */
import assert from 'node:assert/strict';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsNode } from '../harness/js-cluster.ts';
import { create, messagesOf } from '../steps/stream-works.ts';

/** In subjects, headers and payloads. */
export const secret = 'SECRET';

/** Lines of the block `jetstream`, for the next start. */
export function setKeys(node: JsNode, lines: string): void {
  node.config = node.config.replace(/(store_dir: .*\n)[^}]*/, `$1${lines}\n`);
}

/** Plain, a first key, a rotation, another cipher, both at once; each change is followed by a start without `prev_key`. */
export const lifeOfKeys = [
  'key: one',
  'key: one',
  'key: two, prev_key: one',
  'key: two',
  'key: two, cipher: aes',
  'key: three, prev_key: two, cipher: chacha',
  'key: three',
] as const;

/** A stream S with small compressed blocks, a schedule and a consumer C. */
export class SecretStream {
  private readonly payloads: string[] = [];
  private acknowledged = 0;

  static async create(client: JsClient, replicas: number): Promise<SecretStream> {
    const limits = { max_bytes: 120_000, compression: 's2', allow_msg_schedules: true };
    await create(client, 'S', { num_replicas: replicas, ...limits });
    const config = { durable_name: 'C', ack_policy: 'explicit', filter_subject: 'S.data.>' };
    await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
    const stream = new SecretStream();
    const headers = { 'Nats-Schedule': '@every 1h', 'Nats-Schedule-Target': 'S.due' };
    await client.store(`S.later.${secret}`, secret, { headers });
    stream.payloads.push(secret);
    await stream.add(client, 12, 700);
    return stream;
  }

  /** Publishes, and acknowledges one message. */
  async add(client: JsClient, count = 2, repeats = 1): Promise<void> {
    for (let n = 0; n < count; n++) {
      const id = `${secret}${this.payloads.length}`;
      const payload = id.repeat(repeats);
      const sequence = await client.store(`S.data.${secret}`, payload, {
        headers: { 'Nats-Msg-Id': id },
      });
      assert.equal(sequence, this.payloads.push(payload));
    }
    const [next] = await client.fetch('S', 'C', 1, 5000);
    assert.equal(next?.payload.toString(), this.payloads[++this.acknowledged]);
    assert.ok(await client.ack(next!));
  }

  async check(client: JsClient): Promise<void> {
    const payloads = (await messagesOf(client, 'S')).map(({ data }: Json) => atob(data));
    assert.deepEqual(payloads, this.payloads);
    const { ack_floor } = await client.api('CONSUMER.INFO.S.C');
    assert.equal(ack_floor.consumer_seq, this.acknowledged);
  }
}
