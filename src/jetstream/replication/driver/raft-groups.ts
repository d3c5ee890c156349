/** All Raft groups of this server: what they share, and where their files are. */

import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Clock, Random, Scheduler, Timers } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Committer } from '../../../store/committer.ts';
import type { StoreEncryption } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { GroupFiles } from '../../../store/raft/group-files.ts';
import { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { GroupBudgets } from './group-budgets.ts';
import type { RaftGroupRules } from './group-rules.ts';
import { RaftAlarms } from './raft-alarms.ts';
import { RaftGroup, type RaftGroupHost } from './raft-group.ts';
import type { RaftTransport } from './raft-transport.ts';
import { SharedHeartbeats } from './shared-heartbeats.ts';
import { SnapshotTurns } from './snapshot-turns.ts';
import { StallLog } from './stall-log.ts';
import type { StateMachine } from './state-machine.ts';

export interface RaftGroupsParts {
  readonly self: PeerId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly disk: Disk;
  readonly committer: Committer;
  readonly transport: RaftTransport;
  /** In the system account. Without it every group sends its own heartbeats. */
  readonly system?: InternalClient;
  /** Absolute. */
  readonly storeDir: string;
  /** Of the system account: groups are below its folder. */
  readonly accountName: string;
  readonly encryption: Omit<StoreEncryption, 'account'> | undefined;
}

export const metaGroupName = storeNames.metaGroup;
/** Out of step with the other groups, or they would fail together again. */
const metaRetryMs = 70;
const blockBytesMax = { meta: 1 << 20, others: 4 << 20 } as const;

export class RaftGroups {
  private readonly parts: RaftGroupsParts;
  private readonly host: RaftGroupHost;
  /** Has writes and budgets of its own: streams can be deleted while a full disk refuses their logs. */
  private readonly metaHost: RaftGroupHost;
  /** By name. */
  readonly all = new Map<string, RaftGroup>();
  readonly stalls: StallLog;
  private isLeaving = false;

  constructor(parts: RaftGroupsParts) {
    this.parts = parts;
    const { self, clock, timers, scheduler, committer, system } = parts;
    this.stalls = new StallLog(clock, parts.logger);
    this.host = {
      ...parts,
      stalls: this.stalls,
      budgets: new GroupBudgets(),
      alarms: new RaftAlarms(clock, timers),
      heartbeats:
        system && new SharedHeartbeats({ self, system, clock, scheduler, groups: this.all }),
      snapshotTurns: new SnapshotTurns(timers),
      writes: new StagedWrites(committer, timers),
      onClosed: (group) => this.all.get(group.name) === group && this.all.delete(group.name),
    };
    this.metaHost = {
      ...this.host,
      budgets: new GroupBudgets(),
      writes: new StagedWrites(committer, timers, metaRetryMs),
    };
  }

  get self(): PeerId {
    return this.parts.self;
  }

  /** Opens a group, or makes its files. It does nothing before `start`. Rejects with the error of the disk. */
  async open(rules: RaftGroupRules, machine: StateMachine): Promise<RaftGroup> {
    const { storeDir, accountName, encryption } = this.parts;
    const { name } = rules;
    const host = name === metaGroupName ? this.metaHost : this.host;
    const path = `${accountName}/${storeNames.groups}/${name}`;
    const { files, found } = await GroupFiles.open({
      ...this.parts,
      name,
      path,
      writes: host.writes,
      inMemory: rules.inMemory === true,
      directory: `${storeDir}/${path}`,
      quarantine: `${storeDir}.quarantine/${path}`,
      encryption: encryption && { ...encryption, account: name },
      blockBytesMax: name === metaGroupName ? blockBytesMax.meta : blockBytesMax.others,
    });
    const group = new RaftGroup(host, rules, { files, found, machine });
    if (found.isDamaged) {
      this.parts.logger.error(
        `Raft group ${name} has a damaged log or snapshot, kept in ${storeDir}.quarantine/${path}: it is repaired from its peers`,
      );
    }
    this.all.set(name, group);
    if (this.isLeaving) void group.abstain('leaving');
    return group;
  }

  /** The server is about to stop: hands over all that it leads, and leads nothing again. */
  async transferLeadership(): Promise<void> {
    this.isLeaving = true;
    await Promise.all([...this.all.values()].map((group) => group.abstain('leaving')));
  }

  /** Why nothing is stored; undefined when all is well. */
  get error(): Error | undefined {
    return this.metaHost.writes.error ?? this.host.writes.error;
  }

  /** Resolves when everything that was staged is durable. */
  async close(): Promise<void> {
    await Promise.all([...this.all.values()].map((group) => group.close()));
    this.host.alarms.close();
    this.host.snapshotTurns.close();
    await this.parts.committer.settled().catch(() => {});
    this.host.writes.close();
    this.metaHost.writes.close();
  }
}
