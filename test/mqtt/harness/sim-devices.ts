/** Devices and a NATS subscriber on a simulated cluster whose servers have `mqtt { port: 1883 }`. */
import type { Json } from '../../replication/harness/js-client.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { TimedDevice } from '../../sim/timing/timed-device.ts';
import { TimedPeer } from '../../sim/timing/timed-peer.ts';
import type { Hello } from './packets.ts';

export const withMqtt = { own: (): string => 'mqtt { port: 1883 }' };

export const isClosed = ({ peer }: TimedDevice): boolean => peer.stream.peer?.isClosed === true;

export class SimDevices {
  private readonly cluster: SimJsCluster;

  constructor(cluster: SimJsCluster) {
    this.cluster = cluster;
  }

  dialPeer(node: SimJsNode): TimedPeer {
    const { platform } = this.cluster;
    const stream = platform.network.dial('10.0.9.1', { address: node.address, port: 1883 });
    return new TimedPeer({ platform, log: [] }, stream);
  }

  dial(node: SimJsNode, hello: Hello = {}): TimedDevice {
    return new TimedDevice(this.dialPeer(node), { username: 'a', password: 'a', ...hello });
  }

  /** It tries again when it is closed, as devices do. */
  connect(node: SimJsNode, hello?: Hello): Promise<TimedDevice> {
    let device = this.dial(node, hello);
    const look = (): TimedDevice | undefined => {
      if (device.heard('connack').length > 0) return device;
      if (isClosed(device)) device = this.dial(node, hello);
      return undefined;
    };
    return this.cluster.until('a CONNACK', look, 60_000, 5);
  }

  async hears(device: TimedDevice, cmd: Parameters<TimedDevice['heard']>[0]): Promise<void> {
    await this.cluster.until(`a ${cmd}`, () => device.heard(cmd).length > 0, 60_000, 1);
  }

  /** The result lists what a NATS client has got below `status`, as `door offline`. */
  async watch(node: SimJsNode, account = 'A'): Promise<() => string[]> {
    const client = this.cluster.client(node, account);
    const messages = client.collect('status.>');
    await client.flush();
    return () => messages.map(({ subject, payload }) => `${subject.slice(7)} ${payload}`);
  }

  /** Asks until JetStream responds. */
  api(subject: string, body: Json = ''): Promise<Json> {
    return this.cluster.until(subject, async () => {
      const client = this.cluster.client();
      const response = await client.tryApi(subject, body, { timeoutMs: 1000 });
      client.close();
      return response?.error?.code !== 503 && response;
    });
  }

  async retained(id: string): Promise<string | undefined> {
    const last_by_subj = `$MQTT.rmsgs.status.${id}`;
    const { message } = await this.api('STREAM.MSG.GET.$MQTT_rmsgs', { last_by_subj });
    return message && atob(message.data);
  }

  /** Of `$MQTT_sess`. */
  async subjects(): Promise<string[]> {
    const { state } = await this.api('STREAM.INFO.$MQTT_sess', { subjects_filter: '>' });
    return Object.keys(state.subjects ?? {});
  }
}
