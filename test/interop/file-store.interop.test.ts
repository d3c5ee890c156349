/**
 * Directories of streams carried between our file store and nats-server: ours after churn (deletes, purges, blocks written
 * anew, both ciphers, S2) opens there with every message, what it writes on opens here, and so on after a kill.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { mapConcurrently } from '../../src/base/concurrently.ts';
import { sample } from '../../src/base/test-support/sample.ts';
import { nodePlatform } from '../../src/platform/node/node.ts';
import { openCommitter } from '../../src/store/commit/open-committer.ts';
import {
  BlockCache,
  type FileStoreParts,
  type FileStreamStore,
  openFileStore,
  type StoreEncryption,
  writeStreamMeta,
} from '../../src/store/file/file-store.ts';
import type { StoreConfig } from '../../src/store/stream-store.ts';
import { plainConfig } from '../../src/store/test-support/plain-config.ts';
import { into, msg, RecordingListener } from '../../src/store/test-support/store-testing.ts';
import { findReference } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';

const reference = findReference();
const settings = { skip: reference === undefined ? 'nats-server is not installed' : false };
const messages = 4000;

interface Kind {
  readonly name: string;
  readonly compression: 'none' | 's2';
  readonly cipher: 'aes' | 'chacha' | undefined;
  /** max_msgs_per_subject. */
  readonly perSubject?: number;
}

const kinds: readonly Kind[] = [
  { name: 'plain', compression: 'none', cipher: undefined },
  { name: 'with a limit', compression: 'none', cipher: undefined, perSubject: 90 },
  { name: 's2', compression: 's2', cipher: undefined },
  { name: 'aes', compression: 'none', cipher: 'aes' },
  { name: 'chacha with s2', compression: 's2', cipher: 'chacha' },
];

interface Scene {
  readonly directory: string;
  readonly kind: Kind;
  readonly config: StoreConfig;
}

/** Sequence to subject and payload. */
type Contents = Map<number, string>;

async function ours<T>(
  { directory, kind, config }: Scene,
  body: (store: FileStreamStore, parts: FileStoreParts) => Promise<T>,
): Promise<T> {
  const { disk, clock, timers, scheduler, random } = nodePlatform();
  const root = join(directory, 'jetstream');
  const committer = await openCommitter({
    disk,
    clock,
    timers,
    scheduler,
    random,
    directory: root,
    mode: 'always',
    syncIntervalMs: 0,
  });
  const encryption: StoreEncryption | undefined =
    kind.cipher === undefined ? undefined : { key: 'k', cipher: kind.cipher, account: '$G' };
  const parts: FileStoreParts = {
    disk,
    clock,
    timers,
    scheduler,
    random,
    committer,
    encryption,
    name: 'S',
    directory: `${root}/$G/streams/S`,
    path: '$G/streams/S',
    cache: new BlockCache(),
    quarantine: `${directory}/quarantine`,
    blockBytesMax: 100_000,
  };
  const listener = new RecordingListener();
  const store = await openFileStore(parts, config, listener);
  assert.deepEqual(listener.damage, []);
  try {
    return await body(store, parts);
  } finally {
    await store.close();
    await committer.close();
  }
}

async function contentsOf(store: FileStreamStore): Promise<Contents> {
  const contents: Contents = new Map();
  const { firstSequence, lastSequence } = store.state();
  for (let at = firstSequence; at <= lastSequence; at++) {
    if (store.read(at, into) === 'cold') await store.warm(at);
    if (store.read(at, into) !== 'ok') continue;
    contents.set(at, `${into.subject()} ${into.payload().toString('latin1')}`);
  }
  return contents;
}

function definition({ config, kind }: Scene): Buffer {
  return Buffer.from(
    JSON.stringify({
      Created: '2026-01-01T00:00:00Z',
      name: 'S',
      subjects: ['s.>'],
      retention: 'limits',
      max_consumers: -1,
      max_msgs: config.maxMsgs,
      max_bytes: -1,
      max_age: 0,
      max_msgs_per_subject: config.maxMsgsPerSubject,
      discard: 'old',
      storage: 'file',
      num_replicas: 1,
      compression: kind.compression,
      allow_direct: true,
    }),
  );
}

