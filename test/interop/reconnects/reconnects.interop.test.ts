/**
 * Every way to read of the official clients loses its connection once, on both servers. tnatsd may not end, repeat or stall a reader
 * that nats-server serves well, nor make it replace its consumer where nothing was lost.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { jetstreamManager } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { connect } from '@nats-io/transport-node';
import { mapConcurrently } from '../../../src/base/concurrently.ts';
import { sample, sampleCount } from '../../../src/base/test-support/sample.ts';
import { type Cleanup, temporaryFolder } from '../../conformance/spawned-server.ts';
import { startTarget, type TargetKind } from '../../conformance/target.ts';
import { freePort } from '../../free-port.ts';
import type { Json } from '../../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../../replication/harness/process-js-cluster.ts';
import { BreakingLink } from './breaking-link.ts';
import { type Client, lists, startClients, ways } from './clients.ts';

/** With the first sequence that each delivers. The stream has four messages when the reader begins. */
const policies = {
  all: 1,
  last: 4,
  new: 5,
  by_start_sequence: 3,
  by_start_time: 3,
  last_per_subject: 1,
};
type Policy = keyof typeof policies;

/** How long a reader may take to begin, and to get a message. The first heartbeats are missed after ten seconds. */
const waitMs = { begin: 30_000, ofReference: 4000, ofOurs: 9000 };

function policiesOf(language: string, way: string): Policy[] {
  if (lists.includes(way)) return ['all'];
  if (way !== 'watch') return Object.keys(policies) as Policy[];
  const more: Policy[] = language === 'Python' ? [] : ['new', 'by_start_sequence'];
  return ['all', 'last_per_subject', ...more];
}

const table = (Object.keys(ways) as (keyof typeof ways)[]).flatMap((language) =>
  ways[language].flatMap((way) =>
    policiesOf(language, way).flatMap((policy) =>
      [true, false].flatMap((isAtLimit) =>
        (lists.includes(way) ? [false] : [true, false]).map((isIdle) => ({
          name: `${language} ${way}, ${policy}, ${isAtLimit ? 'at' : 'below'} the limit, ${isIdle ? 'idle' : 'in a delivery'}`,
          ...{ language, way, policy, isAtLimit, isIdle },
        })),
      ),
    ),
  ),
);
type Row = (typeof table)[number];

/** Resolves with the port for clients. They learn of no other server, so they come back through their link. */
async function listen(t: Cleanup, kind: TargetKind, replicas: number): Promise<number> {
  if (replicas > 1) {
    const options = { cluster: 'no_advertise: true' };
    const { nodes } = await ProcessJsCluster.start(t, Array(replicas).fill(kind), options);
    return nodes[0]!.ports.client;
  }
  const port = await freePort();
  const text = `listen: "127.0.0.1:${port}"\njetstream { store_dir: ${JSON.stringify(temporaryFolder(t))} }`;
  const target = await startTarget(kind, { text, flags: [] });
  t.after(() => target.stop());
  return port;
}

async function startServer(t: Cleanup, kind: TargetKind, replicas: number) {
  const port = await listen(t, kind, replicas);
  const nc = await connect({ port, timeout: waitMs.begin });
  t.after(() => nc.close());
  return { port, nc, replicas, patienceMs: kind === 'tnatsd' ? waitMs.ofOurs : waitMs.ofReference };
}

type Server = Awaited<ReturnType<typeof startServer>>;

async function within(ms: number, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + ms; performance.now() < endMs && !(await isDone());)
    await sleep(100);
}

/** Makes the bucket, and the consumer if the client does not. */
async function prepare(
  { nc, replicas }: Server,
  id: string,
  { language, way, policy, isAtLimit }: Row,
) {
  const jsm = await jetstreamManager(nc, { timeout: waitMs.begin });
  const stream = `${way.startsWith('object') ? 'OBJ' : 'KV'}_${id}`;
  const put = (n: number) => jsm.jetstream().publish(`$KV.${id}.k${n}`, 'x');
  const start: Json = { deliver_policy: policy };
  if (way.startsWith('object')) {
    const store = await new Objm(jsm.jetstream()).create(id, { replicas });
    for (const name of way === 'object' ? 'o' : '1234')
      await store.putBlob({ name, options: { max_chunk_size: 1 } }, Uint8Array.of(1, 2, 3, 4));
  } else {
    const config = { subjects: [`$KV.${id}.>`], max_msgs_per_subject: 2, num_replicas: replicas };
    await jsm.streams.add({ name: stream, ...config });
    for (const n of [1, 2, 3, 4]) {
      if (n === 3 && policy === 'by_start_time') {
        start.opt_start_time = await sleep(5).then(() => new Date().toISOString());
        await sleep(5);
      }
      await put(n);
    }
  }
  if (policy === 'by_start_sequence') start.opt_start_seq = 3;
  if (isAtLimit) await jsm.streams.update(stream, { max_consumers: 1 } as Json);
  const lasting = { inactive_threshold: 2 * waitMs.begin * 1e6 };
  const plain = {
    ...start,
    ...lasting,
    name: 'cache_1',
    ack_policy: 'none',
    filter_subject: `$KV.${id}.>`,
  };
  const push = { deliver_subject: `${id}.1`, flow_control: true, idle_heartbeat: 5e9 };
  if (way === 'plain pull')
    await jsm.consumers.add(stream, { ...plain, mem_storage: true, num_replicas: 1 });
  if (way === 'plain push' && language === 'JavaScript')
    await jsm.consumers.add(stream, { ...plain, ...push, max_deliver: 1 });
  const isRead = async (): Promise<boolean> =>
    (await jsm.consumers.list(stream).next()).some((one) => one.push_bound || one.num_waiting);
  return { start, put, isRead };
}

