/**
 * A simulated cluster with workloads and all checkers. A script, written or drawn from the seed, says when clients work
 * and what goes wrong; `settle` ends all faults, waits for the cluster to heal, and judges.
 */

import { balanceRules } from '../../../src/jetstream/meta/balance/balance-rules.ts';
import { snapshotLimits } from '../../../src/jetstream/replication/driver/group-snapshots.ts';
import { storeSizes } from '../../../src/store/sizes.ts';
import { ClusterBucket, offloadBlock } from '../../offload/cluster-bucket.ts';
import { working } from '../../offload/sim-s3.ts';
import {
  SimJsCluster,
  type SimJsClusterOptions,
} from '../../replication/harness/sim-js-cluster.ts';
import type { Costs, SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { workersOfSeed } from '../sim-workers.ts';
import { damagedNodes } from './damage.ts';
import { DeliveryWatch } from './delivery-watch.ts';
import { actAsThousands } from './eager-sleep.ts';
import { type Checker, Findings } from './findings.ts';
import { describeGroups, healthErrorOf, leaderlessOf } from './health.ts';
import { offloadAilmentOf } from './offloading.ts';
import { Patches } from './patches.ts';
import { RaftWatch } from './raft-watch.ts';
import { copiesOf, differenceOf, driftOf, streamsOf } from './replicas.ts';
import { Users } from './users.ts';
import { type Workload, type WorkloadName, workloads } from './workloads.ts';

export interface TrialSetup extends SimJsClusterOptions {
  readonly workloads: readonly WorkloadName[];
  /** Of all streams; three replicas in files if left out. */
  readonly stream?: object;
  /** A snapshot is due after so many. */
  readonly snapshotEntries?: number;
  /** Groups sleep as soon as they are at rest, and wait for their turns as they do among thousands. */
  readonly sleepsEagerly?: boolean;
  /** Replaces numbers of the balancer. */
  readonly balanceRules?: Partial<typeof balanceRules>;
  /** Streams are offloaded, with these sizes in the store. */
  readonly offloadSizes?: Partial<typeof storeSizes>;
  /** Of the servers' clocks, in their order. */
  readonly drifts?: readonly number[];
  /** Of every machine. */
  readonly costs?: Costs | undefined;
  /** Replicas are made to differ, and may say so. */
  readonly mayDiffer?: boolean;
  readonly onLine?: ((line: string) => void) | undefined;
}

export interface TrialResult {
  readonly problems: readonly string[];
  readonly story: readonly string[];
  /** The groups of all servers in the end. */
  readonly tail: readonly string[];
  readonly acknowledged: number;
  readonly elections: number;
  /** Steps of members that went to the early log. */
  readonly earlyWrites: number;
  /** Messages that were delivered before their entry was committed. */
  readonly earlyDeliveries: number;
  /** Moves of replicas that the balancer has begun. */
  readonly moves: number;
  /** The size of the messages that are only in the bucket in the end, counted for each replica. */
  readonly offloadedBytes: number;
  readonly simulatedMs: number;
  readonly hash: string;
}

/** An election takes up to 9 s, and may fail once. */
const leadersMsMax = 20_000;
/** Mirrors and sources wait ever longer between their tries. */
const healMsMax = 120_000;
const lookMs = { first: 100, most: 2000 } as const;

export class Trial {
  readonly cluster: SimJsCluster;
  readonly users: Users;
  readonly bucket: ClusterBucket | undefined;
  readonly findings = new Findings();
  /** The operator must change nothing now. */
  isSettling = false;
  /** Servers that do not come back. */
  readonly retired = new Set<SimJsNode>();
  private readonly story: string[] = [];
  private readonly loads: Workload[] = [];
  private underWay: Promise<unknown>[] = [];

  private constructor(setup: TrialSetup) {
    const workers = process.env.TNATSD_IO_WORKERS ? workersOfSeed(setup.seed ?? 1) : undefined;
    const block =
      setup.offloadSizes && offloadBlock(setup.jetstream?.includes('key:') ? 'key: other' : '');
    const jetstream = [setup.jetstream ?? '', ...(block ? [block] : [])].join('\n');
    this.cluster = new SimJsCluster({ ...setup, jetstream, workers });
    this.bucket = block ? new ClusterBucket(this.cluster.platform) : undefined;
    for (const node of this.cluster.nodes) this.bucket?.serve(node);
    this.cluster.platform.trace.onLine ??= setup.onLine;
    for (const [i, node] of this.cluster.nodes.entries()) node.drift = setup.drifts?.[i] ?? 0;
    for (const node of this.cluster.nodes) node.costs = setup.costs ?? node.costs;
    this.users = new Users(this.cluster, this.findings, { num_replicas: 3, ...setup.stream });
    this.users.offloads = this.bucket !== undefined;
  }

  /** One at a time in a process. Settles after the script. */
  static async play(
    setup: TrialSetup,
    script: (trial: Trial) => Promise<void>,
  ): Promise<TrialResult> {
    const trial = new Trial(setup);
    const { cluster, findings, story, users } = trial;
    const patches = new Patches();
    const watch = new RaftWatch(patches, findings);
    const deliveries = new DeliveryWatch(patches, findings, cluster.nodes);
    const crash = (error: Error): void => cluster.time.fail(error);
    patches.assign(snapshotLimits, { entries: setup.snapshotEntries ?? snapshotLimits.entries });
    if (setup.sleepsEagerly) actAsThousands(patches);
    patches.assign(balanceRules, setup.balanceRules ?? {});
    patches.assign(storeSizes, setup.offloadSizes ?? {});
    process.on('unhandledRejection', crash);
    try {
      await trial.begin(setup);
      await script(trial);
      await trial.settle();
    } catch (error) {
      findings.problems.push((error as Error).stack ?? String(error));
    }
    trial.checkLogs(setup);
    cluster.time.fail(new Error('the trial is over'));
    await new Promise(setImmediate);
    process.off('unhandledRejection', crash);
    patches.undo();
    return {
      problems: findings.problems,
      story,
      tail: describeGroups(cluster),
      acknowledged: users.acknowledged,
      elections: watch.elections,
      earlyWrites: watch.earlyWrites,
      earlyDeliveries: deliveries.early,
      moves: cluster.nodes
        .flatMap(({ log }) => log)
        .filter((line) => line.includes('Balancer moves a replica')).length,
      offloadedBytes: cluster.nodes
        .flatMap(streamsOf)
        .reduce((sum, { offload }) => sum + (offload?.status().offloadedBytes ?? 0), 0),
      simulatedMs: Math.round(cluster.time.nowMs()),
      hash: cluster.platform.trace.hash,
    };
  }

  private async begin(setup: TrialSetup): Promise<void> {
    await this.cluster.form();
    for (const name of setup.workloads) this.loads.push(await workloads[name](this.users));
    await this.reach('heals', () => healthErrorOf(this.cluster));
  }

  /** Servers mend by themselves what the other checkers look for. That they had to is a finding. */
  private checkLogs({ mayDiffer }: TrialSetup): void {
    for (const node of this.cluster.nodes) {
      const { name, log } = node;
      for (const line of log) {
        if (/assertion failed|cannot follow its leader/.test(line))
          this.findings.add('raft', `${name} ${line}`);
        if (!damagedNodes.has(node) && line.includes('is damaged on this server'))
          this.findings.add('replicas', `${name} ${line}`);
        if (mayDiffer !== true && / differs (from|between) /.test(line))
          this.findings.add('replicas', `${name} ${line}`);
      }
    }
  }

  get hasFailed(): boolean {
    return this.findings.problems.length > 0;
  }

  tell(text: string): void {
    this.story.push(`${this.cluster.time.nowMs().toFixed(0)} ms: ${text}`);
    this.cluster.platform.time.note(`TRIAL ${text}`);
  }

  /** Goes on beside the script, until `settle` at most. */
  meanwhile(work: Promise<unknown>): void {
    this.underWay.push(work.catch((error: Error) => this.cluster.time.fail(error)));
  }

  /** All workloads send something. */
  burst(): void {
    for (const load of this.loads) this.meanwhile(load.burst());
  }

  async work(bursts: number): Promise<void> {
    for (let i = 0; i < bursts; i++) {
      this.burst();
      await this.cluster.sleep(30);
    }
  }

  /** A difference that stays for a while is not one of timing. */
  async checkDrift(): Promise<void> {
    for (const name of this.users.streams.keys()) {
      const drift = driftOf(this.cluster, name);
      if (drift === undefined) continue;
      await this.cluster.sleep(3000);
      if (driftOf(this.cluster, name) === drift) this.findings.add('replicas', drift);
    }
  }

  async endFaults(): Promise<void> {
    const { cluster } = this;
    cluster.heal();
    if (this.bucket !== undefined) this.bucket.service = working;
    this.bucket?.services.clear();
    for (const node of cluster.nodes) {
      node.resume();
      node.mendDisk();
    }
    const down = cluster.others(...this.retired).filter(({ isUp }) => !isUp);
    await Promise.all(down.map((node) => node.start()));
  }

  async settle(): Promise<void> {
    if (this.hasFailed) return;
    this.isSettling = true;
    await this.healAndCheck();
    this.isSettling = false;
  }

  private async healAndCheck(): Promise<void> {
    const { cluster, users } = this;
    this.tell('all faults end');
    await this.endFaults();
    await Promise.all(this.underWay.splice(0));
    if (!(await this.reach('heals', () => leaderlessOf(cluster), leadersMsMax))) return;
    if (!(await this.reach('assets', () => this.missingStream()))) return;
    if (!(await this.reach('heals', () => healthErrorOf(cluster)))) return;
    if (this.bucket !== undefined) await this.reach('offload', () => offloadAilmentOf(this));
    for (const one of users.consumers) await this.reach('consumers', () => users.drain(one));
    for (const { awaits } of this.loads)
      if (awaits) await this.reach(awaits.checker, awaits.missing);
    for (const name of users.streams.keys()) {
      await this.reach('replicas', () => cluster.time.drive(differenceOf(copiesOf(cluster, name))));
    }
    for (const load of this.loads) await load.check?.();
    for (const consumer of users.consumers) consumer.check();
    await this.reach('heals', () => healthErrorOf(cluster));
  }

  /** Long enough for the servers to compare all their replicas, and to believe a difference. */
  async awaitChecks(): Promise<void> {
    await this.cluster.sleep(40_000);
  }

  private missingStream(): string | undefined {
    const name = [...this.users.streams.keys()].find(
      (one) => copiesOf(this.cluster, one).length === 0,
    );
    return name && `no server has ${name}`;
  }

  /** Waits until nothing is `missing`. False: in vain, which is a finding. */
  async reach(
    checker: Checker,
    missing: () => string | undefined | Promise<string | undefined>,
    limitMs = healMsMax,
  ): Promise<boolean> {
    const { cluster } = this;
    const endMs = cluster.time.nowMs() + limitMs;
    for (let waitMs: number = lookMs.first; ; waitMs = Math.min(2 * waitMs, lookMs.most)) {
      const what = await missing();
      if (what === undefined) return true;
      if (cluster.time.nowMs() > endMs) {
        this.findings.add(checker, what);
        return false;
      }
      await cluster.sleep(waitMs);
    }
  }
}
