/**
 * What the parts of the file store cost on this machine and disk: record encoding and its checksum, blocks, the
 * journal, group commit. Printed by `npm run bench -- store`, beside what the disk itself takes for the same.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HighwayKey, hash64 } from '../src/codec/highway-hash.ts';
import type { FileHandle } from '../src/platform/disk.ts';
import { nodePlatform } from '../src/platform/node/node.ts';
import { openCommitter } from '../src/store/commit/open-committer.ts';
import type { Committer } from '../src/store/committer.ts';
import { openFileStore } from '../src/store/file/file-store.ts';
import { encodeRecord, recordSize } from '../src/store/file/record.ts';
import type { NewMsg, StoreConfig, StoreListener } from '../src/store/stream-store.ts';
import { plainConfig } from '../src/store/test-support/plain-config.ts';

export interface Cost {
  readonly what: string;
  /** Median and 90th percentile. */
  readonly micros: number;
  readonly micros90: number;
  readonly note: string;
}

const platform = nodePlatform();
const payloads = [128, 1024, 16_384];

export async function measureStore(parent: string, quick: boolean): Promise<Cost[]> {
  mkdirSync(parent, { recursive: true });
  const directory = mkdtempSync(join(parent, 'store-costs-'));
  const times = quick ? 20 : 1;
  try {
    return [
      ...records(times),
      ...(await rawDisk(directory, times)),
      ...(await groups(directory, times)),
      ...(await blocks(directory, times)),
    ];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function cost(what: string, samples: number[], note = ''): Cost {
  samples.sort((a, b) => a - b);
  const at = (part: number) => (samples[Math.floor(samples.length * part)] ?? 0) * 1000;
  return { what, micros: at(0.5), micros90: at(0.9), note };
}

/** Of one call, from rounds of many. */
function perCall(what: string, count: number, work: () => void): Cost {
  const samples: number[] = [];
  for (let round = 0; round < 30; round++) {
    const begin = performance.now();
    for (let i = 0; i < count; i++) work();
    samples.push((performance.now() - begin) / count);
  }
  return cost(what, samples.slice(10));
}

async function each(what: string, count: number, work: (i: number) => Promise<unknown>) {
  const samples: number[] = [];
  for (let i = 0; i < count; i++) {
    const begin = performance.now();
    await work(i);
    samples.push(performance.now() - begin);
  }
  return cost(what, samples.slice(Math.floor(count / 10)));
}

function records(times: number): Cost[] {
  const key = HighwayKey.from('STREAM-1');
  const buffer = Buffer.alloc(32_768);
  const memory = { buffer, view: new DataView(buffer.buffer, buffer.byteOffset, buffer.length) };
  return payloads.flatMap((size) => {
    const payload = Buffer.alloc(size, 'x');
    const parts = { subject: 'orders.new', header: undefined, payload, timeHi: 1, timeLo: 2 };
    const bytes = recordSize(10, 0, size);
    const count = Math.ceil(20_000_000 / (size + 1000) / times);
    return [
      perCall(`HighwayHash of ${size} B`, count, () => hash64(key, payload)),
      perCall(`record of ${size} B, with checksum`, count, () =>
        encodeRecord(memory, 0, bytes, 7, parts, key),
      ),
    ];
  });
}

/** The least that one durable write can take here. */
async function rawDisk(directory: string, times: number): Promise<Cost[]> {
  const path = join(directory, 'raw');
  const handle = await platform.disk.open(path, 'w+');
  const zeros = Buffer.alloc(1 << 20);
  for (let i = 0; i < 16; i++) await handle.write(zeros, 0, zeros.length, i << 20);
  await handle.sync();
  const write = (to: FileHandle, at: number) => to.write(zeros, 0, 200, at);
  const costs = [
    await each('disk: append 200 B, fdatasync', 400 / times, async (i) => {
      await write(handle, (16 << 20) + i * 200);
      await handle.datasync();
    }),
    await each('disk: 200 B into zeros, fdatasync', 400 / times, async (i) => {
      await write(handle, i * 4096);
      await handle.datasync();
    }),
  ];
  const durable = await platform.disk.openDurable?.(path);
  if (durable !== undefined) {
    costs.push(
      await each('disk: 200 B into zeros, O_DSYNC', 400 / times, (i) => write(durable, i * 4096)),
    );
    await durable.close();
  }
  await handle.close();
  return costs;
}

async function open(directory: string, name: string, mode: 'always' | 'interval') {
  const store = join(directory, name);
  mkdirSync(join(store, 'a'), { recursive: true });
  const committer = await openCommitter({
    ...platform,
    directory: store,
    mode,
    syncIntervalMs: 120_000,
  });
  return { store, committer };
}

function commit(
  committer: Committer,
  collect: Parameters<Committer['enlist']>[0]['collect'],
): Promise<void> {
  return new Promise((resolve, reject) => {
    committer.enlist({ collect, onCommitted: resolve, onFailed: reject });
  });
}

async function groups(directory: string, times: number): Promise<Cost[]> {
  const costs: Cost[] = [];
  const shapes = [
    [1, 200, 600],
    [1, 16_384, 400],
    [1, 262_144, 100],
    [1, 1 << 20, 60],
    [10, 200, 300],
    [100, 200, 100],
    [1000, 200, 30],
  ] as const;
  for (const [files, size, count] of shapes) {
    const { committer } = await open(directory, `g${files}-${size}`, 'always');
    const all = Array.from({ length: files }, (_, i) => committer.file(`a/${i}.blk`));
    const bytes = Buffer.alloc(size, 'x');
    costs.push(
      await each(`group commit: ${files} × ${size} B`, Math.ceil(count / times), (i) =>
        commit(committer, (one) => {
          for (const file of all) one.write(file, i * size, bytes);
        }),
      ),
    );
    await committer.close();
  }
  return costs;
}

const config: StoreConfig = { ...plainConfig, subjects: ['orders.*'] };

/** Messages through the whole store, 500 in a group. */
async function blocks(directory: string, times: number): Promise<Cost[]> {
  const costs: Cost[] = [];
  for (const mode of ['always', 'interval'] as const) {
    for (const size of payloads) {
      const { store, committer } = await open(directory, `s${mode}-${size}`, mode);
      const parts = { ...platform, committer, name: 'S', quarantine: join(store, 'q') };
      let done = (): void => {};
      const listener: StoreListener = {
        onStored() {},
        onRemoved() {},
        onMarkerDue() {},
        onCommitted: () => done(),
        onFailed(error) {
          throw error;
        },
        onDamage() {},
      };
      const where = { directory: join(store, 'a'), path: 'a', encryption: undefined };
      const stream = await openFileStore({ ...parts, ...where }, config, listener);
      const msg = newMsg(Buffer.alloc(size, 'x'));
      const group500 = await each('', Math.ceil(60 / times), async () => {
        const committed = new Promise<void>((resolve) => {
          done = resolve;
        });
        for (let i = 0; i < 500; i++) stream.stage(msg);
        await committed;
      });
      const rate = Math.round(500e6 / group500.micros).toLocaleString('en');
      const what = `store, ${mode}: 500 × ${size} B`;
      costs.push({ ...group500, what, note: `${rate} msgs/s` });
      await stream.close();
      await committer.close();
    }
  }
  return costs;
}

function newMsg(payload: Buffer): NewMsg {
  return {
    subject: 'orders.new',
    header: undefined,
    payload,
    timeHi: 0x18a0_0000,
    timeLo: 0,
    expiresSeconds: 0,
    scheduleHi: 0,
    scheduleLo: 0,
    sequence: 0,
  };
}
