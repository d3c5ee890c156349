/**
 * JetStream as a part of a server: opens the store that the options name, has accounts get it (jetstream-accounts.ts), and
 * ends it with the server or by a reload. Log lines are nats-server's, with one more: which durability is on.
 *
 * Opening, closing and changes of accounts run one after the other (`changing`).
 *
 * The store is locked (store/lock) before anything of it is read, until everything is closed. Whoever loses it, because its machine slept for too long, for
 * example, serves no stream any more.
 */

import type { Account } from '../../account/account.ts';
import { friendlyBytes } from '../../base/friendly-bytes.ts';
import { timeText } from '../../base/go-time.ts';
import { clientInfoOf } from '../../connection/client-info.ts';
import type { Connection } from '../../connection/connection.ts';
import { requesterIn } from '../../deliver/service-imports.ts';
import { ApiDispatch } from '../../jetstream/api/dispatch.ts';
import { SystemApi } from '../../jetstream/api/system-api.ts';
import { ClusterClock } from '../../jetstream/context/cluster-clock.ts';
import type { JetStreamHost } from '../../jetstream/context/jetstream-host.ts';
import type { ApiRequest } from '../../jetstream/local/api-listener.ts';
import { JetStream } from '../../jetstream/local/jetstream.ts';
import { keptLists } from '../../jetstream/local/lists/kept-lists.ts';
import type { JetStreamClusterHost } from '../../jetstream/meta/cluster-host.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import * as lateCluster from '../../jetstream/meta/jetstream-cluster.ts';
import { DamageScan } from '../../jetstream/recovery/damage-scan.ts';
import { DeletedStreams } from '../../jetstream/recovery/deleted-streams.ts';
import { recoveryHandler, recoveryRequestOf } from '../../jetstream/recovery/late-recovery.ts';
import * as lateCopy from '../../jetstream/replication/complete-copy.ts';
import { doubtAllReplicas } from '../../jetstream/stream/forgotten-removals.ts';
import { formatDuration } from '../../options/duration.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { DiskWatch } from '../../platform/files/disk-watch.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { makeTempDirectory, removeTempDirectory } from '../../platform/files/temp-directory.ts';
import { memoryLimitOf } from '../../platform/memory/memory-limit.ts';
import type { Platform } from '../../platform/platform.ts';
import { within } from '../../platform/waits.ts';
import { inTurns, workTurns } from '../../platform/work-turns.ts';
import { openCommitter } from '../../store/commit/open-committer.ts';
import type { StoreLock } from '../../store/lock/store-lock.ts';
import { doubtAllGroups } from '../../store/raft/doubt-all-groups.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isOneOfMany, mayExtendHub, sharesJetStream } from '../logins/account-rules.ts';
import { isOperatorMode } from '../logins/is-operator-mode.ts';
import type { Server } from '../server.ts';
import { refuseDroppedStore } from './dropped-store.ts';
import { JetStreamAccounts } from './jetstream-accounts.ts';
import { hasJetStream } from './jetstream-domains.ts';
import {
  checkClustering,
  convertKeys,
  isTemporaryByDefault,
  jetStreamLimits,
  lockStoreOf,
  logJetStreamBanner,
  logMemoryLimit,
  logReplicatedDurability,
  prepareStore,
  storeDirectory,
  syncsAlways,
} from './jetstream-start.ts';
import { JetStreamStartError } from './jetstream-start-error.ts';
import { JetStreamStorageWatch } from './jetstream-storage-watch.ts';
import { openOffload, reloadOffload } from './late-offload.ts';
import { whyLeafNodeRunsAlone } from './lone-leaf-node.ts';
import { refuseOldLayouts } from './old-layouts.ts';
import { ServerDeclarations } from './server-declarations.ts';

/** The most unknown accounts on disk that are looked up. */
const lookupsMax = 10_000;
const hangCheckMs = 250;