async function churn(store: FileStreamStore): Promise<void> {
  let random = 12345;
  const below = (n: number): number => {
    random = (Math.imul(random, 1_103_515_245) + 12345) >>> 0;
    return (random >>> 8) % n;
  };
  const now = { timeHi: 418_000_000 };
  for (let i = 1; i <= messages; i++) {
    const header = i % 7 === 0 ? Buffer.from(`NATS/1.0\r\nN: ${i}\r\n\r\n`) : undefined;
    store.stage(msg(`s.${i % 13}.x`, `payload ${i} ${'z'.repeat(below(300))}`, { ...now, header }));
    if (i % 3 === 0) store.stageRemove(1 + below(i), 'delete', i % 2 === 0);
    if (i % 200 === 0) await store.settled();
  }
  await store.purge({ filter: 's.4.>', below: 0, keep: 3 });
  await store.purge({ filter: 's.5.>', below: 1500, keep: 0 });
  await store.maintain();
  for (let i = 1; i < 900; i++) store.stageRemove(i, 'ack');
  await store.settled();
  await store.maintain();
}

async function startTheirs({ directory, kind }: Scene, port: number): Promise<ChildProcess> {
  const file = join(directory, 'server.conf');
  const crypto = kind.cipher === undefined ? '' : `key: k, cipher: ${kind.cipher}`;
  writeFileSync(
    file,
    `listen: 127.0.0.1:${port}\njetstream { store_dir: "${directory}", ${crypto} }\n`,
  );
  const child = spawn(reference as string, ['-c', file], { stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  await new Promise<void>((resolve, reject) => {
    child.stderr?.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes('Server is ready')) resolve();
    });
    child.on('exit', () => reject(new Error(output)));
  });
  assert.doesNotMatch(output, /\[WRN\]|\[ERR\]/);
  return child;
}

async function stopTheirs(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  const ended = new Promise((resolve) => child.once('exit', resolve));
  child.kill(signal);
  await ended;
}

async function theirContents(nc: NatsConnection): Promise<Contents> {
  const jsm = await jetstreamManager(nc);
  const contents: Contents = new Map();
  const info = await jsm.streams.info('S');
  const { first_seq: first, last_seq: last } = info.state;
  await mapConcurrently(
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
    200,
    async (seq) => {
      const answer = await nc.request('$JS.API.STREAM.MSG.GET.S', JSON.stringify({ seq }), {
        timeout: 30_000,
      });
      const { message } = answer.json<{ message?: { subject: string; data: string } }>();
      if (message !== undefined) contents.set(seq, `${message.subject} ${atob(message.data)}`);
    },
  );
  assert.equal(contents.size, info.state.messages);
  return contents;
}

async function withTheirs(
  scene: Scene,
  signal: NodeJS.Signals,
  body: (nc: NatsConnection) => Promise<void>,
): Promise<void> {
  const port = await freePort();
  const child = await startTheirs(scene, port);
  try {
    const nc = await connect({ port, noAsyncTraces: true });
    await body(nc);
    await nc.close();
  } finally {
    await stopTheirs(child, signal);
  }
}

const turns = kinds.flatMap((kind) =>
  (['SIGTERM', 'SIGKILL'] as const).map((signal) => ({ kind, signal })),
);

for (const { kind, signal } of sample(turns, {
  oneIn: 6,
  nameOf: (turn) => `${turn.kind.name}, ${turn.signal}`,
  areasOf: (turn) => [turn.kind.name, turn.signal],
})) {
  test(`a stream goes back and forth: ${kind.name}, ${signal}`, settings, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'tnatsd-store-'));
    const config = { ...plainConfig, subjects: ['s.>'], compression: kind.compression };
    const scene: Scene = { directory, kind, config };
    try {
      let known = await ours(scene, async (store, parts) => {
        await writeStreamMeta(parts, definition(scene));
        await churn(store);
        return contentsOf(store);
      });
      for (let round = 0; round < 2; round++) {
        await withTheirs(scene, signal, async (nc) => {
          assert.deepEqual(await theirContents(nc), known);
          const js = jetstream(nc);
          const jsm = await jetstreamManager(nc);
          for (let i = 0; i < 500; i++) await js.publish(`s.${i % 13}.x`, `theirs ${i}`);
          for (let i = 1500; i < 1550; i++) {
            if (known.has(i)) await jsm.streams.deleteMessage('S', i, i % 2 === 0);
          }
          known = await theirContents(nc);
        });
        await ours(scene, async (store) => {
          assert.deepEqual(await contentsOf(store), known);
          for (let i = 0; i < 300; i++) {
            store.stage(msg(`s.${i % 13}.x`, `ours ${i}`, { timeHi: 418_000_000 }));
          }
          await store.settled();
          await store.maintain();
          known = await contentsOf(store);
        });
      }
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
}
