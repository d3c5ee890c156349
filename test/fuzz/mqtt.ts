/** Streams for the MQTT port: broken CONNECTs, and behind a sound one packets in any order, some of them spoilt. */
import type { Below } from '../conformance/chunking.ts';
import {
  decodePacket,
  encodePart,
  firstPacket,
  type Part,
  raw,
  type Version,
} from '../mqtt/harness/packets.ts';
import { spoil } from './mutate.ts';

const topics = [
  'a',
  'a/b',
  'a/b',
  '/',
  'a.b//',
  '*/>',
  '$SYS/x',
  '$MQTT/msgs/a',
  '__proto__',
  'spBv1.0/g/NDEATH/n',
  'spBv1.0/g/NBIRTH/n',
  'x/'.repeat(200),
];
const filters = [
  ...topics,
  '#',
  '#',
  '+',
  'a/#',
  '+/+/#',
  '$share/g/#',
  '$share/__proto__/a',
  '$share/',
  'a/#/b',
];
const payloads = ['', 'x', '\x08\xff\xff', 'NATS/1.0\r\n\r\n', 'y'.repeat(3000)];
const ofMessages: Part[][] = [
  [1, 1],
  [2, 0, 0, 0, 1],
  [3, 'a\r\nb'],
  [8, 'a/b'],
  [9, '\0\xff'],
  [0x26, 'k', 'v'],
  [0x26, 'Nats-Rollup', 'all'],
];
const ofConnects: Part[][] = [
  [0x11, 0, 0, 0, 1],
  [0x21, 0, 1],
  [0x27, 0, 0, 0, 200],
  [0x22, 0, 5],
  [0x19, 1],
  [0x17, 0],
];

/** The first byte, and the rest. */
type Draft = [number, ...Part[]];

class Writer {
  readonly version: Version;
  private readonly below: Below;

  constructor(below: Below) {
    this.below = below;
    this.version = below(2) === 0 ? 4 : 5;
  }

  private pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  private properties(...choice: Part[][]): Part[] {
    return this.version === 5 ? [choice.filter(() => this.below(3) === 0).flat()] : [];
  }

  /** Few client ids, so that sessions are resumed and taken over. */
  connect(): Draft {
    const { below } = this;
    const will =
      below(3) === 0
        ? [...this.properties([0x18, 0, 0, 0, 1], ...ofMessages), this.pick(topics), 'will']
        : [];
    const flags =
      0xc0 | (below(2) << 1) | (will.length > 0 ? 4 | (below(3) << 3) | (below(2) << 5) : 0);
    const method = below(10) === 0 ? [[0x15, 'NATS-NKEY']] : [];
    return [
      0x10,
      'MQTT',
      this.version,
      flags,
      0,
      below(3),
      ...this.properties(...ofConnects, ...method),
      `f${below(100)}`,
      ...will,
      'guest',
      'g',
    ];
  }

  packet(): Draft {
    const { below } = this;
    const [id, qos, kind] = [[0, 1 + below(6)], below(3), below(40)];
    if (kind < 16)
      return [
        0x30 | (qos << 1) | below(2),
        this.pick(topics),
        ...(qos ? id : []),
        ...this.properties([0x23, 0, 1], ...ofMessages),
        Buffer.from(this.pick(payloads), 'latin1'),
      ];
    if (kind < 25)
      return [
        0x82,
        ...id,
        ...this.properties([0x0b, 7]),
        this.pick(filters),
        qos | (this.version === 5 ? below(12) << 2 : 0),
      ];
    if (kind < 28) return [0xa2, ...id, ...this.properties(), this.pick(filters)];
    if (kind < 38) return [this.pick([0x40, 0x50, 0x62, 0x70]), ...id];
    return this.pick<Draft>([
      [0xc0],
      [0xe0],
      [0xe0, 4],
      [0xf0, 0x18, [0x15, 'NATS-NKEY', 0x16, '{}']],
    ]);
  }

  /** One in so many is spoilt: mostly only its body, so that its length is right. */
  encode([first, ...parts]: Draft, oneIn: number): Buffer {
    if (this.below(oneIn) > 0) return raw(first, ...parts);
    if (this.below(3) === 0) return spoil(raw(first, ...parts), this.below);
    return raw(first, spoil(Buffer.concat(parts.map(encodePart)), this.below, 2));
  }
}

export function mqttStream(below: Below): Buffer {
  const writer = new Writer(below);
  const connect = writer.encode(writer.connect(), 3);
  return Buffer.concat([
    connect,
    ...Array.from({ length: below(16) }, () => writer.encode(writer.packet(), 8)),
  ]);
}

const laterPackets = /^(pub(lish|ack|rec|rel|comp)|(un)?suback|pingresp|disconnect)$/;

/** The first thing wrong with what came; undefined when all is legal. */
export function illegalMqtt(received: string): string | undefined {
  let rest = Buffer.from(received, 'latin1');
  // Only the CONNACK of 3.1.1 has two bytes.
  const version = rest[1] === 2 ? 4 : 5;
  let allowed: RegExp | undefined = /^(connack|auth)$/;
  try {
    for (let bytes = firstPacket(rest); bytes; bytes = firstPacket(rest)) {
      rest = rest.subarray(bytes.length);
      const { cmd, code, topic, messageId, properties } = decodePacket(bytes, version);
      if (!allowed?.test(cmd) || (cmd === 'disconnect' && version === 4))
        return `${cmd} out of place`;
      // What tnatsd makes of an exception.
      if (cmd === 'disconnect' && code === 0x80) return 'an unspecified error';
      if (messageId === 0) return `${cmd} with identifier 0`;
      if (topic === '' && !properties.topicAlias) return 'neither topic nor alias';
      if (cmd === 'publish' && /[+#\0]/.test(topic)) return `topic ${JSON.stringify(topic)}`;
      if (cmd === 'connack') allowed = code === 0 ? laterPackets : undefined;
      if (cmd === 'disconnect') allowed = undefined;
    }
  } catch (error) {
    return (error as Error).message;
  }
  return undefined;
}