export class ServerJetStream {
  private readonly server: Server;
  private readonly platform: Platform;
  private readonly accounts: JetStreamAccounts;
  private readonly declarations = new ServerDeclarations();
  /** Without a `store_dir` the store is in a new folder, which goes with the server. */
  private readonly storeIsOurs: boolean;
  private ownStoreDir: string | undefined;
  private jetstream: JetStream | undefined;
  private lock: StoreLock | undefined;
  private stopping: Promise<void> | undefined;
  private watch: JetStreamStorageWatch | undefined;
  private loggedDurability = 'synced';
  /** One change after the other. */
  private changing: Promise<void> = Promise.resolve();

  constructor(server: Server, platform: Platform, storeIsOurs: boolean) {
    this.server = server;
    this.platform = platform;
    this.storeIsOurs = storeIsOurs;
    this.accounts = new JetStreamAccounts(server, platform.disk, () => this.jetstream);
  }

  /** Undefined while JetStream is off. */
  get current(): JetStream | undefined {
    return this.jetstream;
  }

  /** Rejects with JetStreamStartError. */
  async start(): Promise<void> {
    const { server } = this;
    if (!server.options.jetstream.enabled) return;
    if (hasJetStream(server.systemAccount)) {
      throw new JetStreamStartError('Not allowed to enable JetStream on the system account');
    }
    await this.open().catch((error: Error) => {
      throw new JetStreamStartError(`Can't start JetStream: ${error.message}`, { cause: error });
    });
    await this.fetchStoredAccounts();
    const error = this.jetstream && (await this.declarations.follow(this.jetstream, true));
    if (error !== undefined)
      throw new JetStreamStartError(`The check of the declarations failed: ${error}`);
  }

  private async open(): Promise<void> {
    const { clock, logger } = this.server;
    logger.notice('Starting JetStream');
    const beganMs = clock.monotonicMs();
    try {
      await this.openNow();
    } catch (error) {
      await this.unlock();
      throw error;
    } finally {
      const tookNs = BigInt(Math.round((clock.monotonicMs() - beganMs) * 1e6));
      logger.notice(`Took ${formatDuration(tookNs)} to start JetStream`);
    }
  }

