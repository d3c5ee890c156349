/** The servers of one test, and what they share. A single server is a rig of one. */
import type { Account } from '../../account/account.ts';
import { missingInCluster } from '../jetstream/cluster-readiness.ts';
import { wrongArgument } from './arguments.ts';
import { ClockOffset } from './clock-offset.ts';
import { Deadline, namesOrNone, type StartDeadline } from './deadline.ts';
import { Member } from './member.ts';
import { Partitions } from './partitions.ts';
import type { TestServerOptions } from './test-api.ts';
import { Traffic } from './traffic.ts';

const readyMsMax = 60_000;

export class Rig {
  readonly offset = new ClockOffset();
  readonly traffic = new Traffic();
  readonly partitions: Partitions;
  readonly members: readonly Member[];
  readonly deadline: StartDeadline = (...args) => new Deadline(this, ...args);
  /** A close must not fall between the steps of a reset. */
  private resetting: Promise<void> = Promise.resolve();

  /** A single server has no `routePorts`. */
  constructor(options: readonly TestServerOptions[], routePorts: readonly number[]) {
    const { offset, traffic } = this;
    this.partitions = new Partitions(routePorts);
    this.members = options.map(
      (own, index) =>
        new Member(own, { offset, traffic, dialRule: this.partitions.dialRuleOf(index) }),
    );
  }

  get isClosed(): boolean {
    return this.members.every(({ isClosed }) => isClosed);
  }

  get faults(): string[] {
    const ofServers = this.members.flatMap(({ isRunning, server }, index) => {
      const name = this.members.length === 1 ? 'The server' : server.serverName;
      if (!isRunning) return `${name} is not running`;
      return this.partitions.has(index) ? `${name} is isolated` : [];
    });
    return [...ofServers, ...[...this.traffic.rules].flatMap((rule) => rule.fault?.() ?? [])];
  }

  get running(): Member[] {
    return this.members.filter(({ isRunning }) => isRunning);
  }

  /** The running servers that are not isolated. */
  get connected(): Member[] {
    return this.members.filter(({ isRunning }, index) => isRunning && !this.partitions.has(index));
  }

  /** What the connected servers of a cluster still wait for. It looks inside, because a client would need the test's logins. */
  get missing(): string | undefined {
    if (this.members.length === 1) return undefined;
    return missingInCluster(this.connected.map(({ server }) => server));
  }

  /** If it fails, nothing stays open. */
  async start(): Promise<void> {
    try {
      for (const member of this.members) await member.restart();
      await this.ready();
    } catch (error) {
      await this.closeMembers();
      throw error;
    }
  }

  ready(): Promise<void> {
    return this.deadline('ready()', readyMsMax).until(() => this.missing);
  }

  async close(): Promise<void> {
    await this.resetting;
    await this.closeMembers();
  }

  private async closeMembers(): Promise<void> {
    await Promise.all(this.members.map((member) => member.close()));
  }

  /** Replaces the servers with empty ones on the same ports. */
  reset(): Promise<void> {
    const done = this.resetting.then(() => this.resetNow());
    this.resetting = done.catch(() => {});
    return done;
  }

  private async resetNow(): Promise<void> {
    await this.closeMembers();
    this.partitions.heal();
    this.traffic.rules.clear();
    this.offset.reset();
    for (const { log } of this.members) log.length = 0;
    await this.start();
  }

  /** Which accounts the option `account` stands for. */
  accountFilter(name: unknown): (account: Account) => boolean {
    const { server } = this.running[0] ?? this.members[0]!;
    if (name === undefined) return (account) => account.name !== server.systemAccount.name;
    // In operator mode, an account is loaded when its first client connects.
    const isKnown = (text: string): boolean =>
      server.operatorMode !== undefined || server.accounts.get(text) !== undefined;
    if (typeof name === 'string' && isKnown(name)) return (account) => account.name === name;
    const names = [...server.accounts.all()].map((account) => account.name);
    throw wrongArgument('the account', `one of ${namesOrNone(names)}`, name);
  }
}
