/** A context of the `nats` CLI, and the JetStream that it reaches. An account has one JetStream in each domain. */

import { setTimeout as pause } from 'node:timers/promises';
import { createInbox, headers, type NatsConnection } from '@nats-io/transport-node';
import { errorText } from '../../base/error-text.ts';
import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { parseFreeDuration } from '../../base/free-duration.ts';
import { goJson } from '../../base/go-json.ts';
import { retry } from '../../platform/retry.ts';
import { type CommandLine, timeoutFlag, UsageError } from '../command-line.ts';
import {
  checked,
  isApiError,
  isMissingData,
  permissionError,
  requestError,
  SilenceError,
} from './client-errors.ts';
import { connectContext } from './connect-context.ts';
import { type Context, contextLabel, resolveContext } from './context-file.ts';
import { parseExactly } from './exact-json.ts';

export interface Place {
  readonly account: string;
  /** Empty if the servers have no domain. */
  readonly domain: string;
}

export const placeText = ({ account, domain }: Place): string =>
  domain === '' ? account : `${account} (domain ${domain})`;

/** A server without a leader may not respond at all, so a question is repeated after this time. */
const askAgainMs = 5000;

/** How long to wait for each response, in milliseconds. The flag goes before NATS_TIMEOUT. */
export function serverTimeoutOf(line: CommandLine): number {
  const text = process.env.NATS_TIMEOUT;
  if (!text || line.flags.has('timeout')) return timeoutFlag(line);
  const ns = parseFreeDuration(text);
  if (ns === undefined)
    throw new UsageError(`NATS_TIMEOUT takes a time such as 30s, not "${text}"`);
  return Math.min(Math.max(Number(ns / 1_000_000n), 1000), 3_600_000);
}

export class Login implements Place {
  /** Names the context and the variables, for messages. It contains no password. */
  readonly origin: string;
  readonly timeoutMs: number;
  /** These three are set by `open`. */
  account = '';
  domain = '';
  /** The line that a command prints before it changes anything. */
  serverText = '';
  /** The last permission that the server has found missing. */
  denial: Error | undefined;
  private readonly settings: Json;
  private connection: Promise<NatsConnection> | undefined;

  private constructor({ origin, settings }: Context, timeoutMs: number) {
    this.origin = origin;
    this.settings = settings;
    this.timeoutMs = timeoutMs;
  }

  /** For a user without JetStream. The caller closes it. */
  static async read(context: string, timeoutMs: number): Promise<Login> {
    return new Login(await resolveContext(context, process.env), timeoutMs);
  }

  /** The caller closes it. An empty `context` is the selected one. An error names the context. */
  static async open(context: string, timeoutMs: number): Promise<Login> {
    const login = await Login.read(context, timeoutMs).catch((error: unknown) => {
      const label = context === '' ? 'the selected context' : `context "${contextLabel(context)}"`;
      throw new Error(`${label}: ${errorText(error)}`);
    });
    try {
      await login.findPlace();
      return login;
    } catch (error) {
      await login.close();
      throw new Error(`${login.origin}: ${errorText(error)}`);
    }
  }

  private async findPlace(): Promise<void> {
    const user = parseObject((await this.request('$SYS.REQ.USER.INFO', '{}')).toString());
    this.account = textOf(objectOf(user?.data).account);
    if (this.account === '') throw new Error('the server did not name the account of the user');
    this.domain = textOf((await this.api('INFO')).domain);
    const connection = await this.connected();
    const { server_name: name = '', cluster } = connection.info ?? {};
    const where = `${connection.getServer()}${cluster ? ` in the cluster ${cluster}` : ''}`;
    this.serverText = `Server: ${name} at ${where}, account ${placeText(this)}, from ${this.origin}`;
  }

  /** Connects again if the connection was lost. */
  connected(): Promise<NatsConnection> {
    if (this.connection !== undefined) return this.connection;
    const connection = connectContext(this.settings, this.timeoutMs);
    const forget = (): undefined => (this.connection = undefined);
    connection.then((open) => this.watch(open)).then(forget, forget);
    return (this.connection = connection);
  }

  /** Resolves when the connection has closed. */
  private async watch(connection: NatsConnection): Promise<void> {
    for await (const status of connection.status()) {
      if (status.type === 'error') this.denial = permissionError(status.error) ?? this.denial;
    }
  }

  async close(): Promise<void> {
    await this.connection?.then((open) => open.close()).catch(() => {});
  }

