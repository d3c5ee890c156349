/** A leaf node that speaks the protocol by hand, on simulated or real time. It sends whatever it is told to. */
import { matchesSubject } from '../../src/subject/match.ts';
import type { Received } from '../replication/harness/js-client.ts';
import type { Ground, Wire } from '../sim/admin/ground.ts';

export interface LeafMessage {
  readonly reply?: string;
  /** A whole block. */
  readonly header?: string;
}

export class RawLeaf {
  isClosed = false;
  private readonly wire: Wire;
  private readonly handlers: [filter: string, (message: Received) => void][] = [];
  private unread = '';

  /** `claims` are more members of its CONNECT. It logs in as the user `a`. */
  constructor(dial: Ground['dial'], claims: object = {}) {
    this.wire = dial({
      onBytes: (bytes) => this.onBytes(bytes),
      onClose: () => void (this.isClosed = true),
    });
    const connect = { user: 'a', pass: 'a', name: 'raw', headers: true, ...claims };
    this.send(`CONNECT ${JSON.stringify(connect)}\r\n`);
  }

  close(): void {
    this.wire.close();
  }

  /** Objects are sent as JSON. */
  publish(subject: string, body: string | object = '', more: LeafMessage = {}): void {
    const { reply = '', header = '' } = more;
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const payload = Buffer.isBuffer(body) ? body.latin1Slice() : text;
    const sizes = `${header === '' ? '' : `${header.length} `}${header.length + payload.length}`;
    const words = [header === '' ? 'LMSG' : 'HMSG', subject, reply, sizes];
    this.send(`${words.filter(Boolean).join(' ')}\r\n${header}${payload}\r\n`);
  }

  /** Returns what ends it. */
  subscribe(filter: string, handler: (message: Received) => void): () => void {
    const entry: (typeof this.handlers)[number] = [filter, handler];
    this.handlers.push(entry);
    this.send(`LS+ ${filter}\r\n`);
    return () => {
      this.handlers.splice(this.handlers.indexOf(entry), 1);
      this.send(`LS- ${filter}\r\n`);
    };
  }

  private send(text: string): void {
    if (!this.isClosed) this.wire.write(Buffer.from(text, 'latin1'));
  }

  private onBytes(bytes: Buffer): void {
    this.unread += bytes.latin1Slice();
    for (let end = this.unread.indexOf('\r\n'); end >= 0; end = this.unread.indexOf('\r\n')) {
      const words = this.unread.slice(0, end).split(' ');
      const isMessage = words[0] === 'LMSG' || words[0] === 'HMSG';
      const bodyEnd = isMessage ? end + 2 + Number(words.at(-1)) : end;
      if (this.unread.length < bodyEnd + 2) return;
      const body = this.unread.slice(end + 2, bodyEnd);
      this.unread = this.unread.slice(bodyEnd + 2);
      if (isMessage) this.onMessage(words, body);
      else if (words[0] === 'PING') this.send('PONG\r\n');
    }
  }

  private onMessage(words: readonly string[], body: string): void {
    const sizes = words[0] === 'HMSG' ? 2 : 1;
    const headerSize = sizes === 2 ? Number(words.at(-2)) : 0;
    const [subject = '', reply = ''] = words.slice(1, -sizes);
    const header = body.slice(0, headerSize);
    const message = {
      subject,
      reply,
      header,
      payload: Buffer.from(body.slice(headerSize), 'latin1'),
    };
    for (const [filter, handler] of [...this.handlers])
      if (matchesSubject(filter, subject)) handler(message);
  }
}
