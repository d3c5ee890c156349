/** For tests: a stream in memory with consumers, under simulated time, and receivers that remember. */

import type { Account } from '../../account/account.ts';
import { Accounts } from '../../account/accounts.ts';
import { setNanosFromBigInt } from '../../base/nanos.ts';
import { emptyCounters } from '../../connection/connection-host.ts';
import { Deliverer } from '../../deliver/deliver.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { defaultOptions } from '../../options/default-options.ts';
import { silentLogger } from '../../platform/logger.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import type { ConsumerDelta, ConsumerStore } from '../../store/consumer-store.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import { openMemoryStore } from '../../store/memory/memory-store.ts';
import { MemoryCommitter } from '../../store/test-support/memory-committer.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { Consumer } from '../consumer/consumer.ts';
import { StreamConsumers } from '../consumer/stream-consumers.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import { Stream, storeConfigOf } from '../local/stream.ts';

const noPayload = Buffer.alloc(0);

export interface Got {
  readonly to: string;
  /** As the receiver sees it: the stored subject, or `to` of a status. */
  readonly subject: string;
  readonly reply: string;
  readonly header: string;
  readonly payload: string;
  /** First line of the header behind `NATS/1.0 `; '' for a message. */
  readonly status: string;
  /** Of a message: deliveries, stream sequence, consumer sequence, pending. */
  readonly ack: readonly [number, number, number, number];
}

/** A store whose commits are durable at the end of the turn; remembers what was committed. */
export class FakeConsumerStore implements ConsumerStore {
  recovered: ConsumerState | undefined;
  readonly deltas: ConsumerDelta[] = [];
  dirty = 0;
  flushes = 0;
  destroyed = false;
  failure: Error | undefined;
  encode: ConsumerStore['encode'];
  private readonly time: SimTime;

  constructor(time: SimTime, recovered?: ConsumerState) {
    this.time = time;
    this.recovered = recovered;
  }

  markDirty(): void {
    this.dirty++;
  }

  note(delta: ConsumerDelta): void {
    this.deltas.push(delta);
  }

  commit(delta: ConsumerDelta, done: (error?: Error) => void): void {
    this.deltas.push(delta);
    this.time.endOfTurn(() => done(this.failure));
  }

  async writeMeta(): Promise<void> {}

  async flush(done?: (error?: Error) => void): Promise<void> {
    this.flushes++;
    done?.();
  }

  flushWith(): Promise<void> {
    return this.flush();
  }

  async close(): Promise<void> {}

  async destroy(): Promise<void> {
    this.destroyed = true;
  }
}

export class ConsumerWorld {
  readonly time: SimTime;
  readonly random: SimRandom;
  readonly deliverer: Deliverer;
  readonly account: Account;
  readonly js: JetStream;
  readonly jsAccount: JsAccount;
  readonly client: InternalClient;
  stream!: Stream;
  consumers!: StreamConsumers;
  readonly got: Got[] = [];
  private inboxes = 0;

  constructor(seed = 1) {
    this.random = new SimRandom(seed);
    this.time = new SimTime(this.random.fork('time'), new SimTrace());
    const { time, random } = this;
    const registry = new Accounts({ random, clock: time, timers: time, sublistCache: true });
    this.account = registry.ensure('A');
    const systemAccount = registry.ensure('$SYS');
    this.deliverer = new Deliverer(random, emptyCounters(), { onAutoUnsubscribe() {} });
    const options = defaultOptions();
    options.maxPayload = 1_048_576;
    const host = {
      clock: time,
      timers: time,
      scheduler: time,
      random,
      logger: silentLogger,
      deliverer: this.deliverer,
      serverName: 'world',
      serverId: 'NWORLD',
      options,
      systemAccount,
      account: () => this.account,
      accounts: () => [this.account],
      publishSystem() {},
      clientInfo: () => undefined,
    } as unknown as JetStreamHost;
    const committer = new MemoryCommitter(time);
    this.js = new JetStream(host, { committer, storeDir: '/js', maxMemory: 0, maxStore: 0 });
    this.jsAccount = this.js.addAccount(this.account);
    void this.jsAccount.life.recover(async () => () => {});
    this.client = new InternalClient(this.deliverer, this.account);
  }

