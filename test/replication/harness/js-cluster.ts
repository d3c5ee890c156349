/** What simulated and real clusters share: the configuration, clients, and waiting for leaders as a client would. */
import type { Wire, WireHandler } from '../../sim/admin/ground.ts';
import { type ClusterTime, JsClient, type Json } from './js-client.ts';

export interface JsNode {
  /** n1, n2, … */
  readonly name: string;
  /** Its configuration without name and client address; read at each start. */
  config: string;
  readonly isUp: boolean;
  readonly isPaused: boolean;
  /** Lines of all its lives. */
  readonly log: readonly string[];
  start(): Promise<void>;
  /** In order. */
  stop(): Promise<void>;
  /** As `kill -9`. */
  kill(): Promise<void>;
  /** Kills it, and gives it an empty disk. */
  wipe(): Promise<void>;
  /** As SIGSTOP. */
  pause(): void;
  resume(): void;
  /** Takes over what stands in `config` now. */
  reload(): Promise<void>;
  dial(handler: WireHandler): Wire;
}

export interface JsClusterOptions {
  /** Instead of A, B (with JetStream) and SYS. User and password are the account's name in lower case. */
  readonly accounts?: string;
  /** More lines of the block `jetstream`. */
  readonly jetstream?: string;
  /** More lines of the block `cluster`. */
  readonly cluster?: string;
  /** Routes need a password, as the finding `port_open` asks where clients do. */
  readonly hasRouteLogin?: boolean;
  /** More lines for the server with this index, from 0. */
  readonly own?: (index: number) => string;
}

const defaultAccounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }] }
  B { jetstream: enabled, users: [{ user: b, password: b }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a`;

/** `listen` and `routes` are `host:port`. */
export function nodeConfig(
  {
    accounts = defaultAccounts,
    jetstream = '',
    cluster = '',
    hasRouteLogin,
    own,
  }: JsClusterOptions,
  node: { index: number; storeDir: string; listen: string; routes: readonly string[] },
): string {
  const [login, authorization] = hasRouteLogin
    ? ['route:secret@', 'authorization { user: route, password: secret }\n']
    : ['', ''];
  const routes = JSON.stringify(node.routes.map((route) => `nats://${login}${route}`));
  return `${accounts}
jetstream {\nstore_dir: ${JSON.stringify(node.storeDir)}\n${jetstream}\n}
cluster {\nname: C\nlisten: "${node.listen}"\nroutes: ${routes}\n${authorization}${cluster}\n}
${own?.(node.index) ?? ''}\n`;
}

const waitMsMax = 60_000;
const askAgainMs = 50;
const briefly = { timeoutMs: 500 };
const shownLinesMax = 8;

export abstract class JsCluster<Node extends JsNode = JsNode> {
  readonly nodes: Node[] = [];
  abstract readonly time: ClusterTime;
  private clientCount = 0;

  /** Those that a client should turn to. */
  get running(): Node[] {
    return this.nodes.filter((node) => node.isUp && !node.isPaused);
  }

  node(name: string): Node {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new Error(`there is no server ${name}`);
    return found;
  }

  others(...these: readonly Node[]): Node[] {
    return this.nodes.filter((node) => !these.includes(node));
  }

  /** Starts all that are down. */
  async startAll(): Promise<void> {
    await Promise.all(this.nodes.filter(({ isUp }) => !isUp).map((node) => node.start()));
  }

  sleep(ms: number): Promise<void> {
    return this.time.drive(new Promise((resolve) => this.time.after(ms, resolve)));
  }

  /** Resolves with the first truthy thing that `look` finds. */
  async until<T>(
    what: string,
    look: () => T | Promise<T>,
    limitMs = waitMsMax,
    apartMs = askAgainMs,
  ): Promise<Exclude<T, undefined | false | null>> {
    const endMs = this.time.nowMs() + limitMs;
    for (;;) {
      const found = await look();
      if (found) return found as Exclude<T, undefined | false | null>;
      if (this.time.nowMs() > endMs)
        throw new Error(`waited in vain for: ${what}\n${this.lastLines}`);
      await this.sleep(apartMs);
    }
  }

  get lastLines(): string {
    return this.nodes
      .flatMap(({ name, log }) => log.slice(-shownLinesMax).map((line) => `${name} ${line}`))
      .join('\n');
  }

  /** A client that can be used at once. */
  client(node: Node = this.running[0]!, account = 'A'): JsClient {
    return new JsClient(
      this.time,
      (handler) => node.dial(handler),
      `c${++this.clientCount}`,
      account,
    );
  }

  /** A client that has logged in. */
  async connect(node?: Node, account?: string): Promise<JsClient> {
    const client = this.client(node, account);
    await client.flush();
    return client;
  }

  private async askOnce(account: string, subject: string, node?: Node): Promise<Json> {
    const client = this.client(node, account);
    const answer = await client.ask(subject, '', briefly);
    client.close();
    return answer;
  }

  /** Waits until the meta group has a leader that finds all running servers current. */
  metaLeader(): Promise<Node> {
    return this.until('a meta leader', async () => {
      const { running } = this;
      const client = this.client(undefined, 'SYS');
      const isLast = (_: unknown, count: number): boolean => count === running.length;
      const answers = await client.requestMany('$SYS.REQ.SERVER.PING.JSZ', '', isLast, briefly);
      client.close();
      const told: Json[] = answers.map(({ payload }) => JSON.parse(payload.toString() || '{}'));
      const leader = told.find(({ server, data }) => server?.name === data?.meta_cluster?.leader);
      return this.settledLeader(leader?.data?.meta_cluster);
    });
  }

  /** Waits until a stream can be placed on all running servers (on five at most). */
  async ready(account = 'A'): Promise<void> {
    const client = this.client(undefined, account);
    const config = { name: 'READY', num_replicas: Math.min(5, this.running.length) };
    await this.until('JetStream', async () => (await client.tryApi('INFO', '', briefly))?.limits);
    await this.until('a stream on all servers', async () => {
      return (await client.tryApi('STREAM.CREATE.READY', config, briefly))?.config;
    });
    await client.api('STREAM.DELETE.READY');
    client.close();
  }

  /** Waits until the stream, or its consumer, has a running leader that finds all running members current. */
  leaderOf(stream: string, consumer = '', account = 'A'): Promise<Node> {
    const info = consumer === '' ? `STREAM.INFO.${stream}` : `CONSUMER.INFO.${stream}.${consumer}`;
    return this.until(`a leader in ${info}`, async () => {
      return this.settledLeader((await this.askOnce(account, `$JS.API.${info}`))?.cluster);
    });
  }

  private settledLeader(group: Json): Node | undefined {
    const named = (name: string) => this.running.find((node) => node.name === name);
    const replicas: Json[] = group?.replicas ?? [];
    const lags = replicas.some(({ name, current }) => named(name) !== undefined && !current);
    return lags ? undefined : named(group?.leader);
  }
}
