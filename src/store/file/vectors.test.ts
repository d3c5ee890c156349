import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { nanosToBigInt } from '../../base/nanos.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { simPlatform } from '../../platform/sim/sim.ts';
import type { StoreConfig } from '../stream-store.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import { type Bench, benchOn, into, msg } from '../test-support/store-testing.ts';
import { type FileStreamStore, openFileStore, readStreamMeta } from './file-store.ts';

/** Stream directories that nats-server wrote, with what it says of them. */
const root = 'test/fixtures/store';

interface VectorMessage {
  readonly seq: string;
  readonly subject: string;
  readonly headers_b64: string;
  readonly payload_b64: string;
  readonly time_ns: string;
}

interface VectorStream {
  readonly name: string;
  readonly files: readonly string[];
  readonly meta_inf: string;
  readonly config: Record<string, unknown>;
  readonly state: {
    readonly messages: number;
    readonly bytes: number;
    readonly first_seq: string;
    readonly last_seq: string;
    readonly first_ts: string;
    readonly last_ts: string;
    readonly deleted: readonly string[] | null;
    readonly subjects: Record<string, number> | null;
  };
  readonly messages: readonly VectorMessage[];
}

interface VectorCase {
  readonly dir: string;
  readonly account: string;
  readonly encryption: { readonly cipher: 'aes' | 'chacha'; readonly key: string } | null;
  readonly streams: readonly VectorStream[];
}

const { cases } = JSON.parse(readFileSync(`${root}/vectors.json`, 'utf8')) as {
  cases: VectorCase[];
};

function configOf({ name, config }: VectorStream): StoreConfig {
  const number = (key: string, byDefault: number) => (config[key] as number) ?? byDefault;
  return {
    ...plainConfig,
    name,
    subjects: (config.subjects as string[]) ?? [],
    retention: config.retention as StoreConfig['retention'],
    discard: config.discard as StoreConfig['discard'],
    discardNewPerSubject: config.discard_new_per_subject === true,
    maxMsgs: number('max_msgs', -1),
    maxBytes: number('max_bytes', -1),
    maxMsgsPerSubject: number('max_msgs_per_subject', -1),
    maxAgeNs: BigInt(number('max_age', 0)),
    compression: config.compression as StoreConfig['compression'],
    firstSequence: Number(number('first_seq', 0)),
    allowMsgTtl: config.allow_msg_ttl === true,
    allowMsgSchedules: config.allow_msg_schedules === true,
    subjectDeleteMarkerTtlNs: BigInt(number('subject_delete_marker_ttl', 0)),
  };
}

async function load(one: VectorCase, stream: VectorStream): Promise<Bench> {
  const platform = simPlatform(1, { buffer: Buffer.alloc(64) } as never);
  const directory = `/js/${one.account}/streams/${stream.name}`;
  const last = parseRfc3339(stream.state.last_ts) ?? 0n;
  const encryption =
    one.encryption === null ? undefined : { ...one.encryption, account: one.account };
  const bench = benchOn(platform, {
    name: stream.name,
    directory,
    path: directory.slice(4),
    encryption,
    clock: { nowNs: () => last, nowMs: () => Number(last) / 1e6, monotonicMs: () => 0 },
  });
  const copy = async (from: string, to: string): Promise<void> => {
    await platform.time.runUntil(platform.disk.mkdir(to, { recursive: true }));
    for (const name of readdirSync(from)) {
      if (statSync(`${from}/${name}`).isDirectory()) await copy(`${from}/${name}`, `${to}/${name}`);
      else platform.disk.writeFileSync(`${to}/${name}`, readFileSync(`${from}/${name}`));
    }
  };
  const below = [`${one.dir}/jetstream/${one.account}`, `${one.dir}/${one.account}`, one.dir];
  const found = below.map((path) => `${root}/${path}/streams/${stream.name}`).find(existsSync);
  assert.ok(found !== undefined, `${one.dir} ${stream.name}`);
  await copy(found, directory);
  return bench;
}