  private async openNow(): Promise<void> {
    const { server, platform } = this;
    const { logger, options } = server;
    checkClustering(options, logger);
    const storeDir = this.storeDirectory();
    await refuseDroppedStore(platform.disk, options, storeDir);
    if (isTemporaryByDefault(options, storeDir)) {
      logger.warn('Temporary storage directory used, data could be lost on system reboot');
    }
    // The folder is needed to find the free space. A failure to create it is reported below.
    await makeDirectory(platform.disk, storeDir, 0o700).catch(() => {});
    logMemoryLimit(logger, options, platform.processStats);
    const limits = jetStreamLimits(options, platform, storeDir);
    const { maxMemory, maxStore, dynamicStore } = limits;
    if (options.jetstream.maxMemory <= 0n || options.jetstream.maxStore <= 0n) {
      const sizes = `${friendlyBytes(maxMemory)} memory, ${friendlyBytes(maxStore)} disk`;
      logger.debug(`JetStream creating dynamic configuration - ${sizes}`);
    }
    await prepareStore(platform, storeDir);
    await refuseOldLayouts(platform.disk, storeDir, options.mqtt.port !== 0);
    const lock = await lockStoreOf(platform, storeDir, logger);
    this.lock = lock;
    lock.onLost = (error) => void this.loseStore(error);
    logJetStreamBanner(logger, options, storeDir, limits);
    logger.debug('  Exports:');
    logger.debug('     $JS.API.>');
    const { clock, timers, scheduler, random } = platform;
    const diskWatch = new DiskWatch(lock.disk);
    const { disk } = diskWatch;
    const isClustered = await this.isClustered(disk, storeDir);
    const committer = await openCommitter({
      disk,
      clock,
      timers,
      scheduler,
      random,
      logger,
      directory: storeDir,
      availableBytes: platform.machine.availableBytes(storeDir),
      mode: syncsAlways(options) ? 'always' : 'interval',
      syncIntervalMs: Number(options.jetstream.syncIntervalNs) / 1e6,
      hasWitness: isClustered && syncsAlways(options),
      onLoss: async () => {
        if ((await doubtAllGroups(disk, storeDir)) === 0) return;
        await doubtAllReplicas(disk, storeDir);
        logger.error(
          'JetStream may have lost entries or votes that this server confirmed to its Raft groups. Until a group has caught up, ' +
            'it elects a leader only with a majority of the other servers, or with the votes of all servers',
        );
      },
    });
    await convertKeys(server, { committer, disk: committer.disk ?? disk, random, storeDir });
    const clusterClock = isClustered ? new ClusterClock(clock) : undefined;
    // Wraps the cluster's clock, which would treat a jump as a fault.
    const hostClock = server.controls?.shift(clusterClock ?? clock) ?? clusterClock ?? clock;
    const jetstream = new JetStream(this.host(committer.disk ?? disk, hostClock), {
      committer,
      storeDir,
      maxMemory,
      maxStore,
      memoryLimit: memoryLimitOf(platform),
      syncsAlways: syncsAlways(options),
    });
    await jetstream.backupTimes.load();
    if (clusterClock !== undefined) await this.openCluster(jetstream, clusterClock);
    else serveAlone(jetstream);
    await openOffload(jetstream, platform, server.network).catch(async (error: unknown) => {
      await jetstream.close();
      throw error;
    });
    this.watch = new JetStreamStorageWatch(jetstream, diskWatch);
    jetstream.dynamicStore = dynamicStore;
    this.jetstream = jetstream;
    this.logDurability();
    server.setJetStreamEnabled(true);
    server.accounts.mapAgain();
    const failure = await this.change(() => this.accounts.applyAll());
    if (failure !== undefined) {
      this.jetstream = undefined;
      this.watch.close();
      await jetstream.close();
      throw new Error(accountsError(failure));
    }
    jetstream.dynamicStore = false;
    clusterOf(jetstream)?.start();
    jetstream.offload?.start();
    jetstream.deletedStreams?.watch();
    jetstream.damageScan = new DamageScan(jetstream);
    if (!dynamicStore) return;
    const ofUsed = () => Math.floor(jetstream.usedStore / 4) * 3;
    jetstream.maxStore += ofUsed();
    jetstream.measureMaxStore = () =>
      jetStreamLimits(options, platform, storeDir).maxStore + ofUsed();
  }

  private logDurability(): void {
    const { options, logger } = this.server;
    const { durability = 'synced' } = options.jetstream;
    if (this.jetstream === undefined || durability === this.loggedDurability) return;
    this.loggedDurability = durability;
    logReplicatedDurability(logger, options, {
      isClustered: clusterOf(this.jetstream) !== undefined,
      hasBootId: this.platform.machine.bootId?.() !== undefined,
    });
  }

  private async isClustered(disk: Disk, storeDir: string): Promise<boolean> {
    const { options, logger } = this.server;
    if (isOneOfMany(options) || !sharesJetStream(options)) return isOneOfMany(options);
    const why = await whyLeafNodeRunsAlone(options, disk, storeDir);
    if (why !== undefined)
      logger.warn(`JetStream does not extend the JetStream of the hub: ${why}`);
    return why === undefined;
  }

  private async openCluster(jetstream: JetStream, clock: ClusterClock): Promise<void> {
    try {
      const mountId = await this.platform.machine.mountId?.(jetstream.storeDir);
      await lateCluster.JetStreamCluster.open(jetstream, this.clusterHost(clock, mountId));
    } catch (error) {
      await jetstream.close();
      throw error;
    }
  }

  /** The store, if it is in a temporary folder by default. That of an embedded server is meant to be. */
  get temporaryStore(): string | undefined {
    const storeDir = this.current?.storeDir;
    if (storeDir === undefined || this.storeIsOurs) return undefined;
    return isTemporaryByDefault(this.server.options, storeDir) ? storeDir : undefined;
  }

