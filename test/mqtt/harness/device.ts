/** An MQTT client that sends only what it is told to, and keeps every packet until a test takes it. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  generate,
  type IPublishPacket,
  type ISubscription,
  type Packet,
  type QoS,
} from 'mqtt-packet';
import { patienceMs, pause } from '../../patience.ts';
import {
  decodePacket,
  encodeHello,
  firstPacket,
  type Heard,
  type Hello,
  lineOf,
  type Version,
} from './packets.ts';

export type Publishing = Partial<IPublishPacket>;
type Ack = 'puback' | 'pubrec' | 'pubrel' | 'pubcomp';

export const tcp = (port: number): Duplex => connect({ port, host: '127.0.0.1', noDelay: true });

export class Device {
  /** Everything that came, in its order. */
  readonly history: Heard[] = [];
  readonly socket: Duplex;
  readonly version: Version;
  isClosed = false;
  clientId = '';
  /** `leave` and `drop` wait for it. */
  afterLeaving: () => Promise<unknown> = async () => {};
  private readonly untaken: Heard[] = [];
  private unread: Buffer = Buffer.alloc(0);
  private lastId = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(socket: Duplex, version: Version = 4) {
    this.socket = socket;
    this.version = version;
    socket.on('data', (bytes: Buffer) => {
      this.unread = Buffer.concat([this.unread, bytes]);
      this.wake();
    });
    for (const event of ['end', 'close', 'error']) {
      socket.on(event, () => {
        this.isClosed = true;
        this.wake();
      });
    }
  }

  get connack(): Heard {
    return this.history[0]!;
  }

  /** In one write. */
  send(...packets: (Packet | Buffer)[]): this {
    const options = { protocolVersion: this.version };
    this.socket.write(
      Buffer.concat(packets.map((one) => (Buffer.isBuffer(one) ? one : generate(one, options)))),
    );
    return this;
  }

  /** Decodes here, so that a malformed packet fails the test that waits for it. */
  private async waitFor(what: string, isThere: () => boolean): Promise<void> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.wake();
    }, patienceMs).unref();
    for (this.decode(); !isThere(); this.decode()) {
      if (this.isClosed || isLate)
        assert.fail(
          `${isLate ? 'waited in vain for' : 'closed before'} ${what}; came: ${this.history
            .slice(-8)
            .map((one) => lineOf(one).slice(0, 80))
            .join(', ')}`,
        );
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    }
    clearTimeout(timer);
  }

  private wake(): void {
    for (const resolve of this.waiting.splice(0)) resolve();
  }

  private decode(): void {
    for (let bytes = firstPacket(this.unread); bytes; bytes = firstPacket(this.unread)) {
      this.unread = this.unread.subarray(bytes.length);
      const packet = decodePacket(bytes, this.version);
      this.history.push(packet);
      this.untaken.push(packet);
    }
  }

  /** Takes the oldest packet of this kind, or of any. */
  async next(cmd?: Packet['cmd']): Promise<Heard> {
    const find = () => this.untaken.findIndex((one) => one.cmd === (cmd ?? one.cmd));
    await this.waitFor(cmd ?? 'a packet', () => find() >= 0);
    return this.untaken.splice(find(), 1)[0]!;
  }

  private async answer(cmd: Packet['cmd'], messageId: number): Promise<Heard> {
    const packet = await this.next(cmd);
    assert.equal(packet.messageId, messageId, `the identifier in ${cmd}`);
    return packet;
  }

  async login(hello: Hello = {}): Promise<this> {
    this.clientId = hello.clientId ?? '';
    this.send(encodeHello({ ...hello, version: this.version }));
    assert.equal(lineOf(await this.next()), 'connack');
    return this;
  }

  /** Resolves with the codes of SUBACK. */
  async subscribeAll(subscriptions: ISubscription[], properties = {}): Promise<number[]> {
    const messageId = ++this.lastId;
    this.send({ cmd: 'subscribe', messageId, subscriptions, properties });
    return (await this.answer('suback', messageId)).granted!;
  }

  trySubscribe(filters: string[], qos: QoS = 0): Promise<number[]> {
    return this.subscribeAll(filters.map((topic) => ({ topic, qos })));
  }

  async subscribe(
    topic: string,
    qos: QoS = 0,
    options: Partial<ISubscription> = {},
    properties = {},
  ): Promise<this> {
    assert.deepEqual(await this.subscribeAll([{ topic, qos, ...options }], properties), [qos]);
    return this;
  }

  unsubscribe(...unsubscriptions: string[]): Promise<Heard> {
    const messageId = ++this.lastId;
    return this.send({ cmd: 'unsubscribe', messageId, unsubscriptions }).answer(
      'unsuback',
      messageId,
    );
  }

  /** Only sends PUBLISH; returns its identifier. */
  post(topic: string, payload: string | Buffer, qos: QoS = 0, more: Publishing = {}): number {
    const messageId = more.messageId ?? ++this.lastId;
    this.send({
      cmd: 'publish',
      topic,
      payload,
      qos,
      dup: false,
      retain: false,
      messageId,
      ...more,
    });
    return messageId;
  }

  /** The whole exchange; resolves with the code of PUBACK or PUBREC. */
  async publish(
    topic: string,
    payload: string | Buffer,
    qos: QoS = 0,
    more: Publishing = {},
  ): Promise<number> {
    const id = this.post(topic, payload, qos, more);
    if (qos === 0) return (await this.ping()).code;
    const { code } = await this.answer(qos === 1 ? 'puback' : 'pubrec', id);
    if (qos === 2 && code < 0x80) await this.release(id);
    return code;
  }

  ack(cmd: Ack, messageId: number, reasonCode = 0): this {
    return this.send({ cmd, messageId, reasonCode });
  }

  release(id: number): Promise<Heard> {
    return this.ack('pubrel', id).answer('pubcomp', id);
  }

  /** Completes the exchange that a message has begun. */
  async confirm({ qos, messageId }: Heard): Promise<void> {
    if (qos === 2) await this.ack('pubrec', messageId).answer('pubrel', messageId);
    if (qos > 0) this.ack(qos === 1 ? 'puback' : 'pubcomp', messageId);
  }

  /** Takes and confirms the next message. */
  async message(): Promise<Heard> {
    const message = await this.next('publish');
    await this.confirm(message);
    return message;
  }

  async messages(count: number): Promise<Heard[]> {
    const messages: Heard[] = [];
    while (messages.length < count) messages.push(await this.message());
    return messages;
  }

  /** These messages come next, in this order. */
  async gets(...lines: string[]): Promise<void> {
    assert.deepEqual((await this.messages(lines.length)).map(lineOf), lines);
  }

  /** These messages come in any order, and nothing else. */
  async getsOnly(...lines: string[]): Promise<void> {
    assert.deepEqual((await this.messages(lines.length)).map(lineOf).sort(), lines.sort());
    await this.getsNothing();
  }

  async getsNothing(ms = 100): Promise<void> {
    await pause(ms);
    await this.ping();
    assert.deepEqual(this.untaken.map(lineOf), []);
  }

  ping(): Promise<Heard> {
    return this.send({ cmd: 'pingreq' }).next('pingresp');
  }

  /** Waits for the end. Resolves with what was not taken: `disconnect 0x82, closed`. */
  async end(): Promise<string> {
    await this.waitFor('the end', () => this.isClosed);
    return [...this.untaken.splice(0).map(lineOf), 'closed'].join(', ');
  }

  /** Like `end`, but with `open` if a ping is still answered. */
  async outcome(): Promise<string> {
    const isAnswered = () => this.untaken.some(({ cmd }) => cmd === 'pingresp');
    this.send({ cmd: 'pingreq' });
    await this.waitFor('a pong or the end', () => this.isClosed || isAnswered());
    if (!isAnswered()) return this.end();
    await this.next('pingresp');
    return [...this.untaken.splice(0).map(lineOf), 'open'].join(', ');
  }

  /** What becomes of a CONNECT: `connack, open` or `connack 0x05, closed`. */
  async verdict(connect: Buffer): Promise<string> {
    await this.send(connect).waitFor('an answer', () => this.isClosed || this.history.length > 0);
    return this.outcome();
  }

  leave(reasonCode = 0, properties = {}): Promise<string> {
    return this.send({ cmd: 'disconnect', reasonCode, properties }).left();
  }

  /** Ends the connection without DISCONNECT. */
  drop(): Promise<string> {
    this.socket.end();
    return this.left();
  }

  private async left(): Promise<string> {
    const rest = await this.end();
    await this.afterLeaving();
    return rest;
  }
}
