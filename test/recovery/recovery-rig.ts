/** Server processes, and the program as an operator runs it. Its PATH is empty, so it finds no `nats` CLI. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import type { ProgramRun } from '../offload/client.ts';
import { runBeside } from '../offload/restore-program.ts';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import type { JsClusterOptions } from '../replication/harness/js-cluster.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

export interface RigOptions extends JsClusterOptions {
  /** With 1 it is a server without a cluster. The default is 3. */
  readonly servers?: number;
  /** The size of each server's own file system, which ends with its process. */
  readonly disksMiB?: readonly number[];
  /** The command under which each server starts, such as an earlier release. */
  readonly under?: readonly string[];
}

export const payloadOf = (n: number, bytes = 0): string => `message ${n}.`.padEnd(bytes, 'x');

/** A command prints one every 15 seconds, so their number depends on the machine. */
const progressLines = /^[A-Z]\w+ing .* \(\d+ seconds?\)\n/gm;

export class Rig {
  readonly cluster: ProcessJsCluster;
  readonly folder: string;
  private readonly t: Cleanup;
  private kept: JsClient | undefined;

  private constructor(t: Cleanup, cluster: ProcessJsCluster) {
    this.t = t;
    this.cluster = cluster;
    this.folder = temporaryFolder(t);
  }

  static async start(t: Cleanup, options: RigOptions = {}): Promise<Rig> {
    const kinds = Array.from({ length: options.servers ?? 3 }, () => 'tnatsd' as const);
    const rig = new Rig(t, await ProcessJsCluster.prepare(t, kinds, options));
    for (const [index, node] of rig.nodes.entries()) {
      if (kinds.length === 1) node.config = node.config.replace(/cluster \{[^}]*\}/, '');
      node.under = options.under ?? [];
      const size = options.disksMiB?.[index];
      const mount = `mkdir -p "$0" && mount -t tmpfs -o size=${size}m tmpfs "$0" && exec "$@"`;
      if (size) node.under = ['unshare', '--mount', 'sh', '-c', mount, node.storeDir];
    }
    await rig.startAll();
    return rig;
  }

  get nodes(): ProcessJsNode[] {
    return this.cluster.nodes;
  }

  get client(): JsClient {
    if (this.kept?.isClosed !== false) this.kept = this.cluster.client();
    return this.kept;
  }

  async startAll(): Promise<void> {
    await this.cluster.startAll();
    if (this.nodes.length > 1) await this.cluster.ready();
  }

  async restart(how: 'stop' | 'kill' | 'wipe', between = (): void => {}): Promise<void> {
    await Promise.all(this.nodes.map((node) => node[how]()));
    between();
    await this.startAll();
  }

  spawn(words: string, env: object = {}): ProgramRun {
    const NATS_CONTEXT = this.cluster.running[0]?.url;
    return runBeside(this.t, this, words, { PATH: '', HOME: this.folder, NATS_CONTEXT, ...env });
  }

  async run(words: string, expected: RegExp, env?: object): Promise<string> {
    const output = (await this.spawn(words, env).output).replace(progressLines, '');
    assert.match(output, expected, `${words}\n${output}\n${this.cluster.lastLines}`);
    return output;
  }

  /** Forwards each request of the API after `before`, except that questions about the servers pass at once. Resolves with a context that uses it. */
  async relay(before: (subject: string) => Promise<void>): Promise<string> {
    const { client } = this;
    client.subscribe('relay.>', ({ subject, reply, payload }) => {
      const body = Buffer.from(payload);
      const isQuestion = /"action":"(servers|copies)"/.test(body.toString());
      void (isQuestion ? Promise.resolve() : before(subject)).then(() =>
        client.publish(subject.replace('relay', '$JS.API'), body, {}, reply),
      );
    });
    await client.flush();
    const context = `${this.folder}/relay.json`;
    const { url } = this.nodes[0]!;
    writeFileSync(context, JSON.stringify({ url, jetstream_api_prefix: 'relay' }));
    return context;
  }

  /** Creates the stream S, whose consumer C has acknowledged the first message. */
  async fill(count: number, config: object = {}, bytes = 0): Promise<void> {
    const { client, nodes } = this;
    await client.api('STREAM.CREATE.S', { name: 'S', num_replicas: nodes.length, ...config });
    const consumer = { durable_name: 'C', ack_policy: 'explicit' };
    await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config: consumer });
    for (let n = 1; n <= count; n++) await client.store('S', payloadOf(n, bytes));
    assert.ok(await client.ack((await client.fetch('S', 'C', 1, 10_000))[0]!));
  }

  info(stream = 'S'): Promise<Json> {
    return this.cluster.until(`a leader of ${stream}`, async () => {
      const info = await this.client.tryApi(`STREAM.INFO.${stream}`);
      return info?.state && (this.nodes.length === 1 || info.cluster.leader) ? info : undefined;
    });
  }

  /** The stored messages at these places, counted from 0. It passes over gaps. */
  async messagesAt(stream: string, ...places: number[]): Promise<Json[]> {
    const all: Json[] = [];
    while (all.length <= Math.max(...places)) {
      const request = { seq: (all.at(-1)?.seq ?? 0) + 1, next_by_subj: '>' };
      all.push((await this.client.api(`STREAM.MSG.GET.${stream}`, request)).message);
    }
    return places.map((place) => all[place]);
  }

  /** Has the consumer C deliver and acknowledge these messages. */
  async assertDelivers(first: number, last: number, bytes = 0): Promise<void> {
    if (this.nodes.length > 1) await this.cluster.leaderOf('S', 'C');
    for (let n = first; n <= last; n++) {
      const [message] = await this.client.fetch('S', 'C', 1, 10_000);
      assert.equal(message?.payload.toString(), payloadOf(n, bytes));
      assert.ok(await this.client.ack(message));
    }
  }

  /** The files of these servers that have the text. */
  filesWith(text: string, nodes = this.nodes): string[] {
    const has = (path: string): boolean => {
      try {
        return readFileSync(path).includes(text);
      } catch (error) {
        if (!/^(ENOENT|EISDIR|ENXIO)$/.test(`${(error as NodeJS.ErrnoException).code}`))
          throw error;
        return false;
      }
    };
    return nodes.flatMap(({ storeDir }) =>
      readdirSync(storeDir, { recursive: true })
        .map((name) => join(storeDir, `${name}`))
        .filter(has),
    );
  }

  /** The simulated tests check the time that the manual states. This one allows for a busy machine. */
  async untilNoFileHas(text: string, nodes = this.nodes): Promise<void> {
    const isGone = (): boolean => this.filesWith(text, nodes).length === 0;
    await this.cluster.until('the erasure', isGone, 60_000, 2000).catch(() => {});
    assert.deepEqual(this.filesWith(text, nodes), []);
  }

  async untilHealthy(): Promise<void> {
    for (const node of this.cluster.running)
      await this.cluster.until(
        `${node.name} is healthy`,
        async () => !(await node.healthError()),
        40_000,
        200,
      );
  }

  async untilLogged(pattern: RegExp, nodes = this.cluster.running): Promise<void> {
    await this.cluster.until(
      `${pattern}`,
      () => nodes.every(({ log }) => pattern.test(log.join('\n'))),
      30_000,
    );
  }
}
