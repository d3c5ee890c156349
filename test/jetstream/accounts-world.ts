/**
 * A server on a simulated machine whose accounts get JetStream and lose it by reloads, and clients that ask in them.
 * Whoever asks gets an answer, or the test fails: `none` stands for "no responders".
 */
import { Buffer } from 'node:buffer';
import { InternalClient } from '../../src/deliver/internal-client.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import { unlimitedAccountJetStream } from '../../src/options/rows/account-jetstream-block.ts';
import { memoryIo } from '../../src/options/test-support/memory-io.ts';
import type { Options } from '../../src/options/types.ts';
import type { Disk } from '../../src/platform/disk.ts';
import { diskOfProcess } from '../../src/platform/files/disk-of-process.ts';
import type { SimPlatform } from '../../src/platform/sim/sim.ts';
import {
  type SimServer,
  type SimServerParts,
  serverAddress,
  simMachineOf,
  startSimServerOn,
} from '../sim/sim-server.ts';

/** What tests look at. */
export interface Told {
  readonly error?: { readonly err_code: number; readonly description: string };
  readonly did_create?: boolean;
  readonly success?: boolean;
  readonly config?: Readonly<Record<string, unknown>>;
  readonly state?: { readonly messages: number; readonly last_seq: number };
  readonly mirror?: Pick<Told, 'error'>;
  readonly message?: { readonly data?: string; readonly subject: string };
  readonly streams?: readonly string[] | number;
  readonly stream?: string;
  readonly seq?: number;
  readonly deliver_subject?: string;
  /** Nobody was there. */
  readonly none?: true;
  /** Of an answer that is no JSON. */
  readonly header?: string;
}

/** The longest that anybody waits: longer than every simulated disk takes. */
const patienceMs = 120_000;
/** Another answer would come within this time. */
const listenOnMs = 20;
const storeDir = '/store';

export class AccountsWorld {
  readonly machine: SimServerParts;
  readonly platform: SimPlatform;
  server!: SimServer;
  /** Milliseconds that the disk takes before it looks at a path; 0: none. */
  slowness: (path: string) => number = () => 0;
  private kill = (): void => {};
  private config = '';
  private inboxes = 0;
  /** Requests that more than one took, or that were answered more than once. */
  readonly doubled: string[] = [];

  constructor(seed: number) {
    this.machine = simMachineOf(seed, { headroom: 64, capacity: 4096 });
    this.platform = this.machine.platform;
    this.platform.time.settleByTurns();
  }

  /** Everything that `work` waits for happens in simulated time. */
  async run<T>(work: (world: this) => Promise<T>): Promise<T> {
    const { time, timers } = this.platform;
    // Something is always to happen, however long a chain of promises is.
    const ticking = timers.every(1000, () => {});
    try {
      return await time.runUntil(work(this), 1e9);
    } finally {
      ticking.clear();
    }
  }

  get log(): readonly string[] {
    return this.server.log;
  }

  /** `A` has JetStream, `A { max_mem: 1 }` with limits, `A off` has none. */
  private textOf(accounts: readonly string[], jetstream: boolean): string {
    const each = accounts.map((one) => {
      const [name, limits = 'enabled'] = one.split(/ (.*)/);
      return limits === 'off' ? `${name} {}` : `${name} { jetstream: ${limits} }`;
    });
    const block = jetstream ? `jetstream { store_dir: "${storeDir}", max_file: 1GB }` : '';
    return `${block}\naccounts { idle {}\n${each.join('\n')} }`;
  }

  private options(): Options {
    const options = defaultOptions();
    options.port = serverAddress.port;
    options.noSigs = true;
    processConfigString(this.config, memoryIo({}), options);
    return options;
  }

  /** A server starts on the disk as it is. */
  async start(accounts: readonly string[]): Promise<void> {
    this.config = this.textOf(accounts, true);
    const { disk, kill } = diskOfProcess(this.slowDisk());
    this.kill = kill;
    this.server = await startSimServerOn({
      ...this.machine,
      disk,
      change: (options) => void Object.assign(options, this.options()),
      reread: () => this.options(),
    });
  }

  private slowDisk(): Disk {
    const { disk } = this.platform;
    return new Proxy<Disk>(disk, {
      get: (_, key) => {
        const value: unknown = Reflect.get(disk, key);
        if (typeof value !== 'function') return value;
        return (...args: unknown[]): unknown => {
          const ms = typeof args[0] === 'string' ? this.slowness(args[0]) : 0;
          const work = (): unknown => Reflect.apply(value, disk, args);
          return ms === 0 || String(key).endsWith('Sync') ? work() : this.sleep(ms).then(work);
        };
      },
    });
  }

  /** There are these accounts from now on, and no others; `jetstream`: the server has it at all. */
  reload(accounts: readonly string[], jetstream = true): Promise<void> {
    this.config = this.textOf(accounts, jetstream);
    return this.server.program.reload();
  }

  /** As when the JWT of an account comes, changes or goes: nobody waits for what was before. */
  async change(name: string, on: boolean): Promise<void> {
    const { server } = this.server.program;
    const account = server.accounts.get(name);
    if (account?.spec === undefined) return;
    account.spec = { ...account.spec, jetstream: on ? unlimitedAccountJetStream() : undefined };
    await server.jetstream?.applyAccount(account);
  }

  async restart(accounts: readonly string[]): Promise<void> {
    await this.server.program.shutdown();
    this.end();
    await this.start(accounts);
  }

  /** The power goes, and comes back. */
  async crash(accounts: readonly string[]): Promise<void> {
    this.end();
    this.platform.disk.crash();
    await this.start(accounts);
  }

  private end(): void {
    this.kill();
    this.platform.network.kill(serverAddress.address);
  }

  // ---- clients ----

  /** Below `$JS.API.` what begins with a capital letter. */
  ask(account: string, api: string, body: object | string = ''): Promise<Told> {
    const { server } = this.server.program;
    const found = server.accounts.get(account);
    if (found === undefined) return Promise.resolve({ none: true });
    const client = new InternalClient(server.deliverer, found);
    const subject = /^[A-Z]/.test(api) ? `$JS.API.${api}` : api;
    const inbox = `_INBOX.${++this.inboxes}`;
    let answers = 0;
    return new Promise((resolve, reject) => {
      const done = (told: Told): void => {
        timer.clear();
        if (++answers > 1) this.doubled.push(subject);
        else this.platform.timers.after(listenOnMs, () => client.close());
        resolve(told);
      };
      client.subscribe(inbox, (_subject, _reply, header, payload) => {
        const text = payload.toString('utf8');
        if (text.startsWith('{')) done(JSON.parse(text) as Told);
        else done({ header: header?.latin1Slice() ?? '' });
      });
      const timer = this.platform.timers.after(patienceMs, () => {
        client.close();
        reject(new Error(`no answer to ${subject} in ${account}`));
      });
      const payload = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
      const receivers = client.publish(subject, payload, { reply: inbox });
      if (receivers > 1) this.doubled.push(subject);
      if (receivers === 0) done({ none: true });
    });
  }

  /** Of the subject that is its name in lower case. */
  create(account: string, name: string, more: object = {}): Promise<Told> {
    const config = { name, subjects: [name.toLowerCase()], ...more };
    return this.ask(account, `STREAM.CREATE.${name}`, config);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.platform.timers.after(ms, resolve));
  }
}
