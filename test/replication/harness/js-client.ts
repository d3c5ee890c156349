/** A small client of JetStream for simulated and real clusters. It neither reconnects nor repeats anything by itself. */
import type { Timer } from '../../../src/platform/clock.ts';
import { Dues } from '../../sim/admin/dues.ts';
import type { Ground } from '../../sim/admin/ground.ts';
import { isNobodyThere, Peer, type Received } from '../../sim/admin/peer.ts';

export type { Received };

// biome-ignore lint/suspicious/noExplicitAny: what a server answers; tests assert its shape
export type Json = any;

/** Simulated or real. */
export interface ClusterTime {
  /** Monotonic. */
  nowMs(): number;
  after(delayMs: number, callback: () => void): Timer;
  /** Lets time pass until the promise is settled. */
  drive<T>(promise: Promise<T>): Promise<T>;
}

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string | number>>;
  readonly timeoutMs?: number;
}

/** Objects are sent as JSON. */
type Body = string | Buffer | object;

const defaultTimeoutMs = 5000;

function encodeBody(body: Body): Buffer {
  if (Buffer.isBuffer(body)) return body;
  return Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
}

export class JsClient {
  readonly peer: Peer;
  private readonly time: ClusterTime;

  constructor(time: ClusterTime, dial: Ground['dial'], name: string, account: string) {
    this.time = time;
    const dues = new Dues({ dueMs: () => time.nowMs() }, 1);
    this.peer = new Peer({ ground: { dial }, dues, name, account });
  }

  get isClosed(): boolean {
    return this.peer.closed;
  }

  close(): void {
    this.peer.leave();
  }

  /** Resolves when the own server has everything that was sent, or the connection has ended. */
  async flush(): Promise<void> {
    if (!this.isClosed) await this.time.drive(this.peer.ping());
  }

  publish(
    subject: string,
    body: Body = '',
    { headers = {} }: RequestOptions = {},
    reply = '',
  ): void {
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    this.peer.publish(subject, reply, encodeBody(body), lines.join(''));
  }

  /** `subject` may be followed by a blank and a queue group. Returns what ends it. */
  subscribe(subject: string, handler: (message: Received) => void): () => void {
    return this.peer.subscribe(subject, handler);
  }

  /** A list that grows by what arrives. */
  collect(subject: string): Received[] {
    const messages: Received[] = [];
    this.subscribe(subject, (message) => messages.push(message));
    return messages;
  }

  /** All answers until one `isLast`, time is up, or the connection ends. */
  requestMany(
    subject: string,
    body: Body,
    isLast: (message: Received, count: number) => boolean,
    options: RequestOptions = {},
  ): Promise<Received[]> {
    const { peer, time } = this;
    if (this.isClosed) return Promise.resolve([]);
    const answered = new Promise<Received[]>((resolve) => {
      const answers: Received[] = [];
      const end = (): void => {
        late.clear();
        unsubscribe?.();
        peer.forget(inbox);
        resolve(answers);
      };
      const take = (message: Received): void => {
        if (isLast(message, answers.push(message))) end();
      };
      const late = time.after(options.timeoutMs ?? defaultTimeoutMs, end);
      const inbox = peer.inbox(take);
      peer.onLost(inbox, end);
      // Deliveries come under their own subjects: only a subscription tells whose they are.
      const reply = subject.includes('.CONSUMER.MSG.NEXT.') ? `${inbox}.pull` : inbox;
      const unsubscribe = reply === inbox ? undefined : peer.subscribe(reply, take);
      this.publish(subject, body, options, reply);
    });
    return time.drive(answered);
  }

  /** Undefined: no answer. */
  async request(
    subject: string,
    body: Body = '',
    options?: RequestOptions,
  ): Promise<Received | undefined> {
    return (await this.requestMany(subject, body, () => true, options))[0];
  }

  /** The answer as JSON, with its `error` if it has one. Undefined: no answer, or no responders. */
  async ask(subject: string, body: Body = '', options?: RequestOptions): Promise<Json> {
    const answer = await this.request(subject, body, options);
    if (answer === undefined || isNobodyThere(answer) || answer.payload.length === 0)
      return undefined;
    return JSON.parse(answer.payload.toString());
  }

  /** `ask` below `$JS.API.`. */
  tryApi(subject: string, body: Body = '', options?: RequestOptions): Promise<Json> {
    return this.ask(`$JS.API.${subject}`, body, options);
  }

  /** The same, but rejects unless it succeeds. */
  async api(subject: string, body: Body = '', options?: RequestOptions): Promise<Json> {
    return succeeded(subject, await this.tryApi(subject, body, options));
  }

  /** Publishes to a stream. Resolves with the sequence; rejects unless it is acknowledged. */
  async store(subject: string, body: Body = '', options?: RequestOptions): Promise<number> {
    return succeeded(subject, await this.ask(subject, body, options)).seq;
  }

  /** Up to `batch` messages of a pull consumer, without status messages. */
  async fetch(stream: string, consumer: string, batch = 1, expiresMs = 1000): Promise<Received[]> {
    const answers = await this.requestMany(
      `$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`,
      { batch, expires: expiresMs * 1e6 },
      ({ reply }, count) => reply === '' || count === batch,
      { timeoutMs: expiresMs + 1000 },
    );
    return answers.filter(({ reply }) => reply !== '');
  }

  /** Resolves with whether the server has confirmed it. */
  async ack({ reply }: Received, options?: RequestOptions): Promise<boolean> {
    return (await this.request(reply, '+ACK', options))?.header === '';
  }
}

function succeeded(subject: string, answer: Json): Json {
  if (answer === undefined) throw new Error(`${subject}: no answer`);
  if (answer.error !== undefined) throw new Error(`${subject}: ${JSON.stringify(answer.error)}`);
  return answer;
}
