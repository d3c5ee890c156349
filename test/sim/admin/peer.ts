/** A client that speaks the protocol by hand, and watches that what it asks for is answered. */
import type { Due, Dues } from './dues.ts';
import type { Ground, Wire, WireHandler } from './ground.ts';

export interface Received {
  readonly subject: string;
  /** '' when there is none. */
  readonly reply: string;
  /** Latin1; '' when there is none. */
  readonly header: string;
  readonly payload: Buffer;
}

/** Undefined: the connection ended first. */
export type Answer = Received | undefined;

export interface PeerParts {
  readonly ground: Pick<Ground, 'dial'>;
  readonly dues: Dues;
  readonly name: string;
  /** User and password are its name. */
  readonly account: string;
}

const answerMsMax = 10_000;
const pongMsMax = 2000;
const shownMax = 200;
const lineEnd = Buffer.from('\r\n');

export function isNobodyThere({ header }: Received): boolean {
  return header.startsWith('NATS/1.0 503');
}

/** The beginning of a payload, as far as it is text. */
function shown(payload: string | Buffer): string {
  const text =
    typeof payload === 'string'
      ? payload.slice(0, shownMax)
      : payload.latin1Slice(0, Math.min(shownMax, payload.length));
  return text.replace(/[^ -~].*/s, '…');
}

export class Peer implements WireHandler {
  readonly name: string;
  readonly account: string;
  readonly problems: string[] = [];
  closed = false;
  /** Closed by this side. */
  private left = false;
  private readonly dues: Dues;
  private readonly wire: Wire;
  private readonly handlers = new Map<string, (message: Received) => void>();
  /** What to do when the connection ends, by subject. */
  private readonly lost = new Map<string, () => void>();
  private readonly subscribed = new Map<string, (message: Received) => void>();
  private pongs: (() => void)[] = [];
  private unread: Buffer[] = [];
  private unreadBytes = 0;
  /** So much has to be there before it is looked at again. */
  private neededBytes = 0;
  private nextNumber = 1;

  constructor({ ground, dues, name, account }: PeerParts) {
    this.name = name;
    this.account = account;
    this.dues = dues;
    this.wire = ground.dial(this);
    const user = account.toLowerCase();
    const options = { user, pass: user, verbose: false, headers: true, no_responders: true, name };
    this.send(`CONNECT ${JSON.stringify(options)}\r\nSUB _INBOX.${name}.* 1\r\n`);
  }

  // ---- what it does ----

  send(...parts: readonly (string | Buffer)[]): void {
    if (this.closed) return;
    const bytes = parts.map((part) =>
      typeof part === 'string' ? Buffer.from(part, 'latin1') : part,
    );
    this.wire.write(bytes.length === 1 ? (bytes[0] as Buffer) : Buffer.concat(bytes));
  }

  /** `header`: lines without the first one, each with its end; '' for none. */
  publish(subject: string, reply: string, payload: string | Buffer, header = ''): void {
    const to = reply === '' ? subject : `${subject} ${reply}`;
    if (header === '') {
      this.send(`PUB ${to} ${payload.length}\r\n`, payload, lineEnd);
      return;
    }
    const head = `NATS/1.0\r\n${header}\r\n`;
    const sizes = `${head.length} ${head.length + payload.length}`;
    this.send(`HPUB ${to} ${sizes}\r\n${head}`, payload, lineEnd);
  }

  /** The answer is due; `limitMs`: later than usual. */
  request(
    subject: string,
    payload: string | Buffer,
    { header = '', limitMs = answerMsMax } = {},
  ): Promise<Answer> {
    return new Promise((resolve) => {
      if (this.closed) {
        resolve(undefined);
        return;
      }
      const due = this.dues.expect(`${this.name}: ${subject} ${shown(payload)}`, limitMs);
      const reply = this.awaitOne(due, resolve);
      this.publish(subject, reply, payload, header);
    });
  }

  private awaitOne(due: Due, resolve: (answer: Answer) => void): string {
    const reply = this.inbox((message) => {
      this.dues.came(due);
      this.forget(reply);
      resolve(message);
    });
    this.onLost(reply, () => {
      this.dues.drop(due);
      resolve(undefined);
    });
    return reply;
  }

