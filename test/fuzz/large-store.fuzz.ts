/**
 * One server with a stream ten times the size of the cache: `npm run soak -- 60 large-store`.
 *
 * The stream has two kinds of limits. In each round it gets a burst of messages and rollups, or a few purges, deletes and
 * changes of its limits at once, while long reads are under way. Some rounds end with `kill -9` right after the last
 * confirmation, some with a clean shutdown. After each round the stream must be what a simple model says.
 *
 * Options: --minutes M, --seed S, --server PATH, --node PATH.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { storeSizes } from '../../src/store/sizes.ts';
import { isStatus, StoreClient } from '../stores/store-client.ts';
import { StoreServer } from '../stores/store-server.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: '1' },
    server: { type: 'string', default: 'bin/nats-server.cjs' },
    node: { type: 'string', default: process.execPath },
  },
});
const random = new SimRandom(Number(values.seed));
const streamBytes = 10 * storeSizes.cacheBytes;
const devices = 600;
const rollupHeader = 'Nats-Rollup: sub';
/** What it adds to a record. */
const rollupBytes = 4 + `NATS/1.0\r\n${rollupHeader}\r\n\r\n`.length;

class Model {
  readonly msgs = new Map<number, { subject: string; size: number }>();
  readonly bySubject = new Map<string, number[]>();
  limits = { max_bytes: streamBytes * 1.15, max_msgs_per_subject: 900 };
  bytes = 0;
  last = 0;
  private front = 1;

  get first(): number {
    while (this.front <= this.last && !this.msgs.has(this.front)) this.front++;
    return this.front;
  }

  of(subject: string): number[] {
    return this.bySubject.get(subject) ?? [];
  }

  add(subject: string, size: number): void {
    this.msgs.set(++this.last, { subject, size });
    if (!this.bySubject.has(subject)) this.bySubject.set(subject, []);
    this.of(subject).push(this.last);
    this.bytes += size;
    this.keep(subject, this.limits.max_msgs_per_subject);
    this.limitBytes();
  }

  remove(sequence: number): void {
    const { subject, size } = this.msgs.get(sequence)!;
    this.msgs.delete(sequence);
    this.bytes -= size;
    this.of(subject).splice(this.of(subject).indexOf(sequence), 1);
  }

  keep(subject: string, count: number): void {
    while (this.of(subject).length > count) this.remove(this.of(subject)[0]!);
  }

  limitBytes(): void {
    while (this.bytes > this.limits.max_bytes) this.remove(this.first);
  }
}

const model = new Model();
/** The messages that this round erases. A read that is under way may leave them out. */
const erased = new Set<number>();
const store = mkdtempSync(join(tmpdir(), 'tnatsd-large-'));
const command = /\.[cm]?js$/.test(values.server) ? [values.node, values.server] : [values.server];
const counts = { rounds: 0, messages: 0, changes: 0, reads: 0, kills: 0, shutdowns: 0 };
let server = await StoreServer.start({ command, store });
let client = await StoreClient.connect(server.port);

const subjectOf = (device: number): string => `d.${device % 200}.${device}`;
/** A few devices send much more than the others, and reach the limit of their subject. */
const anySubject = (): string => subjectOf(random.below(random.chance(0.1) ? 10 : devices));
/** They are small enough for the stream to have the number of messages at which a start goes on from index.db. */
const payloadOf = (sequence: number): string =>
  `${sequence} `.padEnd(200 + ((sequence * 37) % 1800), 'x');

function configOf(): object {
  const max_bytes = Math.round(model.limits.max_bytes);
  model.limits.max_bytes = max_bytes;
  return {
    name: 'S',
    subjects: ['d.>'],
    allow_rollup_hdrs: true,
    allow_direct: true,
    ...model.limits,
  };
}

async function api(subject: string, body: object): Promise<Record<string, unknown>> {
  const response = await client.api(subject, body);
  assert.equal(response['error'], undefined, `${subject} ${JSON.stringify(body)}`);
  return response;
}

async function publish(isRollup: boolean): Promise<void> {
  const subject = anySubject();
  const payload = payloadOf(model.last + 1);
  model.add(subject, 30 + subject.length + payload.length + (isRollup ? rollupBytes : 0));
  if (isRollup) model.keep(subject, 1);
  const seq = model.last;
  const ack = await client.ask(subject, payload, isRollup ? rollupHeader : '');
  assert.deepEqual(JSON.parse(ack.payload), { stream: 'S', seq });
  counts.messages++;
}

function burst(rollups: number): Promise<unknown> {
  return Promise.all(Array.from({ length: 1500 }, () => publish(random.chance(rollups))));
}

