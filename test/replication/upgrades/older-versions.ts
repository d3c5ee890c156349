/** What an older nats-server has stored, and whether it is all there afterwards. The rows of docs/UPGRADE.md. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { freePort } from '../../free-port.ts';
import { lastingDevice } from '../../mqtt-device.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { untilStored } from '../links/hub-stories.ts';

export class OlderStore {
  readonly cluster: ProcessJsCluster;
  private readonly mqttPort: number;
  private readonly streams: Record<string, object>;
  private round = 0;

  private constructor(cluster: ProcessJsCluster, mqttPort: number) {
    const num_replicas = cluster.nodes.length;
    this.cluster = cluster;
    this.mqttPort = mqttPort;
    this.streams = {
      PLAIN: { num_replicas: 1 },
      PACKED: { num_replicas, compression: 's2' },
      JOBS: { num_replicas, retention: 'workqueue' },
    };
  }

  static async written(
    t: Cleanup,
    version: string,
    servers: 1 | 3,
    jetstream = '',
  ): Promise<OlderStore> {
    const cluster = await ProcessJsCluster.prepare(t, Array(servers).fill('nats-server'), {
      jetstream,
    });
    const ports: number[] = [];
    for (const node of cluster.nodes) {
      ports.unshift(await freePort());
      if (servers === 1) node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
      node.config += `mqtt { listen: "127.0.0.1:${ports[0]}" }\n`;
    }
    await Promise.all(cluster.nodes.map((node) => node.startVersion(version)));
    const store = new OlderStore(cluster, ports[0]!);
    await store.fill();
    return store;
  }

  /**
   * Only the older nats-server runs here. On a busy machine it confirms a stream before its meta leader knows it, and loses
   * responses. So this repeats its requests as a program would. That may queue an MQTT job twice, as QoS 1 allows.
   */
  private async fill(): Promise<void> {
    const { cluster } = this;
    await cluster.routed();
    const client = cluster.client();
    const create = (subject: string, body: object) =>
      cluster.until(
        subject,
        async () => (await client.tryApi(subject, body, { timeoutMs: 1000 }))?.config,
      );
    const consumer = { durable_name: 'C', ack_policy: 'explicit' };
    // Programs create at each start, and before 2.14.5 that gives the assignment a new time.
    for (let time = 0; time < 2; time++) {
      for (const [name, config] of Object.entries(this.streams)) {
        await create(`STREAM.CREATE.${name}`, { name, ...config });
        await create(`CONSUMER.CREATE.${name}.C`, { stream_name: name, config: consumer });
      }
    }
    await create('STREAM.CREATE.COPY', {
      name: 'COPY',
      num_replicas: cluster.nodes.length,
      sources: [{ name: 'PACKED' }],
    });
    for (const name of Object.keys(this.streams)) {
      for (const text of ['done', 'round 0']) await untilStored(cluster, client, name, text);
      assert.ok(await client.ack((await client.fetch(name, 'C', 1, 10_000))[0]!));
    }
    // MQTT.js waits for ever if the server closes the connection instead of responding.
    await cluster.until('an MQTT session', () =>
      Promise.race([this.fillSession().catch(() => false), delay(15_000, false, { ref: false })]),
    );
    // It writes consumers a little later.
    await this.cluster.sleep(1000);
  }

  private async fillSession(): Promise<true> {
    const { client } = await this.device('reader');
    await client.subscribeAsync('jobs', { qos: 1 });
    await client.endAsync();
    await this.publishByMqtt();
    return true;
  }

  /** Older nats-servers accept subscribers before they have read the retained messages from their stream. tnatsd gets no such time. */
  private async untilRetainedIsRead(round: number): Promise<void> {
    const { client, received } = await this.device('probe');
    await this.cluster.until('the retained messages of nats-server', async () => {
      await client.subscribeAsync('state');
      await client.unsubscribeAsync('state');
      return received.includes(`state ${round}`);
    });
    await client.endAsync();
  }

  private device(clientId: string) {
    return this.cluster.until('MQTT', () => lastingDevice(this.mqttPort, clientId));
  }

  private async publishByMqtt(): Promise<void> {
    const { client } = await this.device('writer');
    await client.publishAsync('jobs', `job ${this.round}`, { qos: 1 });
    await client.publishAsync('state', `state ${this.round}`, { qos: 1, retain: true });
    await client.endAsync();
  }

  /** `version`: undefined for tnatsd. */
  async replace(
    nodes: readonly ProcessJsNode[],
    version?: string,
    how: 'stop' | 'kill' = 'stop',
  ): Promise<void> {
    const { cluster } = this;
    await Promise.all(nodes.map((node) => node[how]()));
    await Promise.all(
      nodes.map((node) => (version ? node.startVersion(version) : node.start('tnatsd'))),
    );
    for (const node of cluster.nodes)
      await cluster.until(
        `health of ${node.name}`,
        async () => (await node.healthError()) === undefined,
      );
  }

  /** Everything is there, and goes on. */
  async check(): Promise<void> {
    const { cluster } = this;
    const client = cluster.client();
    const before = this.round++;
    for (const name of Object.keys(this.streams)) {
      const message = await cluster.until(
        `a message of ${name}`,
        async () => (await client.fetch(name, 'C', 1, 5000))[0],
      );
      assert.equal(message.payload.toString(), `round ${before}`, name);
      await cluster.until('its acknowledgement', () => client.ack(message));
      assert.equal(
        await untilStored(cluster, client, name, `round ${this.round}`),
        this.round + 2,
        name,
      );
    }
    const copied = async () => (await client.tryApi('STREAM.INFO.COPY'))?.state?.messages;
    await cluster.until('the copy', async () => (await copied()) >= this.round + 2);
    assert.equal(await copied(), this.round + 2);
    if (cluster.nodes.at(-1)!.kind === 'nats-server') await this.untilRetainedIsRead(before);
    const { client: device, received } = await this.device('reader');
    await device.subscribeAsync('state');
    for (const text of [`job ${before}`, `state ${before}`])
      await cluster.until(`the MQTT message "${text}"`, () => received.includes(text));
    await device.endAsync();
    await this.publishByMqtt();
    for (const { storeDir } of cluster.nodes)
      assert.ok(!existsSync(join(storeDir, 'jetstream.quarantine')));
  }
}
