/** The ways to read of the official clients. Each reader has its own connection, and reports the sequences that it passes on. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type JsMsg, jetstream } from '@nats-io/jetstream';
import { Kvm, type KvWatchOptions } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { type Cleanup, temporaryFolder } from '../../conformance/spawned-server.ts';
import type { Json } from '../../replication/harness/js-client.ts';
import { pythonWithClient } from '../python-client.ts';

export interface Order {
  /** The name of the bucket. */
  readonly id: string;
  readonly url: string;
  readonly way: string;
  /** The deliver policy and its start, as on the wire. */
  readonly start: Json;
}

/** `what` is a sequence, or begins with "ended". */
type Report = (what: string) => void;
export type Client = (order: Order, report: Report) => void;

const commonLists = ['keys', 'history', 'object'];
export const lists = [...commonLists, 'objects'];
const common = ['watch', 'ordered push', 'plain push', 'plain pull', ...commonLists];
export const ways = {
  Go: [...common, 'consume', 'messages', 'fetch', 'next'],
  JavaScript: [...common, 'objects', 'consume', 'fetch', 'next'],
  Python: common,
};

const watchOptions = ({ deliver_policy, opt_start_seq }: Json): KvWatchOptions => ({
  include: deliver_policy === 'all' ? 'history' : deliver_policy === 'new' ? 'updates' : '',
  resumeFromRevision: opt_start_seq ?? 0,
});

async function* sequencesOf(messages: AsyncIterable<JsMsg>): AsyncGenerator<number> {
  for await (const { seq } of messages) yield seq;
}

async function* read(nc: NatsConnection, { id, way, start }: Order): AsyncGenerator<unknown> {
  const { consumers } = jetstream(nc);
  const stream = `KV_${id}`;
  const bucket = await new Kvm(nc).open(id);
  if (way === 'keys') for await (const key of await bucket.keys()) yield key.slice(1);
  else if (way === 'object') yield* (await (await new Objm(nc).open(id)).getBlob('o'))!;
  else if (way === 'objects')
    for (const { name } of await (await new Objm(nc).open(id)).list()) yield name;
  else if (way === 'watch' || way === 'history') {
    const entries = way === 'watch' ? bucket.watch(watchOptions(start)) : bucket.history();
    for await (const { revision } of await entries) yield revision;
  } else if (way.endsWith('push')) {
    const push = await consumers.getPushConsumer(
      stream,
      way === 'plain push' ? 'cache_1' : { ...start, filter_subjects: `$KV.${id}.>` },
    );
    yield* sequencesOf(await push.consume());
  } else {
    const pull = await consumers.get(stream, way === 'plain pull' ? 'cache_1' : { ...start });
    while (way === 'fetch') yield* sequencesOf(await pull.fetch());
    while (way === 'next') yield* [await pull.next()].flatMap((msg) => msg?.seq ?? []);
    yield* sequencesOf(await pull.consume());
  }
}

function javascript(t: Cleanup): Client {
  const follow = async (order: Order, report: Report): Promise<void> => {
    const nc = await connect({ servers: order.url, reconnectTimeWait: 100, reconnectJitter: 0 });
    t.after(() => nc.close());
    for await (const sequence of read(nc, order)) report(String(sequence));
    if (!lists.includes(order.way)) report('ended');
  };
  return (order, report) => void follow(order, report).catch((error) => report(`ended ${error}`));
}

function program(t: Cleanup, [command, ...args]: string[], env = {}): Client {
  const child = spawn(command!, args, {
    env: { ...process.env, ...env },
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => void child.kill('SIGKILL'));
  const reports = new Map<string, Report>();
  createInterface(child.stdout).on('line', (line) => {
    const [id = '', ...what] = line.split(' ');
    reports.get(id)?.(what.join(' '));
  });
  return (order, report) => {
    reports.set(order.id, report);
    child.stdin.write(`${JSON.stringify(order)}\n`);
  };
}

export function startClients(t: Cleanup): Record<keyof typeof ways, Client> {
  const python = pythonWithClient();
  if ('missing' in python) throw new Error(python.missing);
  const [go, interop] = [join(temporaryFolder(t), 'reader'), join(projectRoot, 'test/interop')];
  execFileSync('go', ['build', '-o', go, './reader'], { cwd: join(interop, 'go') });
  return {
    Go: program(t, [go]),
    JavaScript: javascript(t),
    Python: program(t, ['python3', '-u', join(interop, 'python/reader.py')], python.env),
  };
}
