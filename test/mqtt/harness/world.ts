/** What a scenario has: an account on a server, devices and NATS clients in it, and a view of its streams. */
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import type { QoS } from 'mqtt-packet';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { eventually, patienceMs, until } from '../../patience.ts';
import {
  JsClient,
  type Json,
  type Received,
  type RequestOptions,
} from '../../replication/harness/js-client.ts';
import { realTime } from '../../replication/harness/process-js-cluster.ts';
import { socketWire } from '../../sim/admin/wires.ts';
import type { Broker } from './broker.ts';
import { Device, type Publishing, tcp } from './device.ts';
import { encodeHello, type Hello, hashOf, type Version } from './packets.ts';

/** Passwords are the names of their users. */
export const as = (username: string): Hello => ({ username, password: username });

/** The lines of a NATS header without the first. */
export const headerLines = (header: string): string[] => header.trimEnd().split('\r\n').slice(1);

export const isClustered = (): boolean => process.env.MQTT_CLUSTER !== undefined;

let clientCount = 0;

export class World {
  readonly t: Cleanup;
  readonly broker: Broker;
  readonly version: Version;
  /** Also the name of its user, who may do everything. Empty: devices give no credentials. */
  readonly account: string;
  private dialCount = 0;
  private admin: JsClient | undefined;
  private publisher: Promise<Device> | undefined;

  constructor(t: Cleanup, broker: Broker, version: Version = 4, account = '') {
    this.t = t;
    this.broker = broker;
    this.version = version;
    this.account = account;
  }

  get isOurs(): boolean {
    return this.broker.kind === 'tnatsd';
  }

  /** The user with the scenario's permissions. */
  get limited(): Hello {
    return as(`${this.account}-limited`);
  }

  dial(
    socket: Duplex = tcp(this.broker.portFor(this.dialCount++)),
    version = this.version,
  ): Device {
    this.t.after(() => void socket.destroy());
    const device = new Device(socket, version);
    if (isClustered()) device.afterLeaving = () => this.knowsAway(device.clientId);
    return device;
  }

  /** Until the leaders of its consumers know that a device has left, they send to it, and later say DUP. */
  private async knowsAway(clientId: string): Promise<void> {
    const isServed = ({ name, push_bound }: Json) =>
      push_bound && name.startsWith(hashOf(clientId));
    await until(
      () => this.consumerInfos('msgs'),
      (infos) => !infos.some(isServed),
    );
  }

  tls(options: ConnectionOptions = {}): TLSSocket {
    return connectTls({
      host: '127.0.0.1',
      port: this.broker.ports.mqtt,
      rejectUnauthorized: false,
      ...options,
    });
  }

  private complete(hello: Hello): Hello {
    return { version: this.version, ...(this.account === '' ? {} : as(this.account)), ...hello };
  }

  hello(hello: Hello = {}): Buffer {
    return encodeHello(this.complete(hello));
  }

  connect(hello: Hello = {}, socket?: Duplex): Promise<Device> {
    return this.dial(socket, hello.version).login(this.complete(hello));
  }

  verdict(hello: Hello = {}, socket?: Duplex): Promise<string> {
    return this.dial(socket, hello.version).verdict(this.hello(hello));
  }

  async subscriber(filter: string, qos: QoS = 0, hello?: Hello): Promise<Device> {
    return (await this.connect(hello)).subscribe(filter, qos);
  }

  /** From one device that does nothing else. */
  async publish(
    topic: string,
    payload: string | Buffer,
    qos: QoS = 0,
    more?: Publishing,
  ): Promise<number> {
    if (!this.publisher || (await this.publisher).isClosed) this.publisher = this.connect();
    return (await this.publisher).publish(topic, payload, qos, more);
  }

  retain(topic: string, payload: string, qos: QoS = 0): Promise<number> {
    return this.publish(topic, payload, qos, { retain: true });
  }

  /** Waits until the server has read this retained message from its stream. */
  async knowsRetained(topic: string): Promise<void> {
    await until(
      async () => (await this.subscriber(topic)).outcome(),
      (outcome) => outcome !== 'open',
    );
  }

