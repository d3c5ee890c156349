/**
 * Every option of a consumer in every kind of consumer. The stream has three messages of 1,000 bytes, on the subjects a, b and a,
 * which were stored two seconds apart.
 */
import assert from 'node:assert/strict';
import type { Json, Received } from '../../replication/harness/js-client.ts';
import { type History, type Place, putStream, type Trial } from './trial.ts';

const pushed = { deliver_subject: 'to.@' };
const grouped = (policy: string) => ({ priority_policy: policy, priority_groups: ['g'] });
const ordered = { metadata: { 'tnatsd.order': 'header:Key' } };
const ephemeral = { durable_name: '', inactive_threshold: 600e9 };

/** In all configurations, `@` stands for the name of the stream. */
const kinds: Record<string, Json> = {
  push: pushed,
  'queue group': { ...pushed, deliver_group: 'q' },
  pull: {},
  pinned: grouped('pinned_client'),
  overflow: grouped('overflow'),
  prioritized: grouped('prioritized'),
  'ordered pull': ordered,
  'ordered push': { ...pushed, ...ordered },
  'ephemeral pull': ephemeral,
  'ephemeral push': { ...pushed, ...ephemeral },
  'memory pull': { mem_storage: true },
  'memory push': { ...pushed, mem_storage: true },
};

/** A client of the consumer C. */
class Reader {
  readonly place: Place;
  readonly messages: (Received & { readonly atMs: number })[] = [];
  readonly statuses: Received[] = [];
  private readonly config: Json;

  constructor(place: Place, config: Json) {
    this.place = place;
    this.config = config;
  }

  /** Begins to receive, and resolves after so many seconds. */
  async read(seconds: number, request = {}): Promise<this> {
    const { client, cluster, stream } = this.place;
    client.subscribe(`to.${stream} ${this.config.deliver_group ?? ''}`.trim(), (message) => {
      if (/^NATS\/1.0 \d/.test(message.header)) this.statuses.push(message);
      else this.messages.push({ ...message, atMs: cluster.time.nowMs() });
    });
    if (isPull(this.config)) this.pull(request);
    return this.wait(seconds);
  }