  private storeDirectory(): string {
    const { options } = this.server;
    if (options.storeDir !== '' || !this.storeIsOurs) {
      return storeDirectory(options, this.platform.machine);
    }
    this.ownStoreDir ??= this.server.controls?.temporaryStore();
    if (this.ownStoreDir === undefined) {
      const directory = makeTempDirectory('tnatsd-');
      this.ownStoreDir = directory;
      this.server.onShutdown(() => removeTempDirectory(directory));
    }
    return `${this.ownStoreDir}/jetstream`;
  }

  /** In operator mode, fetches the accounts that have streams here, whether or not a client connects to them. */
  private async fetchStoredAccounts(): Promise<void> {
    const { server, jetstream } = this;
    if (jetstream === undefined || !isOperatorMode(server.options)) return;
    const names = await this.platform.disk.readdir(jetstream.storeDir);
    for (const name of names.slice(0, lookupsMax)) {
      if (!name.startsWith('.') && server.accounts.get(name) === undefined) {
        await server.accounts.lookup(name);
      }
    }
    await this.change(() => this.accounts.findUnserved());
  }

  // ---- changes ----

  /** The options, or the accounts, have changed. */
  async reload(): Promise<void> {
    const { server } = this;
    const { enabled } = server.options.jetstream;
    if (!enabled && this.jetstream !== undefined) {
      await this.disable();
    } else if (enabled && this.jetstream === undefined && !server.shuttingDown) {
      server.logger.notice('Restarting JetStream');
      await this.open().catch((error: Error) => {
        server.logger.warn(`Can't start JetStream: ${error.message}`);
      });
    } else if (enabled) await this.unlessDiskHangs(this.applyAccounts());
    if (this.jetstream !== undefined) reloadOffload(this.jetstream);
    this.jetstream?.deletedStreams?.watch();
    this.logDurability();
    await inTurns(workTurns(server.scheduler), server.accounts.mapAgainInPieces());
    if (server.shuttingDown) return;
    if (this.jetstream !== undefined)
      await this.unlessDiskHangs(this.declarations.follow(this.jetstream, false));
  }

  /** The work goes on when the disk is back. The next reload, which may revoke a login, must not wait for that. */
  private async unlessDiskHangs(work: Promise<unknown>): Promise<void> {
    const done = work.then(() => true);
    while (!(await within(this.platform.timers, hangCheckMs, done)))
      if (this.jetstream?.hangError !== undefined) return;
  }

  /** All accounts, as their specifications have them now. */
  async applyAccounts(): Promise<void> {
    const error = await this.accounts.applyAll();
    if (error !== undefined) this.server.logger.error(accountsError(error));
  }

  /** One account whose JWT came, changed or went. */
  async applyAccount(account: Account): Promise<void> {
    const error = await this.accounts.use(account);
    const { jetstream } = this;
    if (jetstream !== undefined) {
      jetstream.listenInAccount(account);
      if (jetstream.account(account.name) !== undefined) {
        jetstream.unserved = jetstream.unserved.filter((one) => one.account !== account.name);
      }
    }
    if (error === undefined) return;
    const { name } = account;
    this.server.logger.error(`Error configuring jetstream for account [${name}]: ${error}`);
    account.incomplete = true;
  }

  stop(): Promise<void> {
    this.stopping ??= this.stopNow().finally(() => {
      this.stopping = undefined;
    });
    return this.stopping;
  }

  private async stopNow(): Promise<void> {
    await this.changing;
    const { jetstream } = this;
    if (jetstream === undefined) return;
    const { logger } = this.server;
    logger.notice('Initiating JetStream Shutdown...');
    this.watch?.close();
    this.declarations.close();
    if (!jetstream.isClustered) await keptLists(jetstream.host).finish();
    try {
      await jetstream.close();
    } finally {
      await this.unlock();
    }
    this.jetstream = undefined;
    logger.notice('JetStream Shutdown');
  }

  private async unlock(): Promise<void> {
    const { lock } = this;
    this.lock = undefined;
    await lock?.release();
  }

  /** Another process writes to the store, so this server must stop writing. */
  private async loseStore({ message }: Error): Promise<void> {
    this.server.logger.error(`JetStream is off: ${message}`);
    await this.disable();
    this.server.accounts.mapAgain();
  }

