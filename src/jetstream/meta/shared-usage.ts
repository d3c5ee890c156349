/**
 * What accounts use of the whole cluster. Every server tells what it holds: soon after a change, and every few seconds
 * for servers that have started since. So a limit can be passed by what comes in a quarter of a second.
 */

import type { Timer } from '../../platform/clock.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { replicasOf } from '../config/consumer-rules.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { selectLimits, tierName, tiersToReport } from '../context/account-tiers.ts';
import { emptyUsage, type Usage, type UsageOfCluster } from '../local/account-usage.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { ClusterContext } from './cluster-context.ts';
import type { ClusterPart, LocalAsset } from './cluster-part.ts';
import { ExtraCopies } from './peers/extra-copies.ts';
import {
  decodeUsageReport,
  encodeUsageReport,
  type HeldBytes,
  type UsageReport,
} from './usage-report.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'system' | 'meta' | 'readers'>;

const pollEveryMs = 250;
/** Looks after which it is told again though nothing has changed. */
const repeatEvery = 6;

class AccountShares implements UsageOfCluster {
  readonly account: JsAccount;
  readonly sub: Subscription;
  readonly extra: ExtraCopies;
  /** By the id of the server. */
  readonly reports = new Map<string, UsageReport>();
  private readonly cluster: ClusterView;
  /** By tier: how much more it held in the cluster than all tiers here, when that was last counted. */
  private readonly beyond = new Map<string, HeldBytes>();
  private reported = '';

  constructor(cluster: ClusterView, account: JsAccount) {
    this.cluster = cluster;
    this.account = account;
    this.extra = new ExtraCopies(cluster.self, cluster.js.host.clock);
    this.sub = cluster.system.subscribe(this.subjectOf('*'), (subject, _reply, _header, bytes) => {
      const peer = subject.slice(subject.lastIndexOf('.') + 1);
      if (peer === cluster.self || !cluster.meta.group.core.members.peers.includes(peer)) return;
      const report = decodeUsageReport(bytes);
      if (report !== undefined) this.reports.set(peer, report);
      this.beyond.clear();
    });
  }

  private subjectOf(peer: string): string {
    return `$JSC.ARU.${this.account.account.wireName}.${peer}`;
  }

  notify(isRepeated: boolean): void {
    const { usage, apiTotal, apiErrors } = this.account;
    if (
      this.reported === '' &&
      usage.memory + usage.store + apiTotal === 0 &&
      !this.isUsedElsewhere
    )
      return;
    const now = `${usage.memory} ${usage.store} ${apiTotal}`;
    if (now === this.reported && !isRepeated && this.extra.isEmpty) return;
    this.reported = now;
    this.beyond.clear();
    const report = encodeUsageReport({ tiers: this.ownTiers(), apiTotal, apiErrors });
    this.cluster.system.publish(this.subjectOf(this.cluster.self), report);
  }

  /** Then others may remember what this server held before it started. */
  private get isUsedElsewhere(): boolean {
    return this.reports.size > 0;
  }

  private ownTiers(): Map<string, HeldBytes> {
    const { account, usage } = this.account;
    const limited = [...(account.spec?.jetstreamTiers?.keys() ?? [])];
    if (limited.length === 0) return new Map([['', this.heldHere('')]]);
    const names = tiersToReport(limited, (tier) => usage.here(tier).streams > 0);
    return new Map(names.map((tier) => [tier, this.heldHere(tier)]));
  }

  private heldHere(tier: string): HeldBytes {
    const { usage } = this.account;
    return this.extra.deduct(tier === '' ? usage : usage.here(tier), tier);
  }

  private held(tier: string): HeldBytes {
    let { memory, store } = this.heldHere(tier);
    for (const { tiers } of this.reports.values()) {
      for (const [name, bytes] of tiers) {
        if (tier !== '' && name !== tier) continue;
        memory += bytes.memory;
        store += bytes.store;
      }
    }
    return { memory, store };
  }

  fits({ num_replicas: replicas, storage }: StreamConfig, bytes: number): boolean | undefined {
    const selected = selectLimits(this.account, replicas);
    if (selected === undefined) return undefined;
    const { tier, limits } = selected;
    const kind = storage === 'memory' ? 'memory' : 'store';
    const limit = kind === 'memory' ? limits.maxMemory : limits.maxStore;
    if (limit < 0n) return true;
    // The limit of a tier is for one copy; without tiers every copy counts.
    const capacity = Number(limit) * (tier === '' ? 1 : replicas) - bytes * replicas;
    const { usage } = this.account;
    const beyond = this.beyond.get(tier);
    if (beyond !== undefined && usage[kind] + beyond[kind] <= capacity) return true;
    const held = this.held(tier);
    this.beyond.set(tier, { memory: held.memory - usage.memory, store: held.store - usage.store });
    return held[kind] <= capacity;
  }

  of(tier: string): Usage {
    const { applied } = this.cluster.meta;
    const { name } = this.account;
    const counts = (replicas: number): boolean => tier === '' || tierName(replicas) === tier;
    const usage = { ...emptyUsage(), ...this.held(tier) };
    for (const { config } of applied.streams(name)) {
      for (const consumer of applied.consumers(name, config.name)) {
        if (counts(replicasOf(consumer.config, config))) usage.consumers++;
      }
      if (counts(1)) usage.consumers += this.cluster.readers.count(name, config.name);
      if (!counts(config.num_replicas)) continue;
      usage.streams++;
      const kind = config.storage === 'memory' ? 'reservedMemory' : 'reservedStore';
      if (config.max_bytes > 0n) usage[kind] += config.max_bytes;
    }
    return usage;
  }

  requests(): { apiTotal: number; apiErrors: number } {
    let { apiTotal, apiErrors } = this.account;
    for (const report of this.reports.values()) {
      apiTotal += report.apiTotal;
      apiErrors += report.apiErrors;
    }
    return { apiTotal, apiErrors };
  }
}

export class SharedUsage implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly accounts = new Map<string, AccountShares>();
  private readonly timer: Timer;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    let polls = 0;
    this.timer = cluster.js.host.timers.every(pollEveryMs, () => {
      polls++;
      for (const shares of this.accounts.values()) shares.notify(polls % repeatEvery === 0);
    });
  }

  /** The account may have got JetStream, or lost it. */
  follow(name: string): void {
    const { cluster, accounts } = this;
    const account = cluster.js.account(name);
    const known = accounts.get(name);
    if (known?.account === account) return;
    if (known !== undefined) cluster.system.unsubscribe(known.sub);
    accounts.delete(name);
    if (account === undefined) return;
    const shares = new AccountShares(cluster, account);
    accounts.set(name, shares);
    account.usage.ofCluster = shares;
  }

  onAssetChange(asset: LocalAsset): void {
    this.accounts.get(asset.stream.account.name)?.extra.follow(asset, false);
  }

  onAssetGone(asset: LocalAsset): void {
    this.accounts.get(asset.stream.account.name)?.extra.follow(asset, true);
  }

  onMetaChange(): void {
    const { peers } = this.cluster.meta.group.core.members;
    for (const { reports } of this.accounts.values()) {
      for (const peer of reports.keys()) if (!peers.includes(peer)) reports.delete(peer);
    }
  }

  stop(): void {
    this.timer.clear();
  }
}
