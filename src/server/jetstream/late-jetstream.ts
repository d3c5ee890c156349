/**
 * Where a server's JetStream is. Its code is half of the program, and is loaded when JetStream is turned on. So a
 * server without it starts in half of the time.
 */

import type { Account } from '../../account/account.ts';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { JetStreamCluster } from '../../jetstream/meta/jetstream-cluster.ts';
import type { Options } from '../../options/types.ts';
import type { Platform } from '../../platform/platform.ts';
import { inTurns, workTurns } from '../../platform/work-turns.ts';
import type { Server } from '../server.ts';
import { defaultDomainMappings, domainMappings } from './jetstream-domains.ts';
import type { ServerJetStream } from './server-jetstream.ts';
import * as lateJetStream from './server-jetstream.ts';

export class LateJetStream {
  private readonly server: Server;
  private readonly platform: Platform;
  private readonly storeIsOurs: boolean;
  private loaded: ServerJetStream | undefined;

  constructor(server: Server, platform: Platform, storeIsOurs: boolean) {
    this.server = server;
    this.platform = platform;
    this.storeIsOurs = storeIsOurs;
    server.accounts.ownMappings = (account) => {
      const { current } = this;
      const isSystem = account === server.systemAccount;
      const own = current === undefined ? [] : domainMappings(current.domain, isSystem);
      return [...own, ...defaultDomainMappings(server.options, account)];
    };
    server.accounts.mapAgain();
  }

  /** Undefined while JetStream is off. */
  get current(): JetStream | undefined {
    return this.loaded?.current;
  }

  get temporaryStore(): string | undefined {
    return this.loaded?.temporaryStore;
  }

  /** Undefined on a single server, too. */
  get cluster(): JetStreamCluster | undefined {
    return clusterOf(this.current);
  }

  /** Undefined where nobody has turned it on yet. */
  private load(): ServerJetStream | undefined {
    if (this.loaded !== undefined || !this.server.options.jetstream.enabled) return this.loaded;
    this.loaded = new lateJetStream.ServerJetStream(this.server, this.platform, this.storeIsOurs);
    return this.loaded;
  }

  /** Rejects with JetStreamStartError. */
  async start(): Promise<void> {
    await this.load()?.start();
  }

  /** The options, or the accounts, have changed. */
  async reload(): Promise<void> {
    const { accounts, scheduler } = this.server;
    const loaded = this.load();
    if (loaded !== undefined) await loaded.reload();
    else await inTurns(workTurns(scheduler), accounts.mapAgainInPieces());
  }

  /** Of the server as a whole; their log lines come with those of other options. */
  reloadLimits({ jetstream: old }: Options): void {
    const { current, server } = this;
    const { logger, options } = server;
    const { enabled, maxMemory, maxStore, limits } = options.jetstream;
    if (old.enabled !== enabled || (enabled && current === undefined)) {
      logger.notice('Reloaded: JetStream');
    }
    if (current !== undefined && enabled) {
      if (maxMemory !== old.maxMemory && maxMemory > 0n) {
        current.maxMemory = Number(maxMemory);
        logger.notice(`Reloaded: JetStream max_mem_store = ${friendlyBytes(Number(maxMemory))}`);
      }
      if (maxStore !== old.maxStore && maxStore > 0n) {
        current.maxStore = Number(maxStore);
        current.measureMaxStore = undefined;
        logger.notice(`Reloaded: JetStream max_file_store = ${friendlyBytes(Number(maxStore))}`);
      }
    }
    const names = Object.keys(limits) as (keyof typeof limits)[];
    if (names.some((name) => limits[name] !== old.limits[name])) {
      logger.notice('Reloaded: JetStream limits');
    }
  }

  /** One account whose JWT came, changed or went. */
  async applyAccount(account: Account): Promise<void> {
    await this.loaded?.applyAccount(account);
  }

  async stop(): Promise<void> {
    await this.loaded?.stop();
  }
}
