/** Clients of every protocol with one interface. They keep what they have, and ask again only for what they have lost. */
import { generate } from 'mqtt-packet';
import { decodeFrames, encodeFrame } from '../../../src/transport/test-support/test-frames.ts';
import { upgradeRequest } from '../../fault/raw-websocket.ts';
import { decodePacket, encodeHello, firstPacket } from '../../mqtt/harness/packets.ts';
import type { Ground, Wire } from '../admin/ground.ts';

export interface Role {
  readonly name: string;
  /** Its password is `p`. */
  readonly user: string;
  readonly subscriptions: readonly { readonly subject: string; readonly queue: string }[];
}

export abstract class Actor {
  readonly role: Role;
  /** A line for each message: the subscription, the subject, the payload and the sender. */
  readonly received: string[] = [];
  protected readonly dial: Ground['dial'];

  constructor(role: Role, dial: Ground['dial']) {
    this.role = role;
    this.dial = dial;
  }

  /** Connects if it is not connected, and repeats the subscriptions that were refused. */
  abstract join(): void;
  abstract publish(subject: string, payload: string): void;
  abstract get state(): string;

  protected note(index: number | string, subject: string, payload: string, sender = ''): void {
    this.received.push(`${this.role.name}#${index} got ${subject} "${payload}" from <${sender}>`);
  }
}

/** A client with one connection. */
abstract class ConnectedActor extends Actor {
  protected wire: Wire | undefined;
  protected unread = Buffer.alloc(0);

  get state(): string {
    return this.wire === undefined ? 'closed' : 'connected';
  }

  join(): void {
    if (this.wire === undefined) {
      this.unread = Buffer.alloc(0);
      this.wire = this.dial({
        onBytes: (bytes) => {
          this.unread = Buffer.concat([this.unread, bytes]);
          this.read();
        },
        onClose: () => void (this.wire = undefined),
      });
      this.logIn();
    } else this.subscribe();
  }

  protected abstract logIn(): void;
  protected abstract subscribe(): void;
  protected abstract read(): void;
}

export class NatsActor extends ConnectedActor {
  private text = '';

  publish(subject: string, payload: string): void {
    this.send(`PUB ${subject} ${payload.length}\r\n${payload}\r\n`);
  }

  protected send(text: string): void {
    this.wire?.write(Buffer.from(text));
  }

  protected logIn(): void {
    const connect = { user: this.role.user, pass: 'p', headers: true, verbose: false };
    this.text = '';
    this.send(`CONNECT ${JSON.stringify(connect)}\r\n`);
    this.subscribe();
  }

  /** The server leaves a subscription as it is if its id is in use. */
  protected subscribe(): void {
    for (const [id, { subject, queue }] of this.role.subscriptions.entries())
      this.send(`SUB ${subject} ${queue} ${id}\r\n`);
  }

  protected read(): void {
    const bytes = this.unread;
    this.unread = Buffer.alloc(0);
    this.readText(bytes.toString());
  }

  protected readText(more: string): void {
    this.text += more;
    for (let at = this.text.indexOf('\r\n'); at >= 0; at = this.text.indexOf('\r\n')) {
      const [verb = '', subject = '', id = '', ...sizes] = this.text.slice(0, at).split(/ +/);
      const end = verb.endsWith('MSG') ? at + 2 + Number(sizes.at(-1)) : at;
      if (this.text.length < end + 2) return;
      const body = this.text.slice(at + 2, end);
      const payload = body.slice(verb === 'HMSG' ? Number(sizes.at(-2)) : 0);
      this.text = this.text.slice(end + 2);
      if (verb === 'PING') this.send('PONG\r\n');
      if (verb.endsWith('MSG'))
        this.note(id, subject, payload, /Sender-User: (.*)/.exec(body)?.[1]);
    }
  }
}

export class WebSocketActor extends NatsActor {
  private isUpgraded = false;
  private framesRead = 0;

  protected override logIn(): void {
    this.isUpgraded = false;
    this.framesRead = 0;
    this.wire!.write(Buffer.from(upgradeRequest()));
  }