  private async disable(): Promise<void> {
    this.server.setJetStreamEnabled(false);
    await this.stop();
  }

  private change<T>(action: () => Promise<T>): Promise<T> {
    const done = this.changing.then(action);
    this.changing = done.then(
      () => {},
      () => {},
    );
    return done;
  }

  private clusterHost(clock: ClusterClock, mountId: string | undefined): JetStreamClusterHost {
    const { server } = this;
    const { links, accounts } = server;
    const hubs = () => links.leafNodes?.systemHubs() ?? [];
    return {
      clock,
      bootId: this.platform.machine.bootId?.(),
      mountId,
      busyMs: () => this.platform.processStats.busyMs?.() ?? 0,
      get clusterName() {
        return server.clusterName;
      },
      routedServers: () =>
        [...(links.routes?.table.firsts() ?? [])].map(({ link, info }) => ({
          name: link.remoteName,
          hasJetStream: info.jetstream === true,
        })),
      listedRoutes: () => links.listedRoutes(),
      dialAgain: (address) => links.routes?.dialAgain(address),
      otherClusters: () => server.otherClusters ?? [],
      mayExtend: mayExtendHub(server.options),
      hubDomains: () => hubs().map(({ remoteDomain }) => remoteDomain),
      extendOverHubs: () => {
        for (const hub of hubs()) hub.release?.();
      },
      routesOf: (account) =>
        [...(links.routes?.table.carriers(account) ?? [])].map(({ connection }) => connection),
      lookUpAccount: async (name) => accounts.lookup(name),
      disable: () => void this.loseStore(new Error('this server was removed from its cluster')),
    };
  }

  /** `disk` is a view that includes all committed writes. */
  private host(disk: Disk, clock: Clock): JetStreamHost {
    const { server, platform } = this;
    const { timers, scheduler, random } = platform;
    const { logger, deliverer, serverName } = server;
    // Describes the requester for the requests that streams make for their sources.
    const start = timeText(server.startMs);
    return {
      clock,
      timers,
      scheduler,
      random,
      disk,
      logger,
      deliverer,
      serverName,
      serverId: server.identity.serverId,
      releaseMemory: () => platform.machine.releaseMemory(),
      availableBytes: (path) => platform.machine.availableBytes(path),
      get options() {
        return server.options;
      },
      get systemAccount() {
        return server.systemAccount;
      },
      account: (name: string) => server.accounts.get(name),
      accounts: () => server.accounts.all(),
      publishSystem: (subject, build) =>
        server.events?.publisher.publishEvent(wireSubject(subject), build),
      clientInfo: (connection: Connection | undefined, account) =>
        connection === undefined
          ? { start, acc: account.name, server: serverName, kind: 'JetStream' }
          : { ...clientInfoOf(connection, true), jwt: undefined },
    };
  }
}

function serveAlone(jetstream: JetStream): void {
  const dispatch = new ApiDispatch(jetstream);
  const system = new SystemApi(jetstream, dispatch);
  const { host } = jetstream;
  jetstream.completeCopy = (account, copy) => lateCopy.completeCopy(account, copy);
  jetstream.deletedStreams = new DeletedStreams(jetstream);
  const processOfAccount = (request: ApiRequest): void => {
    const recovery = recoveryRequestOf(request);
    if (recovery === undefined) dispatch.process(request);
    else dispatch.start(recoveryHandler(recovery), request);
  };
  jetstream.processRequest = (request) => {
    if (request.account !== host.systemAccount) return processOfAccount(request);
    // Accounts of a leaf node that was to extend its hub ask through the system account.
    const client = sharesJetStream(host.options) ? requesterIn(request.header) : undefined;
    const account = client && host.account(client.svc || client.acc || '');
    return client && account
      ? processOfAccount({ ...request, account, client })
      : system.process(request);
  };
}

function accountsError(error: string): string {
  return `Error enabling jetstream on configured accounts: ${error}`;
}
