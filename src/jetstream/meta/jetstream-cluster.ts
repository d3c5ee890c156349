/**
 * JetStream of a server that is one of many. The meta group (group/) agrees on which streams and consumers there are and
 * where. Its leader checks and proposes changes (assign/, place/, peers/), and every server runs what is assigned to it
 * (assets/, reconcile/). API requests reach all servers; one of them answers (cluster-api.ts).
 *
 * Life: `open`, then the accounts recover their streams, which serve nobody yet, then `start`. At the end `stop` while
 * the routes are open, then the streams stop, then `close`.
 */

import { errorText } from '../../base/error-text.ts';
import { nameHash } from '../../base/name-hash.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { Waits } from '../../platform/waits.ts';
import type { PeerId } from '../../raft/words.ts';
import { cacheIdOf } from '../../store/raft/early-format.ts';
import { Condition } from '../context/condition.ts';
import type { ClusterHooks } from '../local/cluster-hooks.ts';
import type { JetStream } from '../local/jetstream.ts';
import { CheckExchange } from '../replication/check/check-exchange.ts';
import { AccountTransports } from '../replication/driver/account-transports.ts';
import { RaftGroups } from '../replication/driver/raft-groups.ts';
import { SubjectTransport } from '../replication/driver/raft-transport.ts';
import { AssetInfos } from './assets/asset-infos.ts';
import { LocalAssets } from './assets/local-assets.ts';
import { streamCaughtUp } from './assets/stream-caught-up.ts';
import { Adoptions } from './assign/adoption.ts';
import { MemberRequests } from './assign/member-requests.ts';
import { UnfinishedRestores } from './assign/unfinished-restores.ts';
import { ClockWatch } from './clock/clock-watch.ts';
import { ClusterApi } from './cluster-api.ts';
import type { ClusterContext } from './cluster-context.ts';
import type { JetStreamClusterHost } from './cluster-host.ts';
import { clusters } from './cluster-of.ts';
import type { ClusterPart } from './cluster-part.ts';
import { ClusterResponses } from './cluster-responses.ts';
import { CrashWatch } from './crash-watch.ts';
import { FullDisks } from './full-disks.ts';
import { createdNsOf } from './group/asset-id.ts';
import { expectedServers, listedServers } from './group/census.ts';
import { FirstElection } from './group/first-election.ts';
import { HubExtension } from './group/hub-extension.ts';
import { LeaderWait } from './group/leader-wait.ts';
import { MetaGroup } from './group/meta-group.ts';
import { UnknownStreams } from './group/unknown-streams.ts';
import { Handovers } from './handovers.ts';
import { LeaderLog } from './leader-log.ts';
import { PossibleLosses } from './loss/possible-losses.ts';
import { StoreProgress } from './loss/store-progress.ts';
import { StreamCreations } from './loss/stream-creations.ts';
import { ClusterPeers } from './peers/cluster-peers.ts';
import { reportUntilCurrent } from './peers/comeback.ts';
import { RememberedPeers } from './place/remembered-peers.ts';
import { Questions } from './questions.ts';
import { Readers } from './readers/readers.ts';
import { SharedUsage } from './shared-usage.ts';
import { cutOffError } from './status/cut-off.ts';
import { EndedServers } from './status/ended-servers.ts';

export class JetStreamCluster implements ClusterContext {
  readonly js: JetStream;
  readonly host: JetStreamClusterHost;

  readonly self: string;
  readonly system: InternalClient;
  readonly groups: RaftGroups;
  readonly transports: AccountTransports;
  readonly meta: MetaGroup;
  readonly assets: LocalAssets;
  readonly infos: AssetInfos;
  readonly responses: ClusterResponses;
  readonly questions: Questions;
  readonly delays: Waits;
  readonly changes: Condition;
  readonly checks: CheckExchange;
  readonly unknownStreams: UnknownStreams;
  readonly creations: StreamCreations;
  readonly losses: PossibleLosses;
  readonly progress: StoreProgress;
  readonly handovers: Handovers;
  readonly readers: Readers;
  readonly usage: SharedUsage;
  readonly fullDisks: FullDisks;
  readonly crashes: CrashWatch;
  readonly ended: EndedServers;
  readonly clockWatch: ClockWatch;
  /** Undefined: it is no leaf node that may be a part of its hub's JetStream. */
  readonly extension: HubExtension | undefined;
  readonly remembered: RememberedPeers;
  /** These two are set by `open`. */
  peers!: ClusterPeers;
  api!: ClusterApi;
  /** Set by `start`. */
  leaderWait: LeaderWait | undefined;
  isStopped = false;
  private readonly parts: ClusterPart[] = [];

