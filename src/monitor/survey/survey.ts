/**
 * The reports of servers, put together: one row for each stream and consumer. The facts of its leader count, else those of a
 * follower. In a survey of the cluster the meta group adds those that nobody has reported.
 */

import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import { accountOf } from '../../jetstream/meta/group/assignment.ts';
import { holdersOf } from '../../jetstream/meta/place/peer-sets.ts';
import type { MonitorContext } from '../context.ts';
import { bareConsumer, bareStream } from './bare-facts.ts';
import {
  type AssetFacts,
  type ConsumerFacts,
  hasOffloadProblem,
  type Report,
  type ServerFacts,
  type StreamFacts,
} from './facts.ts';
import { inTurns } from './in-turns.ts';
import { type Member, peerName } from './roll-call.ts';
import type { AssetRow, ConsumerRow, Rate, ServerRow, StreamRow } from './rows.ts';
import { addLoad, busyShareOf } from './server-loads.ts';

/** Names of streams and consumers have no blanks. */
export const streamKey = (account: string, stream: string): string => `${stream} ${account}`;
export const consumerKey = (account: string, stream: string, name: string): string =>
  `${name} ${stream} ${account}`;

/** No majority of its copies is left. */
export const isDown = ({ holders, lostHolders }: AssetRow): boolean =>
  lostHolders.length * 2 >= holders.length;

/** The server that has reported, and when. */
interface Source {
  readonly server: string;
  readonly reportedMs: number;
}

const nobody: Source = { server: '', reportedMs: 0 };
const none: string[] = [];

export class Survey {
  readonly servers = new Map<string, ServerRow>();
  /** The facts of the servers that were examined. */
  readonly serverFacts = new Map<string, ServerFacts>();
  readonly streams = new Map<string, StreamRow>();
  readonly consumers = new Map<string, ConsumerRow>();
  /** Replicas that say of themselves that they differ, whether their facts count or not. */
  readonly differing: { server: string; facts: StreamFacts | ConsumerFacts }[] = [];
  /** The same for replicas that are damaged or unverified. */
  readonly damaged: { server: string; facts: StreamFacts }[] = [];
  /** The same for replicas whose offloading has a problem. */
  readonly notOffloading: { server: string; facts: StreamFacts }[] = [];
  /** Servers that were removed from the cluster, and still have the only copies of something. */
  private readonly removed = new Set<string>();
  private readonly context: MonitorContext;

  constructor(context: MonitorContext, members: readonly Member[]) {
    this.context = context;
    for (const { name, loss } of [
      { name: context.info().server_name, loss: undefined },
      ...members,
    ])
      this.servers.set(name, serverRow(name, loss));
  }

  addMissing(server: string, reason: string): void {
    Object.assign(this.servers.get(server)!, { state: 'missing', reason });
  }

  /** It was lost while the survey was made. */
  addLost(server: string, loss: string): void {
    this.servers.set(server, serverRow(server, loss));
  }

  async addReport(server: string, { server: facts, streams, consumers }: Report): Promise<void> {
    const { version, confirmsEarly, startMs, connections } = facts;
    const source = { server, reportedMs: facts.nowMs };
    Object.assign(this.servers.get(server)!, {
      state: 'examined',
      version,
      confirmsEarly,
      startMs,
      connections,
    });
    this.serverFacts.set(server, facts);
    await inTurns(this.context.scheduler, streams, (one) => this.addStream(one, source));
    await inTurns(this.context.scheduler, consumers, (one) => this.addConsumer(one, source));
  }

  /** Call it after all reports were added. */
  async addAssigned(): Promise<void> {
    const cluster = clusterOf(this.context.jetstream?.());
    if (cluster === undefined) return;
    await inTurns(this.context.scheduler, cluster.meta.applied.all(), (one) => {
      const { stream, config, group } = one;
      const account = accountOf(one);
      const known =
        one.kind === 'stream'
          ? this.streams.get(streamKey(account, stream))
          : this.consumers.get(consumerKey(account, stream, one.name));
      if (known !== undefined) return;
      const row =
        one.kind === 'stream'
          ? this.addStream(bareStream(account, stream, config), nobody)
          : this.addConsumer(bareConsumer(account, stream, one.name, config), nobody);
      row.holders = holdersOf(group).map((peer) => {
        const name = peerName(cluster.peers.table.nameOf(peer), peer);
        if (!cluster.meta.group.core.members.peers.includes(peer)) this.removed.add(name);
        return name;
      });
    });
  }

