/** What bare clients have in common: one socket, subscriptions by number, PING and PONG. All text is latin1. */

import * as net from 'node:net';

export interface Delivery {
  readonly subject: string;
  readonly reply: string;
  readonly header: string;
  readonly payload: string;
}

export class PlainClient {
  protected readonly socket: net.Socket;
  protected readonly deliveries = new Map<string, (delivery: Delivery) => void>();
  protected lastSid = 0;
  private readonly pongs: (() => void)[] = [];
  /** What has not been read yet begins at `at`. */
  private text = '';
  private at = 0;
  private ended = false;
  /** Lines that are no messages: INFO, -ERR. */
  readonly lines: string[] = [];
  readonly closed: Promise<void>;
  /** The first line came. */
  protected readonly greeted: Promise<void>;
  private onGreeting: () => void = () => {};

  private readonly patienceMs: number;

  constructor(port: number, patienceMs: number) {
    this.patienceMs = patienceMs;
    this.socket = net.connect(port, '127.0.0.1');
    this.socket.setNoDelay(true);
    this.socket.setEncoding('latin1');
    this.socket.on('data', (chunk: string) => this.onData(chunk));
    this.socket.on('error', () => {});
    this.greeted = new Promise((resolve) => {
      this.onGreeting = resolve;
    });
    this.closed = new Promise((resolve) =>
      this.socket.on('close', () => {
        this.ended = true;
        resolve();
      }),
    );
  }

  unsubscribe(sid: string): void {
    if (this.deliveries.delete(sid)) this.socket.write(`UNSUB ${sid}\r\n`);
  }

  /** Resolves also when the connection ends. */
  flush(): Promise<void> {
    if (this.ended) return Promise.resolve();
    this.socket.write('PING\r\n');
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('no PONG')), this.patienceMs);
      const done = (): void => {
        clearTimeout(timer);
        resolve();
      };
      this.pongs.push(done);
      void this.closed.then(done);
    });
  }

  end(): Promise<void> {
    this.socket.destroy();
    return this.closed;
  }

  private onData(chunk: string): void {
    this.text = this.text.slice(this.at) + chunk;
    this.at = 0;
    for (;;) {
      const end = this.text.indexOf('\r\n', this.at);
      if (end < 0) return;
      const line = this.text.slice(this.at, end);
      const size = /^H?MSG .* (\d+)$/.exec(line)?.[1];
      const whole = end + 2 + (size === undefined ? 0 : Number(size) + 2);
      if (this.text.length < whole) return;
      const body = this.text.slice(end + 2, whole - 2);
      this.at = whole;
      if (size === undefined) this.onLine(line);
      else this.onMessage(line.split(' '), body);
    }
  }

  private onLine(line: string): void {
    if (line === 'PING') this.socket.write('PONG\r\n');
    else if (line === 'PONG') this.pongs.shift()?.();
    else this.lines.push(line);
    this.onGreeting();
  }

  private onMessage(args: string[], body: string): void {
    const numbers = args[0] === 'HMSG' ? 2 : 1;
    const headerSize = args[0] === 'HMSG' ? Number(args[args.length - 2]) : 0;
    this.deliveries.get(args[2] ?? '')?.({
      subject: args[1] ?? '',
      reply: args.length - numbers > 3 ? (args[3] ?? '') : '',
      header: body.slice(0, headerSize),
      payload: body.slice(headerSize),
    });
  }
}