  private constructor(js: JetStream, host: JetStreamClusterHost) {
    const { clock, timers, scheduler, random, logger, disk, systemAccount } = js.host;
    const { committer, storeDir, encryption } = js;
    this.js = js;
    this.remembered = new RememberedPeers(committer, systemAccount.name);
    this.host = host;
    this.self = nameHash(js.host.serverName);
    this.system = new InternalClient(js.host.deliverer, systemAccount);
    const transport = new SubjectTransport(this.system, random);
    this.groups = new RaftGroups({
      clock,
      timers,
      scheduler,
      random,
      logger,
      disk,
      committer,
      storeDir,
      encryption,
      transport,
      pulsing: {
        system: this.system,
        // A pulse may arrive while the cluster is being opened.
        sendsPulses: (peer) =>
          this.peers?.table.hasFeature(peer, 'sleep') &&
          this.meta.group.core.members.peers.includes(peer),
      },
      awaitsPeer: (peer) => this.progress.awaits(peer),
      self: this.self,
      accountName: systemAccount.name,
      earlySetting:
        host.bootId === undefined
          ? undefined
          : {
              boot: cacheIdOf(host.bootId, host.mountId),
              isOn: () => js.host.options.jetstream.durability === 'replicated',
            },
    });
    this.transports = new AccountTransports(js.host, transport);
    this.delays = this.add(new Waits(timers));
    this.changes = new Condition(js.host);
    this.questions = this.add(new Questions(this.system, js.host));
    this.checks = this.add(new CheckExchange(this.self, this.system, timers));
    this.responses = new ClusterResponses(this);
    this.meta = new MetaGroup(this);
    this.assets = new LocalAssets(this);
    this.infos = new AssetInfos(this);
    this.unknownStreams = this.add(new UnknownStreams(this));
    this.creations = this.add(new StreamCreations(this));
    this.losses = this.add(new PossibleLosses(this));
    this.progress = this.add(new StoreProgress(this));
    this.handovers = this.add(new Handovers(this));
    this.readers = this.add(new Readers(this));
    this.usage = this.add(new SharedUsage(this));
    this.fullDisks = this.add(new FullDisks(this));
    const isRouted = (name: string) => host.routedServers().some((one) => one.name === name);
    const isMember = (peer: PeerId) => this.meta.group.core.members.peers.includes(peer);
    this.ended = new EndedServers({ delays: this.delays, isMember, isRouted });
    this.crashes = new CrashWatch({
      self: this.self,
      system: this.system,
      clock,
      logger,
      delays: this.delays,
      groups: () => this.groups.all.values(),
      isRouted,
    });
    this.clockWatch = this.add(new ClockWatch(this));
    this.extension = host.mayExtend ? this.add(new HubExtension(this)) : undefined;
    this.add(new MemberRequests(this));
    this.add(new UnfinishedRestores(this));
    this.add(new Adoptions(this));
    this.add(new LeaderLog(this));
  }

  /** Makes it the cluster of `js`. Rejects with the error of the disk. */
  static async open(js: JetStream, host: JetStreamClusterHost): Promise<JetStreamCluster> {
    const cluster = new JetStreamCluster(js, host);
    try {
      await cluster.groups.recover();
      await cluster.assets.groupFolders.find();
      await cluster.remembered.open(js.host.disk, js.storeDir);
      await cluster.losses.open();
      await cluster.progress.open();
      await cluster.readers.open();
      await cluster.meta.open(expectedServers(listedServers(js.host.options, host.clusterName)));
      await cluster.extension?.open();
    } catch (error) {
      await cluster.stop();
      await cluster.close();
      throw error;
    }
    cluster.peers = new ClusterPeers(cluster);
    cluster.api = new ClusterApi(cluster, cluster.peers.handlers, cluster.fullDisks);
    js.cluster = hooksOf(cluster);
    js.deletedStreams = cluster.assets.deletedStreams;
    clusters.set(js, cluster);
    js.processRequest = (request) => cluster.api.process(request);
    return cluster;
  }

  get name(): string {
    return this.host.clusterName;
  }