  /** What to do when the connection ends before the inbox is forgotten. */
  onLost(inbox: string, callback: () => void): void {
    this.lost.set(inbox, callback);
  }

  /** A reply subject whose messages come to `handler`, until it is forgotten. */
  inbox(handler: (message: Received) => void): string {
    const subject = `_INBOX.${this.name}.${this.nextNumber++}`;
    this.handlers.set(subject, handler);
    return subject;
  }

  forget(inbox: string): void {
    this.handlers.delete(inbox);
    this.lost.delete(inbox);
  }

  /** Returns what ends it. */
  subscribe(subject: string, handler: (message: Received) => void): () => void {
    const sid = String(++this.nextNumber);
    this.subscribed.set(sid, handler);
    this.send(`SUB ${subject} ${sid}\r\n`);
    return () => {
      this.subscribed.delete(sid);
      this.send(`UNSUB ${sid}\r\n`);
    };
  }

  /** Resolves with the PONG; it is due at once, whatever the disk does. */
  ping(): Promise<void> {
    const due = this.dues.expect(`${this.name}: PING`, pongMsMax, true);
    this.send('PING\r\n');
    return new Promise((resolve) => {
      this.pongs.push(() => {
        if (this.closed) this.dues.drop(due);
        else this.dues.came(due);
        resolve();
      });
    });
  }

  leave(): void {
    if (this.closed) return;
    this.left = true;
    this.wire.close();
    this.onClose();
  }

  /** The server is about to go: that the connection ends is no fault. */
  expectEnd(): void {
    this.left = true;
  }

  // ---- what it gets ----

  onClose(): void {
    if (this.closed) return;
    this.closed = true;
    if (!this.left) this.problems.push(`${this.name} was disconnected`);
    for (const callback of [...this.lost.values(), ...this.pongs]) callback();
    this.lost.clear();
    this.handlers.clear();
    this.pongs = [];
  }

  onBytes(bytes: Buffer): void {
    this.unread.push(Buffer.from(bytes));
    this.unreadBytes += bytes.length;
    if (this.unreadBytes < this.neededBytes) return;
    const all = this.unread.length === 1 ? (this.unread[0] as Buffer) : Buffer.concat(this.unread);
    let at = 0;
    this.neededBytes = 0;
    for (let next = this.takeOne(all, at); next > at; next = this.takeOne(all, at)) at = next;
    this.unread = at === all.length ? [] : [all.subarray(at)];
    this.unreadBytes = all.length - at;
  }

  /** Returns where it ended; `at` when it is not complete. */
  private takeOne(all: Buffer, at: number): number {
    const end = all.indexOf(lineEnd, at);
    if (end < 0) return at;
    const line = all.latin1Slice(at, end);
    if (line.startsWith('MSG ') || line.startsWith('HMSG ')) {
      const words = line.split(' ');
      const bodyEnd = end + 2 + Number(words.at(-1));
      if (all.length < bodyEnd + 2) {
        this.neededBytes = bodyEnd + 2 - at;
        return at;
      }
      this.onMessage(words, all.subarray(end + 2, bodyEnd));
      return bodyEnd + 2;
    }
    if (line === 'PING') this.send('PONG\r\n');
    else if (line === 'PONG') this.pongs.shift()?.();
    else if (line.startsWith('-ERR')) this.problems.push(`${this.name} got ${line}`);
    return end + 2;
  }

  private onMessage(words: readonly string[], body: Buffer): void {
    const hasHeader = words[0] === 'HMSG';
    const headerBytes = hasHeader ? Number(words.at(-2)) : 0;
    const [, subject = '', sid = ''] = words;
    const reply = words.length > (hasHeader ? 5 : 4) ? (words[3] as string) : '';
    const header = body.latin1Slice(0, headerBytes);
    const message = { subject, reply, header, payload: Buffer.from(body.subarray(headerBytes)) };
    const handler = sid === '1' ? this.handlers.get(subject) : this.subscribed.get(sid);
    handler?.(message);
  }
}
