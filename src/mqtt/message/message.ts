import { Span } from '../wire/span.ts';

/**
 * Hot: an application message between MQTT and NATS. On the plain path one of these is filled again and again, and
 * points into the bytes that arrived: who keeps it takes a `copy`.
 */
export class Message {
  subject = new Span();
  payload = new Span();
  qos = 0;
  retain = false;
  /** The response topic, as a subject. */
  reply = '';
  /** The properties of MQTT 5, as header lines with their CRLF; see headers.ts. */
  lines = '';

  static of(
    subject: Buffer | string,
    payload: Buffer | string,
    rest: Pick<Message, 'qos' | 'retain' | 'reply' | 'lines'>,
  ): Message {
    const message = new Message();
    message.subject = Span.of(subject);
    message.payload = Span.of(payload);
    message.qos = rest.qos;
    message.retain = rest.retain;
    message.reply = rest.reply;
    message.lines = rest.lines;
    return message;
  }

  /** As in the first byte of PUBLISH. */
  get flags(): number {
    return (this.qos << 1) | (this.retain ? 1 : 0);
  }

  /** About what a copy takes in memory. */
  get weight(): number {
    return 512 + this.subject.length + this.payload.length + this.lines.length + this.reply.length;
  }

  copy(subject: Buffer | string = this.subject.bytes()): Message {
    return Message.of(subject, this.payload.bytes(), this);
  }
}