  pull(request = {}): void {
    const { client, stream } = this.place;
    const body = { batch: 20, expires: 30e9, group: this.config.priority_groups?.[0], ...request };
    client.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.C`, body, {}, `to.${stream}`);
  }

  async wait(seconds: number): Promise<this> {
    await this.place.cluster.sleep(seconds * 1000);
    return this;
  }

  get sequences(): number[] {
    return this.messages.map(({ reply }) => Number(reply.split('.').at(-4)));
  }

  /** When each message came, in whole seconds after the first. */
  get seconds(): number[] {
    return this.messages.map(({ atMs }) => Math.round((atMs - this.messages[0]!.atMs) / 1000));
  }

  info(): Promise<Json> {
    return this.place.client.tryApi(`CONSUMER.INFO.${this.place.stream}.C`);
  }

  store(token: string): Promise<number> {
    const { client, cluster, stream } = this.place;
    const headers = { Key: Math.round(cluster.time.nowMs()) };
    return client.store(`${stream}.${token}`, 'x'.repeat(1000), { headers });
  }
}

type Check = (reader: Reader) => Promise<void>;

interface Row {
  /** Options that can only be given at the creation. */
  readonly fixed?: Json;
  /** Options that an update can set too, of the consumer and of its stream. */
  readonly changeable?: Json;
  readonly ofStream?: Json;
  /** Which kinds accept the options; by default all. */
  readonly suits?: (kind: Json) => boolean;
  readonly check: Check;
}

const isPull = (kind: Json): boolean => kind.deliver_subject === undefined;
const isPush = (kind: Json): boolean => !isPull(kind);
const isUnordered = (kind: Json): boolean => kind.metadata === undefined;

const delivers =
  (...sequences: number[]): Check =>
  async (reader) =>
    assert.deepEqual((await reader.read(2)).sequences, sequences);

const deliversAt =
  (seconds: number[], request = {}): Check =>
  async (reader) =>
    assert.deepEqual((await reader.read(seconds.at(-1)! + 1.5, request)).seconds, seconds);

const responds =
  (status: RegExp, request = {}): Check =>
  async (reader) =>
    assert.match((await reader.read(2, request)).statuses[0]?.header ?? '', status);

const leavesPending =
  (count: number): Check =>
  async (reader) => {
    reader.place.client.publish((await reader.read(2)).messages[1]!.reply, '+ACK');
    assert.equal((await (await reader.wait(1)).info()).num_ack_pending, count);
  };

const original = { replay_policy: 'original' };
const onlyB = { filter_subject: '@.b' };

const consumerRows: Record<string, Row> = {
  'deliver all': { check: deliversAt([0, 0, 0]) },
  'deliver last': { fixed: { deliver_policy: 'last' }, check: delivers(3) },
  'deliver last per subject': {
    fixed: { deliver_policy: 'last_per_subject', filter_subject: '@.*' },
    check: delivers(2, 3),
  },
  'deliver new': {
    fixed: { deliver_policy: 'new' },
    check: (reader) => reader.store('a').then(() => delivers(4)(reader)),
  },
  'start sequence': {
    fixed: { deliver_policy: 'by_start_sequence', opt_start_seq: 2 },
    check: delivers(2, 3),
  },
  'start time': {
    fixed: { deliver_policy: 'by_start_time', opt_start_time: 'TIME OF 2' },
    check: delivers(2, 3),
  },
  'one filter': { changeable: onlyB, check: delivers(2) },
  'several filters': { changeable: { filter_subjects: ['@.a', '@.c'] }, check: delivers(1, 3) },
  'ack explicit': { check: leavesPending(2) },
  'ack all': { fixed: { ack_policy: 'all' }, suits: isUnordered, check: leavesPending(1) },
  'ack none': { fixed: { ack_policy: 'none' }, suits: isUnordered, check: leavesPending(0) },
  'ack by flow control, before a long heartbeat': {
    fixed: { ack_policy: 'flow_control', idle_heartbeat: 60e9 },
    suits: (kind) => isPush(kind) && isUnordered(kind),
    async check(reader) {
      await responds(/100 FlowControl Request/)(reader);
      const headers = { 'Nats-Last-Stream': 3, 'Nats-Last-Consumer': 3 };
      reader.place.client.publish(reader.statuses[0]!.reply, '', { headers });
      assert.equal((await (await reader.wait(2)).info()).num_ack_pending, 0);
      assert.equal(reader.statuses.length, 1);
    },
  },
  'ack wait': { fixed: onlyB, changeable: { ack_wait: 2e9 }, check: deliversAt([0, 2, 4]) },
  backoff: { fixed: onlyB, changeable: { backoff: [1e9, 2e9] }, check: deliversAt([0, 1, 3, 5]) },
  'max deliver': {
    fixed: { ...onlyB, ack_wait: 3e8 },
    changeable: { max_deliver: 2 },
    check: delivers(2, 2),
  },
  'max ack pending': { changeable: { max_ack_pending: 2 }, check: delivers(1, 2) },
  replay: { fixed: original, suits: isUnordered, check: deliversAt([0, 2, 4]) },
  'replay to a request that does not wait': {
    fixed: original,
    suits: (kind) => isPull(kind) && isUnordered(kind),
    check: deliversAt([0, 2, 4], { no_wait: true, expires: 0 }),
  },
  'replay ends although the last message does not match': {
    fixed: { ...original, ...onlyB },
    suits: isUnordered,
    async check(reader) {
      await (await reader.read(2)).store('b');
      assert.deepEqual((await reader.wait(1)).sequences, [2, 4]);
    },
  },
  'rate limit': {
    changeable: { rate_limit_bps: 4400 },
    ofStream: { max_msg_size: 1100 },
    suits: isPush,
    check: deliversAt([0, 2, 4]),
  },
  'rate limit below a byte a second': {
    changeable: { rate_limit_bps: 7 },
    ofStream: { max_msg_size: 1100 },
    suits: isPush,
    check: delivers(1),
  },
  sampling: {
    changeable: { sample_freq: '100%' },
    async check(reader) {
      const { client, stream } = reader.place;
      const samples = client.collect(`$JS.EVENT.METRIC.CONSUMER.ACK.${stream}.C`);
      await leavesPending(2)(reader);
      assert.equal(samples.length, 1);
    },
  },
  'headers only': {
    changeable: { headers_only: true },
    async check(reader) {
      const { header, payload } = (await reader.read(2)).messages[0]!;
      assert.match(header, /Nats-Msg-Size: 1000/);
      assert.equal(payload.length, 0);
    },
  },
  heartbeat: { fixed: { idle_heartbeat: 1e9 }, suits: isPush, check: responds(/100 Idle/) },
  'flow control': {
    fixed: { flow_control: true, idle_heartbeat: 60e9 },
    suits: isPush,
    async check(reader) {
      const { client, stream } = reader.place;
      await client.store(`${stream}.a`, Buffer.alloc(1_047_000));
      await responds(/100 FlowControl Request/)(reader);
    },
  },
  'max waiting': {
    fixed: { max_waiting: 1 },
    suits: isPull,
    async check(reader) {
      (await reader.read(1)).pull();
      assert.match((await reader.wait(1)).statuses[0]!.header, /Exceeded MaxWaiting/);
    },
  },
  'max batch': { changeable: { max_batch: 2 }, suits: isPull, check: responds(/MaxRequestBatch/) },
  'max expires': {
    changeable: { max_expires: 1e9 },
    suits: isPull,
    check: responds(/MaxRequestExpires/),
  },
  'max bytes': {
    changeable: { max_bytes: 10 },
    suits: isPull,
    check: responds(/MaxRequestMaxBytes/, { max_bytes: 11 }),
  },
  'inactive threshold': {
    changeable: { inactive_threshold: 15e9 },
    check: async (reader) =>
      assert.equal((await (await reader.wait(17)).info()).error?.err_code, 10_014),
  },
  pause: { fixed: { pause_until: '2200-01-01T00:00:00Z' }, check: delivers() },
  'deliver subject': {
    fixed: { deliver_subject: 'elsewhere' },
    changeable: pushed,
    suits: isPush,
    check: delivers(1, 2, 3),
  },
  'deliver group': {
    fixed: { deliver_group: 'others' },
    suits: isPush,
    check: ({ place }) => delivers()(new Reader(place, kinds['queue group'])),
  },
  'overflow threshold': {
    changeable: grouped('overflow'),
    suits: isPull,
    check: deliversAt([0, 0], { min_pending: 2 }),
  },
  priority: {
    fixed: { deliver_policy: 'new' },
    changeable: grouped('prioritized'),
    suits: isPull,
    async check(reader) {
      (await reader.read(1, { priority: 5 })).pull({ priority: 1, batch: 1, max_bytes: 9000 });
      await (await reader.wait(1)).store('a');
      assert.match((await reader.wait(1)).statuses[0]!.header, /Batch Completed/);
    },
  },
  'priority timeout': {
    changeable: { ...grouped('pinned_client'), priority_timeout: 3e9 },
    suits: isPull,
    async check(reader) {
      (await reader.read(1, { batch: 1 })).pull();
      assert.deepEqual((await reader.wait(3)).seconds, [0, 3, 3]);
    },
  },
};

async function prepare(place: Place, kind: Json, row: Row, isUpdated: boolean): Promise<void> {
  const { client, cluster, stream } = place;
  await putStream(place, 'CREATE', isUpdated ? {} : row.ofStream);
  const writer = new Reader(place, kind);
  await Promise.all(
    ['a', 'b', 'a'].map(async (token, n) => (await writer.wait(1 + 2 * n)).store(token)),
  );
  const { message } = await client.api(`STREAM.MSG.GET.${stream}`, { seq: 2 });
  const put = (options: Json): Promise<unknown> => {
    const base = { name: 'C', durable_name: 'C', ack_policy: 'explicit' };
    const config = {
      ...base,
      num_replicas: cluster.nodes.length,
      ...kind,
      ...row.fixed,
      ...options,
    };
    const body = JSON.stringify({ stream_name: stream, config });
    return client.api(
      `CONSUMER.CREATE.${stream}.C`,
      body.replaceAll('@', stream).replace('TIME OF 2', message.time),
    );
  };
  if (isUpdated) await put({ description: 'before the update' });
  await put(row.changeable);
  if (isUpdated) await putStream(place, 'UPDATE', row.ofStream);
}

export function consumerTrials(history: History): Trial[] {
  return Object.entries(consumerRows).flatMap(([rowName, row]) =>
    Object.entries(kinds)
      .filter(([, kind]) => row.suits?.(kind) !== false)
      .filter(([, kind]) => !(kind.mem_storage && history === 'restart'))
      .map(
        ([kindName, kind]): Trial => ({
          name: `${rowName} / ${kindName}`,
          consumer: 'C',
          prepare: (place) => prepare(place, kind, row, history === 'update'),
          check: (place) => row.check(new Reader(place, { ...kind, ...row.changeable })),
        }),
      ),
  );
}
