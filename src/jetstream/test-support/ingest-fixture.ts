/** For tests: a stream in memory with everything around it that ingest needs, in simulated time. */
import { Accounts } from '../../account/accounts.ts';
import { emptyCounters } from '../../connection/connection-host.ts';
import { Deliverer } from '../../deliver/deliver.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { defaultOptions } from '../../options/default-options.ts';
import { silentLogger } from '../../platform/logger.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import { openMemoryStore } from '../../store/memory/memory-store.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { MemoryCommitter } from '../../store/test-support/memory-committer.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { StreamConsumers } from '../consumer/stream-consumers.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { JetStream } from '../local/jetstream.ts';
import { Stream, storeConfigOf } from '../local/stream.ts';
import { StreamIngest } from '../stream/ingest.ts';

export interface Reply {
  readonly subject: string;
  readonly header: string;
  readonly body: string;
}

/** A complete configuration with nothing unusual. */
export function plainConfig(more: Partial<StreamConfig> = {}): StreamConfig {
  return {
    name: 'S',
    subjects: ['s.>'],
    retention: 'limits',
    max_consumers: -1,
    max_msgs: -1n,
    max_bytes: -1n,
    max_age: 0n,
    max_msgs_per_subject: -1n,
    max_msg_size: -1,
    discard: 'old',
    storage: 'memory',
    num_replicas: 1,
    duplicate_window: 120_000_000_000n,
    compression: 'none',
    allow_direct: false,
    mirror_direct: false,
    sealed: false,
    deny_delete: false,
    deny_purge: false,
    allow_rollup_hdrs: false,
    consumer_limits: {},
    allow_msg_ttl: false,
    ...more,
  };
}

export class IngestFixture {
  readonly time: SimTime;
  readonly options = defaultOptions();
  readonly deliverer: Deliverer;
  readonly js: JetStream;
  readonly committer: MemoryCommitter;
  readonly client: InternalClient;
  /** Everything that arrived on `_r.>` and on `out.>`. */
  readonly replies: Reply[] = [];
  readonly advisories: Reply[] = [];
  readonly systemEvents: [string, object][] = [];
  stream!: Stream;
  private replyCount = 0;

  constructor(seed = 1) {
    const random = new SimRandom(seed);
    this.time = new SimTime(random.fork('time'), new SimTrace());
    const { time } = this;
    this.options.maxPayload = 1_048_576;
    const accounts = new Accounts({ random, clock: time, timers: time, sublistCache: true });
    const account = accounts.ensure('$G');
    this.deliverer = new Deliverer(random, emptyCounters(), { onAutoUnsubscribe() {} });
    this.committer = new MemoryCommitter(time);
    const host: JetStreamHost = {
      clock: time,
      timers: time,
      scheduler: time,
      random,
      disk: undefined as never,
      logger: silentLogger,
      deliverer: this.deliverer,
      serverName: 'fake',
      serverId: 'NFAKE',
      options: this.options,
      systemAccount: accounts.ensure('$SYS'),
      account: (name) => accounts.get(name),
      accounts: () => accounts.all(),
      publishSystem: (subject, build) => void this.systemEvents.push([subject, build()]),
      clientInfo: () => undefined,
    };
    const parts = {
      committer: this.committer,
      storeDir: '/js',
      maxMemory: 2 ** 40,
      maxStore: 2 ** 40,
    };
    this.js = new JetStream(host, parts);
    this.js.addAccount(account);
    this.client = new InternalClient(this.deliverer, account);
    this.listen('_r.>', this.replies);
    this.listen('out.>', this.replies);
    this.listen('$JS.EVENT.>', this.advisories);
  }

  private listen(subject: string, to: Reply[]): void {
    this.client.subscribe(subject, (on, _reply, header, payload) => {
      to.push({ subject: on, header: header?.latin1Slice() ?? '', body: payload.toString() });
    });
  }

  static async open(config: Partial<StreamConfig> = {}, seed = 1): Promise<IngestFixture> {
    const fixture = new IngestFixture(seed);
    await fixture.openStream(plainConfig(config));
    return fixture;
  }

  async openStream(config: StreamConfig): Promise<void> {
    const { time, js, committer } = this;
    const account = js.account('$G')!;
    const stream = new Stream(account, config, time.nowNs());
    stream.store = await openMemoryStore(
      { committer, clock: time, scheduler: time },
      storeConfigOf(config),
      stream,
    );
    stream.ingest = stream.add(new StreamIngest(stream));
    stream.consumers = stream.add(new StreamConsumers(stream));
    this.stream = stream;
    await stream.ingest.recover();
    stream.ingest.start();
  }

  /** Publishes; headers as lines. Returns the reply subject. */
  send(subject: string, payload = '', lines: string[] = [], reply?: string): string {
    const to = reply ?? `_r.${++this.replyCount}`;
    const header = lines.length === 0 ? undefined : headerOf(lines);
    this.deliverer.publish(this.client.account, subject, to, Buffer.from(payload), header);
    return to;
  }

  /** Publishes, runs what follows and returns the body of the answer; undefined: there was none. */
  async ask(subject: string, payload = '', lines: string[] = []): Promise<string | undefined> {
    const to = this.send(subject, payload, lines);
    await this.settle();
    return this.answer(to);
  }

  answer(to: string): string | undefined {
    return this.replies.find(({ subject }) => subject === to)?.body;
  }

  /** Turns of the loop until nothing is left to do at this time. */
  async settle(ms = 0): Promise<void> {
    await this.time.run(ms);
  }

  /** What is stored under a sequence: subject, header, payload. */
  stored(sequence: number): [string, string, string] | undefined {
    const msg = new StoredMsg();
    if (this.stream.store.read(sequence, msg) !== 'ok') return undefined;
    return [msg.subject(), msg.header()?.latin1Slice() ?? '', msg.payload().toString()];
  }
}

export function headerOf(lines: string[]): Buffer {
  return Buffer.from(`NATS/1.0\r\n${lines.join('\r\n')}\r\n\r\n`, 'latin1');
}

/** An error as a publisher gets it. */
export function errorText(code: number, errCode: number, description: string): string {
  const error = `{"code":${code},"err_code":${errCode},"description":${JSON.stringify(description)}}`;
  return `{"error":${error},"stream":"S","seq":0}`;
}
