/**
 * How long others wait while somebody asks about a lot: `npm run soak -- 10 questions`. A million keys in a bucket in files and in one in memory,
 * 5,000 streams, 10,000 consumers and 100,000 subscriptions are asked about in every way that could have to look at all of them
 * (test/stores/large-questions.ts), while a bystander sends a PING every millisecond. Prints the longest silence that the bystander
 * heard, the longest turn of the server's loop in CPU time (what other processes take is no part of that), and what the question took in all.
 * Ends with 1 when a turn was longer than `limitMs`.
 *
 * Options: --minutes and --seed are taken and not needed; --server PATH, --node PATH, --keys N, --only REGEXP (questions that match),
 * --crowd N (consumers, half as many streams, ten times as many subscriptions), --scene file|memory|crowd, --times N (the shortest of so many counts).
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { Asker } from '../stores/asker.ts';
import { Bystander, TurnProbe } from '../stores/bystander.ts';
import { flood } from '../stores/flood.ts';
import {
  bucketConfig,
  bucketQuestions,
  consume,
  crowdQuestions,
  keyOf,
  type Question,
} from '../stores/large-questions.ts';
import { StoreServer } from '../stores/store-server.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seed: { type: 'string' },
    server: { type: 'string', default: join(builtRoot, 'bin/nats-server.cjs') },
    node: { type: 'string', default: process.execPath },
    keys: { type: 'string', default: '1000000' },
    crowd: { type: 'string', default: '10000' },
    only: { type: 'string', default: '' },
    scene: { type: 'string', default: '' },
    times: { type: 'string', default: '1' },
  },
});
const keys = Number(values.keys);
/** What others may have to wait. */
const limitMs = 35;
const consumers = Number(values.crowd);
const crowd = { streams: consumers / 2, consumers, subscriptions: consumers * 10 };
const tooLong: string[] = [];

const directory = mkdtempSync(join(builtRoot, 'build', 'questions-'));
const probe = new TurnProbe(directory);

async function withServer(run: (server: StoreServer) => Promise<void>): Promise<void> {
  const store = join(directory, 'store');
  mkdirSync(store, { recursive: true });
  const isScript = /\.[cm]?js$/.test(values.server);
  const server = await StoreServer.start({
    command: isScript ? [values.node, '-r', probe.file, values.server] : [values.server],
    store,
    config: 'http: "127.0.0.1:-1"\nmax_payload: 8MB\nmax_pending: 256MB\n',
  });
  try {
    await run(server);
  } finally {
    await server.stop('SIGKILL');
    rmSync(store, { recursive: true, force: true });
  }
}

interface Cost {
  readonly silence: number;
  readonly longest: number;
  readonly used: number;
  readonly took: number;
}

async function measure(server: StoreServer, asker: Asker, question: Question): Promise<Cost> {
  const bystander = new Bystander(server.port);
  await sleep(100);
  await Promise.all([bystander.longest(), probe.ask()]);
  const begin = performance.now();
  await question.ask(asker);
  const took = performance.now() - begin;
  await sleep(20);
  const [silence, turns] = await Promise.all([bystander.longest(), probe.ask()]);
  await bystander.end();
  return { silence, ...turns, took };
}

async function askAll(
  server: StoreServer,
  scene: string,
  questions: readonly Question[],
): Promise<void> {
  const asker = await Asker.open(server.port);
  for (const question of questions) {
    if (!new RegExp(values.only).test(question.what)) continue;
    let best: Cost | undefined;
    for (let i = 0; i < Number(values.times); i++) {
      const cost = await measure(server, asker, question);
      if (best === undefined || cost.longest < best.longest) best = cost;
    }
    const { silence, longest, used, took } = best as Cost;
    const bad = longest > limitMs ? ' TOO LONG' : '';
    const [a, b, c, d] = [silence, longest, used, took].map((ms) => ms.toFixed(0).padStart(5));
    console.log(
      `questions: ${scene}: silence ${a} ms, turn ${b}, CPU ${c}, took ${d}: ${question.what}${bad}`,
    );
    if (bad !== '') tooLong.push(`${scene}: ${question.what}: ${longest.toFixed(0)} ms`);
  }
  await asker.end();
}

async function askBucket(storage: string): Promise<void> {
  await withServer(async (server) => {
    const bucket = 'KEYS';
    const asker = await Asker.open(server.port);
    const config = bucketConfig(bucket, storage);
    await asker.api(`STREAM.CREATE.KV_${bucket}`, config);
    const subject = (number: number): string => keyOf(bucket, number % keys);
    const payload = 'x'.repeat(100);
    // A tenth of the keys has two values.
    const count = Math.floor(keys * 1.1);
    await flood({ port: server.port, publishers: 4, underWay: 500, payload, subject }, 0, count);
    await asker.end();
    await sleep(2000);
    await askAll(server, storage, bucketQuestions(bucket, keys, config));
  });
}

async function askCrowd(): Promise<void> {
  await withServer(async (server) => {
    const asker = await Asker.open(server.port);
    const many = async (count: number, make: (i: number) => Promise<unknown>): Promise<void> => {
      for (let i = 0; i < count; i += 100) {
        await Promise.all(Array.from({ length: Math.min(100, count - i) }, (_, n) => make(i + n)));
      }
    };
    const stream = (name: string, subjects: string[], more = {}): Promise<string> =>
      asker.api(`STREAM.CREATE.${name}`, { name, subjects, storage: 'memory', ...more });
    await many(crowd.streams, (i) => stream(`S${i}`, [`s.${i}.a`, `s.${i}.b.>`]));
    await stream('CROWD', ['crowd.>'], { max_consumers: 2 * crowd.consumers });
    await many(crowd.consumers, (i) => {
      const config = {
        durable_name: `C${i}`,
        ack_policy: 'explicit',
        filter_subject: `crowd.${i}`,
      };
      const body = { stream_name: 'CROWD', config };
      return asker.api(`CONSUMER.DURABLE.CREATE.CROWD.C${i}`, body);
    });
    const listener = await Asker.open(server.port);
    for (let i = 0; i < crowd.subscriptions; i++) listener.raw.subscribe(`s.${i}.a`, () => {});
    await listener.raw.flush();
    const page = async (path: string): Promise<unknown> =>
      (await fetch(`http://127.0.0.1:${server.httpPort}${path}`)).text();
    await askAll(server, 'crowd', [
      ...crowdQuestions(page),
      { what: 'one more consumer', ask: consume('CROWD', { filter_subject: 'crowd.none' }) },
      { what: 'the end of a connection with all subscriptions', ask: () => listener.end() },
    ]);
    await asker.end();
  });
}

try {
  const scenes = values.scene === '' ? ['file', 'memory', 'crowd'] : [values.scene];
  for (const scene of scenes) await (scene === 'crowd' ? askCrowd() : askBucket(scene));
} catch (error) {
  tooLong.push(String(error));
} finally {
  rmSync(directory, { recursive: true, force: true });
}
for (const one of tooLong) console.log(`questions: not kept: ${one}`);
process.exitCode = tooLong.length === 0 ? 0 : 1;