  /** The last step. Derives the values that depend on all rows, and on those of the previous survey. */
  async complete(before: Survey | undefined): Promise<void> {
    const { scheduler } = this.context;
    for (const [name, facts] of this.serverFacts)
      this.servers.get(name)!.busyShare = busyShareOf(facts, before?.serverFacts.get(name));
    await inTurns(scheduler, this.streams, ([key, row]) => {
      this.place(row, 'streams');
      row.rate = rateOf(row, before?.streams.get(key), ({ lastSequence }) => lastSequence);
      addLoad(this.servers, row, row);
    });
    await inTurns(scheduler, this.consumers, ([key, row]) => {
      this.place(row, 'consumers');
      row.rate = rateOf(row, before?.consumers.get(key), ({ deliveries }) => deliveries);
      const stream = this.streams.get(streamKey(row.account, row.stream));
      if (stream === undefined) return;
      stream.consumers++;
      addLoad(this.servers, row, stream);
      stream.lag = Math.max(stream.lag, row.lag ?? 0);
    });
  }

  private addStream(facts: StreamFacts, source: Source): StreamRow {
    const row = Object.assign(rowOf(facts, source), { consumers: 0, lag: 0 });
    if (hasOffloadProblem(row)) this.notOffloading.push({ server: row.server, facts: row });
    if (row.isDamaged || row.isUnverified) this.damaged.push({ server: row.server, facts: row });
    return this.keepBetter(this.streams, streamKey(facts.account, facts.name), row);
  }

  private addConsumer(facts: ConsumerFacts, source: Source): ConsumerRow {
    const key = consumerKey(facts.account, facts.stream, facts.name);
    return this.keepBetter(this.consumers, key, rowOf(facts, source));
  }

  private keepBetter<Row extends StreamRow | ConsumerRow>(
    rows: Map<string, Row>,
    key: string,
    row: Row,
  ): Row {
    if (row.differs) this.differing.push({ server: row.server, facts: row });
    const known = rows.get(key);
    if (known === undefined || (row.leads && !known.leads)) rows.set(key, row);
    return row;
  }

  private place(row: AssetRow, kind: 'streams' | 'consumers'): void {
    const isLost = (name: string): boolean =>
      this.removed.has(name) || this.servers.get(name)?.state === 'offline';
    if (row.holders.some(isLost)) row.lostHolders = row.holders.filter(isLost);
    if (row.server === '') row.presence = row.holders.every(isLost) ? 'offline' : 'missing';
    for (const replica of row.group?.replicas ?? []) {
      // The reporting server learns of a loss only half a minute later.
      if (this.servers.has(replica.name)) replica.offline = isLost(replica.name);
    }
    if (row.leads) this.servers.get(row.server)![kind]++;
    if (!isDown(row)) return;
    for (const name of row.lostHolders) {
      const server = this.servers.get(name);
      if (server !== undefined) server[kind === 'streams' ? 'downStreams' : 'downConsumers']++;
    }
  }
}

function serverRow(name: string, loss: string | undefined): ServerRow {
  return {
    name,
    state: loss === undefined ? 'unasked' : 'offline',
    reason: loss ?? '',
    version: '',
    confirmsEarly: false,
    startMs: 0,
    connections: 0,
    streams: 0,
    consumers: 0,
    downStreams: 0,
    downConsumers: 0,
    replicas: 0,
    load: 0,
    busyShare: undefined,
  };
}

/** The facts become the row: each report is made for one survey. */
function rowOf<Facts extends AssetFacts>(facts: Facts, source: Source): Facts & AssetRow {
  const { server, reportedMs } = source;
  const others = (facts.group?.replicas ?? [])
    .filter(({ pending }) => !pending)
    .map(({ name }) => name);
  return Object.assign(facts, {
    server,
    presence: 'reported' as AssetRow['presence'],
    holders: others.includes(server) ? others : [server, ...others],
    lostHolders: none,
    reportedMs,
    rate: undefined,
    finding: undefined,
  });
}

function rateOf<Row extends AssetRow>(
  row: Row,
  before: Row | undefined,
  countOf: (row: Row) => number,
): Rate {
  if (row.server === '') return undefined;
  if (countOf(row) === 0) return 0;
  if (before?.server !== row.server || row.reportedMs <= before.reportedMs) return undefined;
  return (
    (Math.max(0, countOf(row) - countOf(before)) * 1000) / (row.reportedMs - before.reportedMs)
  );
}