  natsAs(user: string): JsClient {
    const port = this.broker.target.clientPort;
    const client = new JsClient(
      realTime,
      (handler) => socketWire(port, handler),
      `c${++clientCount}`,
      user,
    );
    this.t.after(() => client.close());
    return client;
  }

  get nats(): JsClient {
    if (!this.admin || this.admin.isClosed) this.admin = this.natsAs(this.account);
    return this.admin;
  }

  /** Subscribes a NATS client; the result takes its next message. */
  async watch(subject: string, client = this.nats): Promise<() => Promise<Received>> {
    const messages = client.collect(subject);
    await client.flush();
    return () => eventually(`a message on ${subject}`, () => messages.shift());
  }

  /** Waits for the last message on a subject below `$MQTT.`. */
  async stored(
    stream: string,
    subject: string,
  ): Promise<{ seq: number; headers: string[]; body: string }> {
    const ask = () =>
      this.nats.tryApi(`STREAM.MSG.GET.$MQTT_${stream}`, { last_by_subj: `$MQTT.${subject}` });
    const { seq, hdrs = '', data = '' } = (await until(ask, (answer) => answer?.message)).message;
    return { seq, headers: headerLines(atob(hdrs)), body: atob(data) };
  }

  /**
   * Writes into the stream of sessions, or another one, on a subject below `$MQTT.`. Clients may not publish there, but whoever may change
   * the stream can give it a subject that leads there.
   */
  async plant(
    subject: string,
    body: string | object,
    options?: RequestOptions,
    stream = 'sess',
  ): Promise<void> {
    const { config } = await this.nats.api(`STREAM.INFO.$MQTT_${stream}`);
    await this.nats.api(`STREAM.UPDATE.$MQTT_${stream}`, {
      ...config,
      subjects: [config.subjects[0], 'planted.>'],
      subject_transform: { src: 'planted.>', dest: '$MQTT.>' },
    });
    await until(
      () => this.nats.ask(`planted.${subject}`, body, options),
      (ack) => ack?.seq > 0,
    );
  }

  async record(clientId: string): Promise<Json> {
    return JSON.parse((await this.stored('sess', `sess.${hashOf(clientId)}`)).body);
  }

  /** Leaves what a nats-server has that uses the streams. */
  async pretendNatsServer(): Promise<void> {
    const config = { name: '$MQTT_rmsgs_other', ack_policy: 'none', inactive_threshold: 300e9 };
    await this.nats.api('CONSUMER.CREATE.$MQTT_rmsgs', { stream_name: '$MQTT_rmsgs', config });
  }

  /** Waits until a stream has so many messages. */
  async holds(stream: string, count: number): Promise<void> {
    const ask = async () => (await this.nats.api(`STREAM.INFO.$MQTT_${stream}`)).state;
    await until(ask, ({ messages }) => messages === count);
  }

  /** Waits until a stream has so many consumers; resolves with their configurations. */
  consumers(count: number, stream = 'msgs'): Promise<Json[]> {
    const ask = async () => (await this.consumerInfos(stream)).map(({ config }) => config);
    return until(ask, ({ length }) => length === count);
  }

  /** A cluster waits up to 4 s for the leaders of the consumers, which is nearly all that a request usually gets. */
  private async consumerInfos(stream: string): Promise<Json[]> {
    const options = { timeoutMs: patienceMs };
    return (await this.nats.api(`CONSUMER.LIST.$MQTT_${stream}`, '', options)).consumers;
  }

  async monitor(path: string): Promise<Json> {
    return JSON.parse(await this.broker.page(path));
  }

  /** Why the connection from this device was closed. */
  closedBecause(clientId: string): Promise<string> {
    return eventually(`${clientId} among the closed`, async () => {
      const { connections } = await this.monitor('/connz?state=closed');
      return connections.find((one: Json) => one.mqtt_client === clientId)?.reason;
    });
  }
}