  protected override send(text: string): void {
    this.wire?.write(encodeFrame({ opcode: 2, payload: Buffer.from(text), mask: 1 }));
  }

  protected override read(): void {
    const headEnd = this.unread.indexOf('\r\n\r\n');
    if (headEnd < 0) return;
    if (!this.isUpgraded) super.logIn();
    this.isUpgraded = true;
    const frames = decodeFrames(this.unread.subarray(headEnd + 4), 'leave');
    for (const { opcode, payload } of frames.slice(this.framesRead))
      if (opcode < 8) this.readText(payload.toString());
    this.framesRead = frames.length;
  }
}

const topicOf = (subject: string): string =>
  subject.replaceAll('.', '/').replaceAll('*', '+').replace('>', '#');

export class MqttActor extends ConnectedActor {
  private readonly granted = new Set<number>();
  private lastId = 100;

  publish(subject: string, payload: string): void {
    const flags = { qos: 1, messageId: ++this.lastId, dup: false, retain: false } as const;
    const topic = topicOf(subject);
    this.wire?.write(
      generate({ cmd: 'publish', topic, payload, ...flags }, { protocolVersion: 5 }),
    );
  }

  protected logIn(): void {
    const { name: clientId, user: username } = this.role;
    this.granted.clear();
    this.wire!.write(encodeHello({ version: 5, clientId, username, password: 'p', keepalive: 0 }));
  }

  protected subscribe(): void {
    for (const [index, { subject }] of this.role.subscriptions.entries()) {
      const messageId = index + 1;
      if (this.granted.has(messageId)) continue;
      const subscriptions = [
        { topic: topicOf(subject), qos: index === 0 ? (1 as const) : (0 as const) },
      ];
      const packet = { cmd: 'subscribe' as const, messageId, subscriptions };
      this.wire?.write(generate(packet, { protocolVersion: 5 }));
    }
  }

  protected read(): void {
    for (let bytes = firstPacket(this.unread); bytes; bytes = firstPacket(this.unread)) {
      this.unread = this.unread.subarray(bytes.length);
      const { cmd, code, granted, messageId, topic, payload, properties } = decodePacket(bytes, 5);
      if (cmd === 'connack' && code === 0) this.subscribe();
      if (cmd === 'suback' && granted![0]! < 0x80) this.granted.add(messageId);
      if (cmd === 'publish')
        this.note('', topic, String(payload), properties.userProperties?.['Sender-User']);
    }
  }
}

/** Each subscription is an event stream, and each message a request. */
export class HttpActor extends Actor {
  private readonly streams = new Set<number>();

  get state(): string {
    return `event streams ${[...this.streams].sort((a, b) => a - b).join()}`;
  }

  join(): void {
    for (const [index, { subject, queue }] of this.role.subscriptions.entries()) {
      if (this.streams.has(index)) continue;
      this.streams.add(index);
      let text = '';
      const onBytes = (bytes: Buffer): void => {
        const events = (text + bytes.toString()).split('\n\n');
        text = events.pop()!;
        for (const event of events) this.readEvent(index, event);
      };
      const path = `${encodeURIComponent(subject)}${queue && `?queue=${queue}`}`;
      const wire = this.dial({ onBytes, onClose: () => void this.streams.delete(index) });
      wire.write(this.request('GET', path, ''));
    }
  }

  publish(subject: string, payload: string): void {
    this.dial({ onBytes() {}, onClose() {} }).write(this.request('PUT', subject, payload));
  }

  private readEvent(index: number, event: string): void {
    const json = /event: msg\ndata: (.*)/.exec(event)?.[1];
    if (json === undefined) return;
    const { subject, data, header } = JSON.parse(json);
    this.note(index, subject, atob(data), header?.['Sender-User']?.[0]);
  }

  private request(method: string, path: string, body: string): Buffer {
    const lines = [
      `${method} /v1/nats/subjects/${path} HTTP/1.1`,
      'Host: localhost',
      'Connection: close',
      `Authorization: Basic ${btoa(`${this.role.user}:p`)}`,
      `Content-Length: ${body.length}`,
    ];
    return Buffer.from(`${lines.join('\r\n')}\r\n\r\n${body}`);
  }
}
