import type { Account } from '../account/account.ts';
import { Nuid } from '../base/nuid.ts';
import type { Timer } from '../platform/clock.ts';
import type { Router } from './inbound/router.ts';
import { MqttAccount } from './mqtt-account.ts';
import { apiTimeoutMs, type LocalStream, type MqttHost } from './mqtt-host.ts';
import { OtherServers } from './other-servers.ts';
import { streams } from './stored/names.ts';

const lookForSessionsMs = 5000;

type FindStream = (account: Account, name: string) => LocalStream | undefined;

/** MQTT of one server: the accounts in which it is used. */
export class MqttService {
  readonly host: MqttHost;
  readonly nuid: Nuid;
  readonly others: OtherServers;
  /** A client that has not logged in has sent so much. */
  readonly onStrangerBytes: (count: number) => void;
  readonly accounts = new Map<object, MqttAccount>();
  private readonly startMs: number;
  private readonly findStream: FindStream;
  private timer: Timer | undefined;

  constructor(host: MqttHost, onStrangerBytes: (count: number) => void, findStream: FindStream) {
    this.findStream = findStream;
    this.host = host;
    this.startMs = host.clock.monotonicMs();
    this.onStrangerBytes = onStrangerBytes;
    this.nuid = new Nuid(host.random);
    this.others = new OtherServers(host);
  }

  /** Sessions expire and delayed wills are published also in accounts where no client connects. */
  start(): void {
    const look = (): void => {
      for (const account of this.host.accountsWithStream(streams.sessions)) {
        const found = this.accountOf(account);
        // JetStream may have no leader yet; the next look tries again.
        if (!found.wasReady) found.ready().catch(() => {});
      }
    };
    this.timer = this.host.timers.every(lookForSessionsMs, look);
    if (this.host.options.cluster.port === 0) look();
  }

  accountOf(account: Account): MqttAccount {
    const found =
      this.accounts.get(account) ??
      new MqttAccount(this.host, account, this.others, this.startMs, (name) =>
        this.findStream(account, name),
      );
    this.accounts.set(account, found);
    return found;
  }

  /** Undefined where MQTT is not in use. */
  routerIn(account: object): Router | undefined {
    const found = this.accounts.get(account);
    return found?.wasReady ? found.router : undefined;
  }

  /** After a reload of users. */
  recheckRetained(mayPublish: (user: string, subject: string) => boolean): void {
    for (const { retained, js, wasReady } of this.accounts.values()) {
      if (wasReady)
        retained.removeForbidden(mayPublish).catch(js.complain('check retained messages'));
    }
  }

  /** After its connections have ended, before JetStream does. It waits `js_api_timeout` at most. */
  async stop(): Promise<void> {
    const { timers, options } = this.host;
    const accounts = [...this.accounts.values()];
    this.timer?.clear();
    this.others.close();
    await new Promise<unknown>((resolve) => {
      this.timer = timers.after(apiTimeoutMs(options), () => resolve(undefined));
      void Promise.all(accounts.map((account) => account.settled())).then(resolve);
    });
    this.timer?.clear();
    for (const account of accounts) account.close();
  }
}
