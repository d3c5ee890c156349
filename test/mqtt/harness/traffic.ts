/**
 * Numbered messages at QoS 1 and 2 between clients of MQTT.js, which reconnect and repeat as the standard says, while a
 * test does harm to the servers. One subscriber is connected all the time, another only at the end, and two share the messages.
 */
import assert from 'node:assert/strict';
import { connect, type MqttClient } from 'mqtt';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { eventually, pause } from '../../patience.ts';
import type { Version } from './packets.ts';

const underWay = 8;
const recoveryMsMax = 60_000;

export class Traffic {
  private readonly t: Cleanup;
  private readonly ports: readonly number[];
  private readonly version: Version;
  /** `q2-17` is the 17th message, and has QoS 2. */
  private readonly sent: string[] = [];
  private readonly received = {
    online: [] as string[],
    offline: [] as string[],
    group: [] as string[],
  };
  private readonly problems: string[] = [];
  private readonly sessions = new Set<string>();
  private finished = 0;
  private isOver = false;

  constructor(t: Cleanup, ports: readonly number[], version: Version) {
    this.t = t;
    this.ports = ports;
    this.version = version;
  }

  private async open(
    role: string,
    received: string[] = [],
    ports = this.ports,
  ): Promise<MqttClient> {
    const client = connect({
      servers: ports.map((port) => ({ host: '127.0.0.1', port })),
      clientId: `${role}${this.version}`,
      protocolVersion: this.version,
      clean: false,
      properties: { sessionExpiryInterval: 600 },
      resubscribe: false,
      reconnectPeriod: 100,
      reconnectOnConnackError: true,
    });
    this.t.after(() => void client.end(true));
    client.on('error', () => {}).on('message', (_topic, payload) => received.push(`${payload}`));
    client.on('connect', ({ sessionPresent }) => {
      if (this.sessions.has(role) && !sessionPresent)
        this.problems.push(`${role} lost its session`);
      this.sessions.add(role);
    });
    await eventually(`CONNACK for ${role}`, () => client.connected, recoveryMsMax);
    return client;
  }

  async start(): Promise<this> {
    const { online, offline, group } = this.received;
    const topic = `load/${this.version}`;
    for (const [role, received, filter, ports] of [
      ['online', online, topic, this.ports],
      ['offline', offline, topic, this.ports],
      ['member', group, `$share/g/${topic}`, this.ports],
      ['other-member', group, `$share/g/${topic}`, this.ports.toReversed()],
    ] as const) {
      const client = await this.open(role, received, ports);
      await client.subscribeAsync(filter, { qos: 2 });
      if (role === 'offline') await client.endAsync();
    }
    const publisher = await this.open('publisher');
    for (let i = 0; i < underWay; i++) void this.keepPublishing(publisher, i % 2 ? 1 : 2);
    return this;
  }

  private async keepPublishing(client: MqttClient, qos: 1 | 2): Promise<void> {
    while (!this.isOver && !client.disconnecting) {
      const text = `q${qos}-${this.sent.length}`;
      this.sent.push(text);
      await this.publish(client, text, qos);
      this.finished++;
      await pause(5);
    }
  }

  private publish(client: MqttClient, text: string, qos: 1 | 2): Promise<unknown> {
    return client.publishAsync(`load/${this.version}`, text, { qos }).catch(async (error) => {
      // MQTT.js gives back what it had not sent yet because it was still repeating older messages.
      if (error.message === 'Connection closed') await this.publish(client, text, qos);
      // 0x92 answers a PUBREL that was repeated.
      else if (error.code !== 0x92) this.problems.push(`${text}: ${error.message}`);
    });
  }

  /** Waits until more messages have gone the whole way. */
  async flows(): Promise<void> {
    const count = () => Math.min(this.finished, this.received.online.length);
    const goal = count() + 80;
    await eventually('messages to flow', () => count() >= goal, recoveryMsMax);
  }

  /** Every message has arrived, and those with QoS 2 once. */
  async verify(): Promise<void> {
    this.isOver = true;
    await eventually(
      'all acknowledgements',
      () => this.finished === this.sent.length,
      recoveryMsMax,
    );
    await this.open('offline', this.received.offline);
    for (const [role, received] of Object.entries(this.received)) {
      const lost = (got = new Set(received)) => this.sent.filter((text) => !got.has(text));
      await eventually('all messages', () => lost().length === 0).catch(() =>
        this.problems.push(`${role} lost ${lost()}`),
      );
      const doubled = received.filter(
        (text, i) => text.startsWith('q2') && received.indexOf(text) < i,
      );
      if (doubled.length > 0) this.problems.push(`${role} got twice ${doubled}`);
    }
    assert.ok(this.problems.length === 0, `level ${this.version}: ${this.problems.join('; ')}`);
  }
}

/** Does each harm in turn, with traffic of both versions before, between and after. */
export async function survives(
  t: Cleanup,
  ports: number[],
  harms: (() => Promise<unknown>)[],
): Promise<void> {
  const both = await Promise.all([
    new Traffic(t, ports, 4).start(),
    new Traffic(t, [...ports].reverse(), 5).start(),
  ]);
  const flows = () => Promise.all(both.map((traffic) => traffic.flows()));
  await flows();
  for (const harm of harms) await harm().then(flows);
  await Promise.all(both.map((traffic) => traffic.verify()));
}