  get cutOffError(): string | undefined {
    return cutOffError(this, (peer) => this.ended.has(peer));
  }

  get groupsPath(): string {
    return `${this.js.host.systemAccount.name}/_js_`;
  }

  add<Part extends ClusterPart>(part: Part): Part {
    this.parts.push(part);
    return part;
  }

  notify(event: (part: ClusterPart) => void): void {
    if (this.isStopped) return;
    for (const part of this.parts) event(part);
    this.changes.notify();
  }

  start(): void {
    const { logger } = this.js.host;
    const { group } = this.meta;
    if (this.isStopped) return;
    logger.notice('Starting JetStream cluster');
    logger.notice('Creating JetStream metadata controller');
    logger.notice(
      `JetStream cluster ${group.core.lastIndex === 0 ? 'bootstrapping' : 'recovering state'}`,
    );
    this.add(new FirstElection(this));
    const { questions, host, extension } = this;
    this.leaderWait = this.add(
      new LeaderWait({
        group,
        voters: this.meta.firstVoters,
        questions,
        host,
        extension,
        server: this.js.host,
      }),
    );
    if (extension !== undefined)
      logger.notice('Turning JetStream metadata controller Observer Mode on');
    this.js.host.deliverer.holds?.listen();
    group.drain = () => this.handovers.drainMeta();
    this.creations.start();
    this.progress.start();
    this.readers.start();
    group.start();
    void reportUntilCurrent(this);
    this.clockWatch.start();
    extension?.update();
    void this.leaderWait.run();
    this.fullDisks.reserve.start();
  }

  /** Called when an account has gained or lost JetStream, or its settings have changed. */
  onAccount(name: string): void {
    if (this.isStopped) return;
    this.transports.follow(name);
    this.usage.follow(name);
    this.assets.onAccount(name);
  }

  /** This server was removed from the cluster: it forgets the meta group, and keeps its streams on disk. */
  leave(): void {
    void this.stop()
      .then(() => this.meta.group.destroy())
      .catch((error: unknown) =>
        this.js.host.logger.error(`JetStream cluster state was not removed: ${errorText(error)}`),
      )
      .then(() => this.host.disable());
  }

  /** Stops starting new work, and transfers leadership to other servers. */
  async stop(): Promise<void> {
    this.notify((part) => part.stop?.());
    this.isStopped = true;
    this.changes.close();
    await this.groups.transferLeadership();
  }

  async close(): Promise<void> {
    await this.assets.groupFolders.idle();
    await this.fullDisks.reserve.stop();
    await this.groups.close();
    this.transports.close();
    this.system.close();
  }
}

function hooksOf(cluster: JetStreamCluster): ClusterHooks {
  const { meta, assets, infos, peers, usage } = cluster;
  return {
    knowsAll: (stream) => assets.knowsAll(stream),
    createdNs({ account, name }) {
      const assignment = meta.applied.stream(account.name, name);
      return assignment === undefined ? 0n : createdNsOf(assignment);
    },
    streamCaughtUp: (consumer) => streamCaughtUp(cluster, consumer),
    replacedMs({ stream, name, createdNs }) {
      const assignment = meta.applied.consumer(stream.account.name, stream.name, name);
      const assignedNs = assignment === undefined ? createdNs : createdNsOf(assignment);
      return assignedNs === createdNs ? undefined : Number(assignedNs / 1_000_000n);
    },
    onUnused: (consumer) => assets.onUnused(consumer),
    streamConfig: (account, stream) => meta.proposed.stream(account, stream)?.config,
    *streamConfigs(account) {
      for (const { config } of meta.proposed.streams(account)) yield config;
    },
    allHave: (feature) =>
      meta.group.core.members.peers.every((id) => peers.table.hasFeature(id, feature)),
    isSubjectTaken: (account, filters, except) =>
      meta.proposed.isSubjectTaken(account, filters, except),
    completeInfo: (stream, info) => infos.complete(stream, info),
    alternates({ account, name }, client) {
      const assignment = meta.applied.stream(account.name, name);
      return assignment && peers.infos.alternates(assignment, client);
    },
    consumersOf: (stream) => infos.consumersOf(stream),
    onAccountChange: (name) => usage.follow(name),
    async stop() {
      const saving = cluster.readers.save();
      await cluster.stop();
      await saving;
    },
    close: () => cluster.close(),
  };
}
