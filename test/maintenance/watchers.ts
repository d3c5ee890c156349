/** A watch and an ordered consumer of each official client, at its defaults, and how long they are blind after a crash. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { jetstream } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import type { TargetKind } from '../conformance/target.ts';
import { pythonWithClient } from '../interop/python-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

export interface Watcher {
  /** The revisions that it has seen. */
  readonly seen: number[];
  seenMs: number;
  reconnectedMs: number;
}

type Report = (what: string, revision: number) => void;

async function javascript(t: Cleanup, url: string, report: Report): Promise<void> {
  const nc = await connect({ servers: url });
  const watch = await (await new Kvm(nc).open('W')).watch();
  const ordered = await (await jetstream(nc).consumers.get('KV_W')).consume({
    callback: ({ seq }) => report('ordered', seq),
  });
  void (async () => {
    for await (const { revision } of watch) report('watch', revision);
  })();
  void (async () => {
    for await (const { type } of nc.status()) if (type === 'reconnect') report('reconnected', 0);
  })();
  t.after(async () => {
    watch.stop();
    await ordered.close();
    await nc.close();
  });
}

function run(t: Cleanup, [command, ...args]: string[], report: Report, env = {}): void {
  const child = spawn(command!, args, {
    env: { ...process.env, ...env },
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => void child.kill('SIGKILL'));
  createInterface(child.stdout).on('line', (line) => {
    const [what = '', revision] = line.split(' ');
    report(what, Number(revision));
  });
}

/** A cluster with the bucket W on three servers. Each change has a key of its own, so that a watcher must see all of them. */
export class WatchedBucket {
  readonly cluster: ProcessJsCluster;
  readonly watchers = new Map<string, Watcher>();
  private readonly beforeStop: Cleanup;
  private revision = 0;

  private constructor(cluster: ProcessJsCluster, beforeStop: Cleanup) {
    this.cluster = cluster;
    this.beforeStop = beforeStop;
  }

  /** With `under`, the servers are of an earlier release. */
  static async start(t: Cleanup, kinds: readonly TargetKind[], under: readonly string[] = []) {
    const hooks: (() => unknown)[] = [];
    t.after(async () => {
      for (const hook of hooks) await hook();
    });
    const cluster = await ProcessJsCluster.prepare(t, kinds);
    for (const node of cluster.nodes) node.under = under;
    await cluster.startAll();
    await cluster.ready();
    const config = { subjects: ['$KV.W.>'], max_msgs_per_subject: 1, num_replicas: 3 };
    const client = cluster.client();
    await client.api('STREAM.CREATE.KV_W', { name: 'KV_W', ...config });
    client.close();
    return new WatchedBucket(cluster, { after: (hook) => void hooks.push(hook) });
  }

  async watchAt({ url }: ProcessJsNode): Promise<void> {
    const t = this.beforeStop;
    const python = pythonWithClient();
    if ('missing' in python) throw new Error(python.missing);
    const go = join(temporaryFolder(t), 'watcher');
    const interop = join(projectRoot, 'test/interop');
    execFileSync('go', ['build', '-o', go, './watcher'], { cwd: join(interop, 'go') });
    run(t, [go, url], this.reportOf('Go'));
    const script = join(interop, 'python/watcher.py');
    run(t, ['python3', '-u', script, url], this.reportOf('Python'), python.env);
    await javascript(t, url, this.reportOf('JavaScript'));
    await this.change(30_000);
  }

  private reportOf(language: string): Report {
    const own = ['watch', 'ordered'].map((kind) => {
      const watcher: Watcher = { seen: [], seenMs: 0, reconnectedMs: 0 };
      this.watchers.set(`${language} ${kind}`, watcher);
      return watcher;
    });
    return (what, revision) => {
      const watcher = this.watchers.get(`${language} ${what}`);
      watcher?.seen.push(revision);
      if (watcher !== undefined) watcher.seenMs = performance.now();
      else for (const one of own) one.reconnectedMs = performance.now();
    };
  }

  /** Changes a key as soon as the bucket allows it. Resolves with the watchers that have not seen that in time. */
  async change(withinMs: number): Promise<string[]> {
    const { cluster, watchers } = this;
    const client = cluster.client();
    let tries = 0;
    const put = () => client.ask(`$KV.W.${this.revision}-${++tries}`, 'x', { timeoutMs: 250 });
    this.revision = await cluster.until('a change', async () => (await put())?.seq);
    client.close();
    const blind = (): string[] =>
      [...watchers].filter(([, { seen }]) => !seen.includes(this.revision)).map(([name]) => name);
    await cluster.until('the watchers', () => blind().length === 0, withinMs).catch(() => {});
    return blind();
  }

  /** The watchers that have left out a change, or have seen one twice or out of order. */
  get disordered(): string[] {
    return [...this.watchers]
      .filter(([, { seen }]) => seen.some((revision, i) => revision !== i + 1))
      .map(([name, { seen }]) => `${name}: ${seen.join()}`);
  }

  /** The time from the kill, or from the client's reconnection, until it has seen the next change. Infinite if it has not. */
  async blindMsAfterKill(node: ProcessJsNode, withinMs: number): Promise<Map<string, number>> {
    const killedMs = performance.now();
    await node.kill();
    const blind = await this.change(withinMs);
    return new Map(
      [...this.watchers].map(([name, { seenMs, reconnectedMs }]) => [
        name,
        blind.includes(name) ? Infinity : seenMs - Math.max(killedMs, reconnectedMs),
      ]),
    );
  }
}

/** Each chooses the server of the clients and the one that is killed. The stream's leader comes first, and the last has no replica. */
export const crashes: Record<string, readonly [clients: number, killed: number]> = {
  "the stream's leader, with clients at a server without a replica": [3, 0],
  "the stream's leader, with clients at a follower": [1, 0],
  "the clients' own server, a follower": [1, 1],
  "the clients' own server, the leader": [0, 0],
};

export async function playCrash(
  t: Cleanup,
  kind: TargetKind,
  [clients, killed]: readonly [number, number],
  withinMs: number,
) {
  const bucket = await WatchedBucket.start(t, [kind, kind, kind, kind]);
  const { cluster } = bucket;
  const leader = await cluster.leaderOf('KV_W');
  const client = cluster.client();
  const { replicas } = (await client.api('STREAM.INFO.KV_W')).cluster;
  client.close();
  const members = [leader, ...replicas.map(({ name }: { name: string }) => cluster.node(name))];
  const nodes: ProcessJsNode[] = [...members, ...cluster.others(...members)];
  await bucket.watchAt(nodes[clients]!);
  // The other servers hear of a reader's position a moment later.
  await cluster.sleep(500);
  return { bucket, blindMs: await bucket.blindMsAfterKill(nodes[killed]!, withinMs) };
}