  async closeAfter<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } finally {
      await this.close();
    }
  }

  newInbox(): string {
    return createInbox(textOf(this.settings.inbox_prefix));
  }

  async request(subject: string, body: string | Buffer, timeout = this.timeoutMs): Promise<Buffer> {
    const connection = await this.connected();
    try {
      return Buffer.from((await connection.request(subject, body, { timeout })).data);
    } catch (error) {
      throw requestError(error, subject, timeout);
    }
  }

  /** It is empty unless the context names another JetStream than that of its server. */
  private get apiPrefix(): string {
    const domain = textOf(this.settings.jetstream_domain);
    return domain ? `$JS.${domain}.API` : textOf(this.settings.jetstream_api_prefix);
  }

  private requestApi(subject: string, body: Json, timeoutMs?: number): Promise<Buffer> {
    return this.request(`${this.apiPrefix || '$JS.API'}.${subject}`, goJson(body), timeoutMs);
  }

  /** Publishes a message, and resolves with the acknowledgement of its stream. */
  async store(subject: string, lines: readonly [string, string][], payload: Buffer): Promise<Json> {
    const options = { timeout: this.timeoutMs, headers: headers() };
    for (const [name, value] of lines) options.headers.append(name, value);
    const to =
      this.apiPrefix && subject.startsWith('$KV.') ? `${this.apiPrefix}.${subject}` : subject;
    const connection = await this.connected();
    const response = await connection.request(to, payload, options).catch((error: unknown) => {
      throw requestError(error, to, this.timeoutMs);
    });
    const ack = checked(parseObject(response.string()) ?? {});
    if (countOf(ack.seq) > 0) return ack;
    throw new Error(`something other than a stream has responded on ${to}: stop that service`);
  }

  /** Rejects with the error of the API. */
  async api(subject: string, body: Json = {}): Promise<Json> {
    const response = parseObject((await this.requestApi(subject, body)).toString());
    if (response === undefined) throw new Error(`the response to ${subject} is not JSON`);
    return checked(response);
  }

  /** The same, for a response whose large integers must not be rounded. */
  async exactApi(subject: string, body: Json = {}, timeoutMs?: number): Promise<Json> {
    return checked(parseExactly(await this.requestApi(subject, body, timeoutMs)));
  }

  /** Repeats a request until the timeout, because a group may be electing a leader. */
  whenAvailable<T>(ask: () => Promise<T>): Promise<T> {
    const endMs = performance.now() + this.timeoutMs;
    return retry(ask, (error) => {
      const mayPass = error instanceof SilenceError || /respond|unavailable/.test(errorText(error));
      return mayPass && performance.now() <= endMs && pause(1000);
    });
  }

  /** For a short request that does no harm if it is carried out twice. */
  insist(subject: string, body?: Json): Promise<Json> {
    let waitMs = askAgainMs / 2;
    return this.whenAvailable(() =>
      this.exactApi(subject, body, Math.min((waitMs *= 2), this.timeoutMs)),
    );
  }

  /** The responses of all servers that arrive within the timeout. It always waits that long. */
  async requestAll(subject: string, body: Json): Promise<Json[]> {
    const connection = await this.connected();
    const responses: Json[] = [];
    try {
      const options = { strategy: 'timer', maxWait: this.timeoutMs } as const;
      for await (const one of await connection.requestMany(subject, goJson(body), options))
        responses.push(parseObject(one.string()) ?? {});
    } catch (error) {
      const cause = requestError(error, subject, this.timeoutMs);
      if (!(cause instanceof SilenceError) || connection.isClosed()) throw cause;
    }
    return responses;
  }

  /** With buckets, object stores, and streams that are offline. */
  async streamNames(): Promise<string[]> {
    const names: string[] = [];
    for (;;) {
      const page = await this.api('STREAM.NAMES', { offset: names.length });
      const more = listOf(page.streams).map(textOf);
      if (names.push(...more) >= countOf(page.total) || more.length === 0) return names.sort();
    }
  }

  /** Resolves with undefined if there is no such stream. One whose files are lost counts as one that never had a message. */
  streamInfo(stream: string): Promise<Json | undefined> {
    return this.insist(`STREAM.INFO.${stream}`).catch((error: unknown) => {
      if (isMissingData(error)) return { config: {}, state: {} };
      if (!isApiError(error, 'JSStreamNotFound')) throw error;
      return undefined;
    });
  }

  /** `request` is that of STREAM.MSG.GET. Resolves with undefined if there is no such message. */
  async message(stream: string, request: Json): Promise<Json | undefined> {
    try {
      return objectOf((await this.insist(`STREAM.MSG.GET.${stream}`, request)).message);
    } catch (error) {
      if (isApiError(error, 'JSNoMessageFound')) return undefined;
      throw error;
    }
  }

  async updateStream(config: Json): Promise<void> {
    await this.insist(`STREAM.UPDATE.${textOf(config.name)}`, config);
  }

  /** Rejects if a consumer does not respond. */
  async consumerInfos(stream: string): Promise<Json[]> {
    const infos: Json[] = [];
    for (;;) {
      const page = await this.api(`CONSUMER.LIST.${stream}`, { offset: infos.length });
      const [missing] = listOf(page.missing);
      if (missing !== undefined) throw new Error(`consumer ${textOf(missing)} does not respond`);
      const more = listOf(page.consumers).map(objectOf);
      if (infos.push(...more) >= countOf(page.total) || more.length === 0) return infos;
    }
  }
}
