/** A context of the `nats` CLI, and the JetStream that it reaches. An account has one JetStream in each domain. */
import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { runNats, type TimeLimit } from './nats-cli.ts';

export interface Place {
  readonly account: string;
  /** Empty if the servers have no domain. */
  readonly domain: string;
}

export const placeText = ({ account, domain }: Place): string =>
  domain === '' ? account : `${account} (domain ${domain})`;

/** The CLI needs this long at most to start and connect. */
const startMs = 30_000;

export class Login implements Place {
  readonly context: string;
  readonly timeoutMs: number;
  /** These three are set by `open`. */
  account = '';
  domain = '';
  private apiPrefix = '';

  constructor(context: string, timeoutMs: number) {
    this.context = context;
    this.timeoutMs = timeoutMs;
  }

  static async open(context: string, timeoutMs: number): Promise<Login> {
    const login = new Login(context, timeoutMs);
    login.account = textOf(objectOf((await login.request('$SYS.REQ.USER.INFO')).data).account);
    if (login.account === '') throw new Error('the server did not name the account of the user');
    const settings = parseObject(await login.run(['context', 'info', '--json', '--', context]));
    const domain = textOf(settings?.jetstream_domain);
    login.apiPrefix = domain
      ? `$JS.${domain}.API`
      : textOf(settings?.jetstream_api_prefix) || '$JS.API';
    login.domain = textOf((await login.api('INFO')).domain);
    return login;
  }

  run(args: readonly string[]): Promise<string> {
    return this.transfer(args, { ms: startMs + 2 * this.timeoutMs });
  }

  /** For a command that takes as long as data flows. The CLI ends it when a chunk takes longer than the timeout. */
  transfer(args: readonly string[], limit?: TimeLimit): Promise<string> {
    return runNats([`--context=${this.context}`, `--timeout=${this.timeoutMs}ms`, ...args], limit);
  }

  private async request(subject: string, body: Json = {}): Promise<Json> {
    const args = ['request', '--raw', '--no-templates', subject, JSON.stringify(body)];
    const response = parseObject(await this.run(args));
    if (response === undefined)
      throw new Error(`no server responded on ${subject}: check that the servers are healthy`);
    if (response.error) throw new Error(textOf(objectOf(response.error).description));
    return response;
  }

  /** Rejects with the error of the API. */
  api(subject: string, body?: Json): Promise<Json> {
    return this.request(`${this.apiPrefix}.${subject}`, body);
  }

  /** The responses of all servers that arrive within the timeout. The CLI always waits that long. Other lines become empty objects. */
  async requestAll(subject: string, body: Json): Promise<Json[]> {
    const args = ['request', '--raw', '--replies=0', subject, JSON.stringify(body)];
    return (await this.run(args)).split('\n').map((line) => parseObject(line) ?? {});
  }

  /** With buckets, object stores, and streams that are offline. */
  async streamNames(): Promise<string[]> {
    const output = await this.run(['stream', 'ls', '--names']);
    return output.split('\n').filter((line) => line !== '');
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