function check(store: FileStreamStore, stream: VectorStream, what: string): void {
  const { state: expected } = stream;
  const state = store.state();
  const last = Number(expected.last_seq);
  assert.equal(state.msgs, expected.messages, `${what}: messages`);
  assert.equal(state.bytes, expected.bytes, `${what}: bytes`);
  assert.equal(state.lastSequence, last, `${what}: last`);
  assert.equal(state.firstSequence, Number(expected.first_seq), `${what}: first`);
  if (expected.messages > 0) {
    const first = nanosToBigInt(state.firstTimeHi, state.firstTimeLo);
    assert.equal(first, parseRfc3339(expected.first_ts), `${what}: first time`);
  }
  // nats-server calls sequence 0 of an empty stream deleted.
  const expectedDeleted = (expected.deleted ?? []).map(Number).filter((one) => one > 0);
  const deleted: number[] = [];
  store.deletedRanges((from, to) => {
    for (let at = from; at <= to; at++) deleted.push(at);
    return true;
  });
  assert.deepEqual(deleted, expectedDeleted, `${what}: deleted`);
  const subjects = Object.entries(expected.subjects ?? {});
  assert.equal(state.numSubjects, subjects.length, `${what}: subjects`);
  for (const [subject, count] of subjects) {
    assert.equal(store.countOf(Buffer.from(subject).toString('latin1')), count, subject);
  }
}

async function checkMessages(
  store: FileStreamStore,
  stream: VectorStream,
  bench: Bench,
): Promise<void> {
  const wait = <T>(promise: Promise<T>) => bench.platform.time.runUntil(promise);
  for (const one of stream.messages) {
    const sequence = Number(one.seq);
    if (store.read(sequence, into) === 'cold') await wait(store.warm(sequence));
    assert.equal(store.read(sequence, into), 'ok', `${stream.name} ${sequence}`);
    assert.equal(into.subject(), Buffer.from(one.subject).toString('latin1'));
    assert.equal(into.payload().toString('base64'), one.payload_b64);
    assert.equal((into.header() ?? Buffer.alloc(0)).toString('base64'), one.headers_b64);
    assert.equal(String(nanosToBigInt(into.timeHi, into.timeLo)), one.time_ns);
    const result = store.stagedSubjectSequence(into.subject());
    assert.ok(result !== undefined && result >= sequence);
  }
}

const ways = ['as it is', 'without index.db', 'written on'] as const;

for (const one of cases) {
  test(`${one.dir}: what nats-server stored is read, with and without its index`, async () => {
    for (const stream of one.streams) {
      // Sequences above 2^53 are refused.
      if (stream.name.startsWith('BIG')) continue;
      for (const way of ways) {
        // What a limit per subject took is not on disk: without an index it comes back when a later one was
        // deleted, in nats-server as well.
        if (stream.name === 'KV_bucket' && way === 'without index.db') continue;
        await runWay(one, stream, way);
      }
    }
  });
}

async function runWay(
  one: VectorCase,
  stream: VectorStream,
  way: (typeof ways)[number],
): Promise<void> {
  const bench = await load(one, stream);
  const { platform, parts, listener } = bench;
  const what = `${one.dir} ${stream.name} ${way}`;
  const wait = <T>(promise: Promise<T>) => platform.time.runUntil(promise);
  const index = `${parts.directory}/msgs/index.db`;
  if (way === 'without index.db' && platform.disk.existsSync(index))
    platform.disk.unlinkSync(index);
  const meta = await wait(readStreamMeta(parts));
  assert.equal(meta?.toString(), stream.meta_inf, what);
  const config = configOf(stream);
  let store = await wait(openFileStore(parts, config, listener));
  check(store, stream, what);
  await checkMessages(store, stream, bench);
  assert.deepEqual(listener.damage, [], what);
  if (way !== 'written on') return;
  const before = store.state();
  const sequence = store.stage(msg('new.subject', 'new', { timeHi: 418_000_000 }));
  assert.equal(sequence, before.lastSequence + 1);
  await wait(store.settled());
  await wait(store.maintain());
  await wait(store.close());
  store = await wait(openFileStore(parts, config, listener));
  assert.equal(store.state().lastSequence, sequence);
  assert.equal(store.readLast('new.subject', into), 'ok');
  for (const { seq } of stream.messages.slice(-3)) {
    if (config.maxMsgs > 0 || config.maxBytes > 0) continue;
    await wait(store.warm(Number(seq)));
    assert.equal(store.read(Number(seq), into), 'ok', `${what} ${seq}`);
  }
  await wait(store.close());
}

test('a stream with sequences above 2^53 is refused', async () => {
  const one = cases.find(({ dir }) => dir === 'plain') as VectorCase;
  const stream = one.streams.find(({ name }) => name === 'BIG') as VectorStream;
  const bench = await load(one, stream);
  const open = openFileStore(bench.parts, configOf(stream), bench.listener);
  await assert.rejects(bench.platform.time.runUntil(open), /2\^53/);
});
