/** For tests: JetStream with its API on a simulated disk, in one account, that can stop, crash and start again. */
import { Buffer } from 'node:buffer';
import { Accounts } from '../../account/accounts.ts';
import { emptyCounters } from '../../connection/connection-host.ts';
import { Deliverer } from '../../deliver/deliver.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { defaultOptions } from '../../options/default-options.ts';
import type { Options } from '../../options/types.ts';
import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import type { Logger } from '../../platform/logger.ts';
import { silentLogger } from '../../platform/logger.ts';
import { type SimPlatform, simPlatform } from '../../platform/sim/sim.ts';
import { openCommitter } from '../../store/commit/open-committer.ts';
import { convertStore } from '../../store/keys/convert-store.ts';
import { ApiDispatch } from '../api/dispatch.ts';
import { SystemApi } from '../api/system-api.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import { configuredKeys } from '../local/configured-keys.ts';
import { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import { recoverAccount } from '../local/recover-account.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };
export const storeDirectory = '/store';

/** What tests look at. */
export interface ApiReply {
  readonly error?: { readonly err_code: number; readonly description: string };
  readonly config?: Readonly<Record<string, unknown>>;
  readonly created?: string;
  readonly consumers?: unknown[];
  readonly streams?: readonly string[];
  readonly sources?: readonly { readonly name: string }[];
  readonly missing?: string[];
  readonly offline?: object;
  readonly total?: number;
  readonly success?: boolean;
  readonly purged?: number;
  readonly seq?: number;
  duplicate?: boolean;
  readonly delivered?: { readonly stream_seq: number };
  readonly ack_floor?: { readonly consumer_seq: number; readonly stream_seq: number };
  readonly num_ack_pending?: number;
  readonly num_redelivered?: number;
  readonly num_pending?: number;
  readonly state?: { readonly messages: number; readonly first_seq: number; last_seq: number };
  readonly deliver_subject?: string;
}

export class ApiWorld {
  readonly platform: SimPlatform;
  readonly options: Options = defaultOptions();
  readonly warnings: string[] = [];
  /** Small segments of the journal make each start cheaper. */
  segmentBytes: number | undefined = undefined;
  /** Runs at each start, before the streams are opened. */
  beforeStreams: (() => Promise<void>) | undefined = undefined;
  client!: InternalClient;
  account!: JsAccount;
  js!: JetStream;
  private process!: ProcessDisk;
  private inboxes = 0;

  constructor(seed = 1) {
    this.platform = simPlatform(seed, target);
    this.options.maxPayload = 1_048_576;
  }

  run<T>(work: (world: this) => Promise<T>): Promise<T> {
    return this.platform.time.runUntil(this.begin(work), 1e9);
  }

  private async begin<T>(work: (world: this) => Promise<T>): Promise<T> {
    // Something is always to happen, however long a chain of promises is.
    this.platform.timers.every(1000, () => {});
    await this.platform.disk.mkdir(storeDirectory);
    await this.platform.disk.syncDirectory('/');
    await this.start();
    return work(this);
  }

  /** A server starts on the disk as it is. */
  async start(): Promise<void> {
    const { clock, timers, scheduler, random } = this.platform;
    const { process } = this;
    process?.kill();
    this.process = diskOfProcess(this.platform.disk);
    const { disk } = this.process;
    const registry = new Accounts({ random, clock, timers, sublistCache: true });
    const account = registry.ensure('A');
    const deliverer = new Deliverer(random, emptyCounters(), { onAutoUnsubscribe() {} });
    const parts = { clock, timers, scheduler, random, disk };
    const always = { mode: 'always', syncIntervalMs: 0, segmentBytes: this.segmentBytes } as const;
    const committer = await openCommitter({ ...parts, directory: storeDirectory, ...always });
    const keys = configuredKeys(this.options.jetstream);
    if (keys !== undefined)
      await convertStore({
        disk,
        random,
        keys,
        committer,
        directory: storeDirectory,
        logger: this.logger,
      });
    const host = {
      ...parts,
      disk: committer.disk ?? disk,
      logger: this.logger,
      deliverer,
      serverName: 'world',
      serverId: 'NWORLD',
      options: this.options,
      systemAccount: registry.ensure('$SYS'),
      account: () => account,
      accounts: () => [account],
      publishSystem() {},
      clientInfo: () => undefined,
    } as unknown as JetStreamHost;
    const limits = { maxMemory: 1e9, maxStore: 1e9 };
    this.js = new JetStream(host, { committer, storeDir: storeDirectory, ...limits });
    const dispatch = new ApiDispatch(this.js);
    const system = new SystemApi(this.js, dispatch);
    // The one account may also ask for what is up to the system account.
    this.js.processRequest = (request) =>
      (request.subject.startsWith('$JS.API.ACCOUNT.PURGE.') ? system : dispatch).process(request);
    this.account = this.js.addAccount(account);
    this.client = new InternalClient(deliverer, account);
    if (this.beforeStreams !== undefined) await this.beforeStreams();
    await recoverAccount(this.account);
    this.js.offload?.start();
    this.js.listenInAccounts([account]);
  }

  /** The account loses JetStream, and gets it again. */
  async offAndOn(): Promise<void> {
    const { account } = this.account;
    await this.js.removeAccount(account.name);
    this.account = this.js.addAccount(account);
    await recoverAccount(this.account);
  }

  private get logger(): Logger {
    return { ...silentLogger, warn: (text: string) => void this.warnings.push(text) };
  }

  async restart(): Promise<void> {
    await this.js.close();
    await this.start();
  }

  /** The power goes, and comes back. */
  async crash(): Promise<void> {
    this.process.kill();
    this.platform.disk.crash();
    await this.start();
  }

  /** Rejects when nobody answers. */
  async ask(subject: string, body: object | string = '', header?: string): Promise<ApiReply> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return JSON.parse((await this.request(`$JS.API.${subject}`, Buffer.from(text), header)).text);
  }

  request(
    subject: string,
    payload: Buffer,
    header?: string,
  ): Promise<{ text: string; header: string }> {
    const inbox = `_INBOX.${++this.inboxes}`;
    const { client } = this;
    return new Promise((resolve, reject) => {
      const sub = client.subscribe(inbox, (_subject, _reply, got, answer) => {
        client.unsubscribe(sub);
        timer.clear();
        resolve({ text: answer.toString('utf8'), header: got?.latin1Slice() ?? '' });
      });
      const timer = this.platform.timers.after(60_000, () => {
        client.unsubscribe(sub);
        reject(new Error(`no answer to ${subject}`));
      });
      const block = header === undefined ? undefined : Buffer.from(`NATS/1.0\r\n${header}\r\n\r\n`);
      client.publish(
        subject,
        payload,
        block === undefined ? { reply: inbox } : { reply: inbox, header: block },
      );
    });
  }

  /** Resolves with the answer of the stream. */
  async publish(subject: string, payload = 'x', header?: string): Promise<ApiReply> {
    return JSON.parse((await this.request(subject, Buffer.from(payload), header)).text);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }
}
