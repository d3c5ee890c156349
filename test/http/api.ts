/** Servers with `http_api`, and HTTP clients for them that keep the case of headers and can read events. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { type RequestOptions, request as requestSecurely } from 'node:https';
import { connect as connectTcp, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { type Node, startNode } from '../cluster/leaf-servers.ts';
import { eventually, patienceMs } from '../patience.ts';

export const block = (more = ''): string =>
  `http_api { listen: "127.0.0.1:-1", no_tls: true\n${more}\n}\n`;
export const jetStream = 'jetstream { store_dir: "@DIR@/store" }\n';

export const basic = (user: string, password = 'p'): string =>
  `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;

export interface Reply {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly rawHeaders: string[];
  readonly body: Buffer;
  readonly text: string;
}

export interface JsonMessage {
  subject: string;
  reply?: string;
  header?: Record<string, string[]>;
  sequence?: number;
  position?: string;
  data: string;
}

export const textOf = ({ data }: JsonMessage): string => Buffer.from(data, 'base64').toString();

export class Events {
  readonly messages: JsonMessage[] = [];
  /** The id of the last `msg` event, and the one that `EventSource` would send when it reconnects. */
  lastId = '';
  resumeId = '';
  closedWith: { code: number; description: string } | undefined;
  hasEnded = false;
  text = '';
  readonly response: IncomingMessage;
  private rest = '';

  constructor(response: IncomingMessage) {
    this.response = response;
    response.setEncoding('utf8').on('data', (chunk: string) => this.onText(chunk));
    response.on('error', () => {}).on('close', () => (this.hasEnded = true));
  }

  private onText(chunk: string): void {
    if (this.text.length < 10_000) this.text += chunk;
    const events = (this.rest + chunk).split('\n\n');
    this.rest = events.pop()!;
    for (const event of events) {
      const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(event)?.[1];
      this.resumeId = field('id') ?? this.resumeId;
      if (field('event') === 'msg') this.lastId = field('id') ?? '';
      if (field('event') === 'msg') this.messages.push(JSON.parse(field('data')!));
      if (field('event') === 'closed') this.closedWith = JSON.parse(field('data')!).error;
    }
  }

  /** The payloads, once there are at least so many. */
  async texts(count: number): Promise<string[]> {
    await eventually(`${count} events`, () => this.messages.length >= count);
    return this.messages.map(textOf);
  }

  /** The status in the `closed` event. */
  async ended(): Promise<number | undefined> {
    await eventually('the end of the events', () => this.hasEnded);
    return this.closedWith?.code;
  }

  close(): void {
    this.response.destroy();
  }
}

export class Api {
  readonly url: string;
  private readonly headers: OutgoingHttpHeaders;
  private readonly tls: RequestOptions;

  constructor(url: string, authorization = '', tls: RequestOptions = {}) {
    this.url = url;
    this.headers = authorization === '' ? {} : { Authorization: authorization };
    this.tls = tls;
  }

  static of({ log }: Pick<Node, 'log'>, authorization = '', tls?: RequestOptions): Api {
    return new Api(/HTTP API requests on (\S+)/.exec(log())![1]!, authorization, tls);
  }

  as(user: string, password?: string): Api {
    return new Api(this.url, basic(user, password), this.tls);
  }

  /** `line` is a method and a path below /v1. Each request has a connection of its own. */
  open(line: string, body?: string | Buffer, headers: OutgoingHttpHeaders = {}) {
    const [method, path] = line.split(' ');
    const send = this.url.startsWith('https') ? requestSecurely : request;
    const options = { method, path: `/v1${path}`, headers: { ...this.headers, ...headers } };
    return new Promise<IncomingMessage>((resolve, reject) => {
      const sent = send(this.url, { agent: false, ...this.tls, ...options }, resolve);
      sent.on('error', reject).end(typeof body === 'string' ? Buffer.from(body) : body);
    });
  }

  async send(...parts: Parameters<Api['open']>): Promise<Reply> {
    const response = await this.open(...parts);
    const body = Buffer.concat(await response.toArray());
    const { statusCode: status = 0, headers, rawHeaders } = response;
    return { status, headers, rawHeaders, body, text: body.toString() };
  }

  async status(...parts: Parameters<Api['open']>): Promise<number> {
    return (await this.send(...parts)).status;
  }

  /** The body of a response that must have the status 200. */
  async text(...parts: Parameters<Api['open']>): Promise<string> {
    const { status, text } = await this.send(...parts);
    assert.equal(status, 200, `${parts[0]}: ${text}`);
    return text;
  }

  async json<T = Record<string, unknown>>(...parts: Parameters<Api['open']>): Promise<T> {
    return JSON.parse(await this.text(...parts)) as T;
  }

  async events(t: TestContext, path: string, headers?: OutgoingHttpHeaders): Promise<Events> {
    const events = new Events(await this.open(`GET ${path}`, undefined, headers));
    t.after(() => events.close());
    if (events.response.statusCode !== 200) await events.ended();
    assert.equal(events.response.statusCode, 200, events.text);
    return events;
  }

  /** A socket that has sent `text`, and what it has received. */
  async raw(t: TestContext, text: string | Buffer): Promise<Raw> {
    const socket = connectTcp(Number(new URL(this.url).port), '127.0.0.1');
    t.after(() => socket.destroy());
    const raw = { socket, received: '', isClosed: false };
    socket.on('data', (chunk: Buffer) => (raw.received += chunk.toString('latin1')));
    socket.on('error', () => {}).on('close', () => (raw.isClosed = true));
    await once(socket, 'connect');
    socket.write(text);
    return raw;
  }
}

export interface Raw {
  readonly socket: Socket;
  received: string;
  isClosed: boolean;
}

export async function startApi(t: TestContext, text = '', inBlock = '') {
  const node = await startNode(t, 'tnatsd', `${block(inBlock)}http: "127.0.0.1:-1"\n${text}`);
  const monitor = /http monitor on (\S+)/.exec(node.log())![1];
  return {
    node,
    api: Api.of(node),
    reload: (next: string, nextInBlock = inBlock) =>
      node.reload(`${block(nextInBlock)}http: "127.0.0.1:-1"\n${next}`),
    page: async (path: string) => (await fetch(`http://${monitor}${path}`)).text(),
  };
}

/** Every password is `p`. */
export async function nats(t: TestContext, port: number, user?: string): Promise<NatsConnection> {
  const login = user === undefined ? {} : { user, pass: 'p' };
  const nc = await connect({ port, reconnect: false, timeout: patienceMs, ...login });
  t.after(() => nc.close());
  return nc;
}

/** Fills with the messages that arrive. */
export async function collect(nc: NatsConnection, subject: string): Promise<Msg[]> {
  const got: Msg[] = [];
  nc.subscribe(subject, { callback: (_, msg) => void got.push(msg) });
  await nc.flush();
  return got;
}

export async function echo(nc: NatsConnection, subject: string): Promise<void> {
  nc.subscribe(subject, {
    callback: (_, msg) => void msg.respond(msg.data, msg.headers && { headers: msg.headers }),
  });
  await nc.flush();
}