async function purge(): Promise<void> {
  const device = random.below(devices);
  const isWild = random.chance(0.3);
  const subjects = isWild
    ? [0, 200, 400].map((n) => subjectOf((device % 200) + n))
    : [subjectOf(device)];
  const all = subjects.flatMap((subject) => model.of(subject)).sort((a, b) => a - b);
  const seq = random.between(model.first, model.last);
  const keep = random.chance(0.5) ? random.between(1, 100) : 0;
  const doomed = keep > 0 ? all.slice(0, -keep) : all.filter((one) => one < seq);
  for (const sequence of doomed) model.remove(sequence);
  const filter = isWild ? `d.${device % 200}.*` : subjects[0];
  const { purged } = await api('STREAM.PURGE.S', keep > 0 ? { filter, keep } : { filter, seq });
  assert.equal(purged, doomed.length, `purge of ${filter}`);
}

async function remove(): Promise<void> {
  const sequences = model.of(anySubject());
  const seq = random.chance(0.5)
    ? sequences.at(-1)
    : sequences[random.below(sequences.length || 1)];
  if (seq === undefined) return;
  model.remove(seq);
  const isErased = random.chance(0.3);
  if (isErased) erased.add(seq);
  await api('STREAM.MSG.DELETE.S', { seq, no_erase: !isErased });
}

async function changeLimits(): Promise<void> {
  model.limits = {
    max_bytes: streamBytes * (1.05 + random.fraction() / 10),
    max_msgs_per_subject: random.between(800, 1000),
  };
  const config = configOf();
  model.limitBytes();
  for (const subject of model.bySubject.keys())
    model.keep(subject, model.limits.max_msgs_per_subject);
  await api('STREAM.UPDATE.S', config);
}

/** It begins before the changes of the round, so it must show the stream as it is now. */
async function readDevice(): Promise<void> {
  const subject = anySubject();
  const seq = random.between(model.first, model.last);
  const expected = model.of(subject).filter((one) => one >= seq);
  const request = JSON.stringify({ seq, next_by_subj: subject, batch: 1000 });
  const got = await client.gather('$JS.API.DIRECT.GET.S', request, isStatus);
  const sequences = got.slice(0, -1).map(({ payload }) => Number.parseInt(payload, 10));
  const isKept = (one: number): boolean => !erased.has(one) || sequences.includes(one);
  assert.deepEqual(sequences, expected.filter(isKept), request);
  assert.ok(
    sequences.every((one, i) => got[i]!.payload === payloadOf(one)),
    request,
  );
  counts.reads++;
}

async function compare(): Promise<void> {
  const { state } = (await api('STREAM.INFO.S', { subjects_filter: '>' })) as {
    state: Record<string, unknown>;
  };
  const { messages, bytes, first_seq, last_seq, subjects } = state;
  assert.deepEqual(
    [messages, bytes, first_seq, last_seq],
    [model.msgs.size, model.bytes, model.first, model.last],
  );
  const expected = [...model.bySubject]
    .filter(([, all]) => all.length > 0)
    .map(([one, all]) => [one, all.length]);
  assert.deepEqual(subjects, Object.fromEntries(expected));
}

async function restart(signal: NodeJS.Signals): Promise<void> {
  assert.doesNotMatch(server.log, /\[(ERR|FTL)\]/);
  await server.stop(signal);
  server = await StoreServer.start({ command, store, startMsMax: 180_000 });
  client = await StoreClient.connect(server.port);
  counts[signal === 'SIGKILL' ? 'kills' : 'shutdowns']++;
}

async function playRound(): Promise<void> {
  erased.clear();
  const end = random.pick(['SIGKILL', 'SIGKILL', 'SIGTERM', ...Array<undefined>(17)]) as
    | NodeJS.Signals
    | undefined;
  const reads = end === undefined && random.chance(0.6) ? [readDevice()] : [];
  if (model.bytes < streamBytes || random.chance(0.5)) await Promise.all([burst(0.001), ...reads]);
  else {
    // The server runs the requests that change a stream in the order of their arrival.
    const changes = Array.from({ length: random.between(1, 3) }, () =>
      random.pick([purge, remove, remove, changeLimits])(),
    );
    counts.changes += changes.length;
    await Promise.all([...changes, ...reads]);
  }
  if (end !== undefined) await restart(end);
  await compare();
  counts.rounds++;
}

try {
  await api('STREAM.CREATE.S', configOf());
  const endMs = performance.now() + Number(values.minutes) * 60_000;
  while (model.bytes < streamBytes) await burst(0);
  while (performance.now() < endMs) {
    await playRound();
    if (counts.rounds % 100 === 0)
      console.log(`  ${JSON.stringify(counts)}, RSS ${server.residentMib().toFixed(0)} MiB`);
    // The background work of the store gets its time too.
    await sleep(random.below(3000));
  }
  console.log(`large-store: ${JSON.stringify(counts)}, ${(model.bytes / 2 ** 20).toFixed(0)} MiB`);
} catch (error) {
  console.error(error, `\n${server.log.slice(-4000)}`);
  process.exitCode = 1;
} finally {
  await server.stop('SIGKILL');
  rmSync(store, { recursive: true, force: true });
  process.exit();
}