async function play(server: Server, client: Client, id: string, row: Row) {
  const { port, patienceMs } = server;
  const { start, put, isRead } = await prepare(server, id, row);
  const link = new BreakingLink(port);
  const seen: string[] = [];
  const has = (n: number): boolean => seen.some((one) => one === `${n}` || one.startsWith('ended'));
  const isList = lists.includes(row.way);
  if (isList) link.deliveriesLeft = 2;
  client({ id, url: await link.open(), way: row.way, start }, (what) => seen.push(what));
  if (!isList) {
    await within(waitMs.begin, async () => has(0) || (await isRead()));
    await put(5);
    await within(patienceMs, () => has(5));
    // Go's `Next` makes a consumer for each message. At the limit that is often refused, and tried again a second later.
    await within(waitMs.begin, async () => has(0) || (await isRead()));
    await sleep(1000);
    if (row.isIdle) link.break();
    else link.deliveriesLeft = 0;
    if (!row.isIdle) await put(6);
  }
  const before = link.creations;
  await within(waitMs.begin, () => has(0) || link.connections > 1);
  await sleep(1500);
  const replaced = link.creations - before;
  for (const n of isList ? [] : row.isIdle ? [6, 7] : [7]) await put(n);
  const last = isList ? 4 : 7;
  await within(patienceMs, () => has(last));
  const all = [1, 2, 3, 4, 5, 6, 7].slice(policies[row.policy] - 1, last).map(String);
  const outcome = { seen: [...seen], isWell: isDeepStrictEqual(seen, all), replaced };
  link.close();
  return outcome;
}

async function compare(t: TestContext, replicas: number, rows: readonly Row[]): Promise<void> {
  const clients = startClients(t);
  const kinds = ['tnatsd', 'nats-server'] as const;
  const servers = await Promise.all(kinds.map((kind) => startServer(t, kind, replicas)));
  const problems: string[] = [];
  const compared = new Set<string>();
  const texts = new Map<Row, string>();
  await mapConcurrently(rows, replicas > 1 ? 16 : 32, async (row) => {
    const { name, language, way, isIdle } = row;
    const [ours, theirs] = await Promise.all(
      servers.map((server, i) =>
        play(server, clients[language], `B${i}x${table.indexOf(row)}`, row),
      ),
    );
    const { seen, isWell, replaced } = ours!;
    const text = `${name}: ${JSON.stringify({ ours, theirs })}`;
    if (theirs!.isWell || isWell) compared.add(`${language} ${way}`);
    texts.set(row, text);
    const mustBeWell = theirs!.isWell || lists.includes(way);
    // Go replaces its ordered consumer at every reconnect. At the limit it tries again if that overtakes its deletion of the former one.
    const mayTryAgain = language === 'Go' && row.isAtLimit && theirs!.replaced > 0;
    const isNoticed = isIdle && theirs!.isWell && replaced > theirs!.replaced && !mayTryAgain;
    if ((mustBeWell && !isWell) || isNoticed || new Set(seen).size < seen.length)
      problems.push(text);
  });
  assert.deepEqual(problems, []);
  const unserved = rows.filter(({ language, way }) => !compared.has(`${language} ${way}`));
  assert.deepEqual(
    unserved.map((row) => texts.get(row)),
    [],
    'each way to read must work in some row',
  );
}

const nameOf = ({ name }: Row): string => name;

test('tnatsd never ends, repeats or stalls a reader that nats-server serves well', (t) => {
  const areasOf = ({ language, way, policy, isIdle }: Row) => [
    `${language} ${way} ${isIdle}`,
    policy,
  ];
  return compare(t, 1, sample(table, { oneIn: 6, nameOf, areasOf }));
});

test('the same holds with three replicas', (t) => {
  // Each way has few rows here, so those are left out that neither server can serve: a loss without a replacement, or without room for it.
  const rows = table.filter(
    ({ way, isIdle, isAtLimit }) => isIdle || !(isAtLimit || way.startsWith('plain')),
  );
  const areasOf = ({ language, way }: Row) => [`${language} ${way}`];
  return compare(t, 3, sample(rows, { oneIn: sampleCount(100, 10), nameOf, areasOf }, false));
});