  async openStream(more: Partial<StreamConfig> = {}): Promise<Stream> {
    const config = { ...streamConfig, ...more };
    const stream = new Stream(this.jsAccount, config, this.time.nowNs());
    const parts = { committer: this.js.committer, clock: this.time, scheduler: this.time };
    stream.store = await openMemoryStore(parts, storeConfigOf(config), stream);
    this.consumers = stream.add(new StreamConsumers(stream));
    stream.consumers = this.consumers;
    this.consumers.start();
    this.stream = stream;
    return stream;
  }

  consumer(more: Partial<ConsumerConfig> = {}, store?: ConsumerStore): Promise<Consumer> {
    const made = this.consumers.create({ ...consumerConfig, ...more }, { store });
    return this.time.runUntil(made);
  }

  /** Stores messages and lets them be delivered. */
  async store(...subjects: string[]): Promise<void> {
    for (const subject of subjects) this.stage(subject);
    await this.settle();
  }

  stage(subject: string, payload = 'x', header?: string): number {
    const time = { hi: 0, lo: 0 };
    setNanosFromBigInt(time, this.time.nowNs());
    return this.stream.store.stage({
      subject,
      header: header === undefined ? undefined : Buffer.from(header, 'latin1'),
      payload: Buffer.from(payload),
      timeHi: time.hi,
      timeLo: time.lo,
      expiresSeconds: 0,
      scheduleHi: 0,
      scheduleLo: 0,
      sequence: 0,
    });
  }

  /** Lets everything happen that is due now. */
  settle(ms = 0): Promise<void> {
    return this.time.run(ms);
  }

  listen(subject: string, queue = ''): Subscription {
    const take = (to: string, reply: string, header: Buffer | undefined, payload: Buffer): void => {
      const text = header?.latin1Slice() ?? '';
      const status = /^NATS\/1\.0 (.*)/.exec(text)?.[1]?.trimEnd() ?? '';
      const tokens = reply.split('.');
      const numbers = [4, 5, 6, 8].map((i) => Number(tokens[i] ?? 0));
      const ack = numbers as unknown as Got['ack'];
      const got = { to: subject, subject: to, reply, header: text, payload: String(payload) };
      this.got.push({ ...got, status, ack });
    };
    return this.client.subscribe(subject, take, queue);
  }

  /** Asks for messages; returns the inbox. */
  pull(consumer: Consumer, body: object | string = '', inbox = this.inbox()): string {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${this.stream.name}.${consumer.name}`;
    this.client.publish(subject, Buffer.from(text), { reply: inbox });
    return inbox;
  }

  inbox(): string {
    const inbox = `_INBOX.${++this.inboxes}`;
    this.listen(inbox);
    return inbox;
  }

  ack(got: Got | undefined, verb = '', reply = ''): void {
    if (got === undefined) throw new Error('nothing to acknowledge');
    this.client.publish(got.reply, verb === '' ? noPayload : Buffer.from(verb), { reply });
  }

  /** What came since the last call, as `<subject> <status>` or `<subject> <stream sequence>`. */
  take(): string[] {
    return this.got
      .splice(0)
      .map(({ to, subject, status, ack }) =>
        status === '' ? `${subject} ${ack[1]}` : `${to} ${status}`,
      );
  }

  /** The messages that came since the last call. */
  messages(): Got[] {
    return this.got.splice(0).filter(({ status }) => status === '');
  }
}

const streamConfig: StreamConfig = {
  name: 'S',
  subjects: ['>'],
  retention: 'limits',
  max_consumers: -1,
  max_msgs: -1n,
  max_bytes: -1n,
  max_age: 0n,
  max_msgs_per_subject: -1n,
  discard: 'old',
  storage: 'memory',
  num_replicas: 1,
  compression: 'none',
  allow_direct: false,
  mirror_direct: false,
  sealed: false,
  deny_delete: false,
  deny_purge: false,
  allow_rollup_hdrs: false,
  consumer_limits: {},
  allow_msg_ttl: false,
};

const consumerConfig: ConsumerConfig = {
  durable_name: 'C',
  name: 'C',
  deliver_policy: 'all',
  ack_policy: 'explicit',
  ack_wait: 30_000_000_000n,
  max_deliver: -1,
  replay_policy: 'instant',
  max_waiting: 512,
  max_ack_pending: 1000,
  num_replicas: 0,
};
