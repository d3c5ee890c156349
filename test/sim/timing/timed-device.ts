import { generate, type Packet, type QoS } from 'mqtt-packet';
import { decodePacket, firstPacket, type Heard, type Hello } from '../../mqtt/harness/packets.ts';
import { deviceHello } from './greetings.ts';
import type { LoneServer } from './lone-server.ts';
import type { TimedPeer } from './timed-peer.ts';

/** A device of MQTT 5 on simulated time. It acknowledges nothing by itself. */
export class TimedDevice {
  readonly peer: TimedPeer;
  private readonly packets: Heard[] = [];
  private readBytes = 0;
  private lastId = 0;

  constructor(peer: TimedPeer, hello: Hello = {}) {
    this.peer = peer.send(deviceHello({ version: 5, ...hello }));
  }

  static async connect(server: LoneServer, hello?: Hello): Promise<TimedDevice> {
    const device = new TimedDevice(server.dial('mqtt'), hello);
    await server.runUntil(() => device.heard('connack').length > 0);
    return device;
  }

  /** All so far. */
  heard(cmd: Packet['cmd'] = 'publish'): Heard[] {
    let unread = Buffer.from(this.peer.text.slice(this.readBytes), 'latin1');
    for (let bytes = firstPacket(unread); bytes; bytes = firstPacket(unread)) {
      this.packets.push(decodePacket(bytes, 5));
      this.readBytes += bytes.length;
      unread = unread.subarray(bytes.length);
    }
    return this.packets.filter((packet) => packet.cmd === cmd);
  }

  send(packet: Packet): this {
    this.peer.send(generate(packet, { protocolVersion: 5 }));
    return this;
  }

  subscribe(topic: string, qos: QoS = 0): this {
    return this.send({
      cmd: 'subscribe',
      messageId: ++this.lastId,
      subscriptions: [{ topic, qos }],
    });
  }

  /** Returns its identifier. */
  publish(topic: string, payload: string, qos: QoS, more = {}): number {
    const messageId = ++this.lastId;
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
}
