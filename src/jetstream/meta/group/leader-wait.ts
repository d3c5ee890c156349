/**
 * Until the meta group has its first leader since the start: finds out which servers there are, gives a new group its
 * size (census.ts), and says for whom it waits.
 */

import { Buffer } from 'node:buffer';
import { objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { JetStreamClusterHost } from '../cluster-host.ts';
import type { Questions } from '../questions.ts';
import { describeFirstWait, firstSize, listedServers, type SeenServer } from './census.ts';
import type { FirstVoters } from './first-voters.ts';
import type { HubExtension } from './hub-extension.ts';

const roundMs = 1000;
/** An election that nothing hinders is over by then. */
const quietRounds = 10;
const repeatRounds = 60;
/** More servers than any cluster has. */
const seenMax = 10_000;

export interface LeaderWaitParts {
  readonly group: RaftGroup;
  readonly voters: FirstVoters;
  readonly questions: Questions;
  readonly server: Pick<JetStreamHost, 'options' | 'logger'>;
  readonly host: JetStreamClusterHost;
  readonly extension: Pick<HubExtension, 'waitsFor'> | undefined;
}

export class LeaderWait {
  private readonly parts: LeaderWaitParts;
  private text: string | undefined;
  private logged = { text: '', round: 0 };
  private isStopped = false;

  constructor(parts: LeaderWaitParts) {
    this.parts = parts;
  }

  /** Undefined: it does not wait, or nobody was asked yet. */
  get reason(): string | undefined {
    return this.isOver ? undefined : this.text;
  }

  private get isOver(): boolean {
    return this.isStopped || this.parts.group.hadLeader;
  }

  async run(): Promise<void> {
    let lastSize = 0;
    for (let round = 1; ; round++) {
      const seen = await this.census();
      if (this.isOver) return;
      const { server, host, group, extension } = this.parts;
      const listed = listedServers(server.options, host.clusterName);
      const size = firstSize(listed, seen);
      // Twice in a row: servers that learn of each other by gossip have had the time.
      if (size === lastSize) this.resize(size);
      lastSize = size;
      const isNew = group.core.lastIndex === 0 && group.core.members.peers.length === 1;
      const whom = isNew
        ? describeFirstWait(listed, seen, this.parts.voters.missingRoutes)
        : this.describeMembers(seen);
      this.text = `JetStream cluster is waiting for a meta leader: ${extension?.waitsFor ?? whom}`;
      this.log(this.text, round);
    }
  }

  /** Takes a round. Routes tell of their servers even where those have no system account. */
  private async census(): Promise<SeenServer[]> {
    const { questions, voters, host } = this.parts;
    if (this.parts.group.core.lastIndex === 0) voters.ask(roundMs);
    const responded = new Map<string, SeenServer>();
    await questions.ask('$SYS.REQ.SERVER.PING.STATSZ', Buffer.alloc(0), roundMs, (response) => {
      const { name, cluster, jetstream } = objectOf(parseObject(response.toString())?.server);
      const one = {
        name: textOf(name),
        cluster: textOf(cluster),
        hasJetStream: jetstream === true,
      };
      if (responded.size < seenMax) responded.set(one.name, one);
      return false;
    });
    // Leaf nodes may answer, too.
    voters.far = [...responded.values()].filter(({ cluster }) =>
      host.otherClusters().includes(cluster),
    );
    // A route knows only how its server was when it connected.
    const asNow = (one: SeenServer): SeenServer => ({
      ...(responded.get(one.name) ?? one),
      cluster: host.clusterName,
    });
    return [...voters.near.map(asNow), ...voters.far];
  }

  private resize(size: number): void {
    const { group, server } = this.parts;
    const before = group.core.members.size;
    if (size === before || !group.act((core, nowMs) => core.expectMembers(size, nowMs))) return;
    server.logger.notice(
      `Adjusting JetStream expected peer set size to ${size} from original ${before}`,
    );
  }

  private describeMembers(seen: readonly SeenServer[]): string {
    const { group, voters } = this.parts;
    const { members, quorum } = group.core;
    const names = new Map(
      seen.filter(({ hasJetStream }) => hasJetStream).map(({ name }) => [nameHash(name), name]),
    );
    const here = members.peers.flatMap((peer) => names.get(peer) ?? []).sort();
    const missing = members.peers.filter((peer) => !names.has(peer));
    const silent = voters.missingRoutes;
    return [
      `an election needs ${quorum} of the ${members.size} servers with their data intact, or all servers`,
      `online: ${here.join(', ')}`,
      missing.length > 0 && `missing, by peer id: ${missing.join(', ')}`,
      silent.length > 0 && `no route to: ${silent.join(', ')}`,
    ]
      .filter(Boolean)
      .join('; ');
  }

  private log(text: string, round: number): void {
    const since = round - this.logged.round;
    if (since < (text === this.logged.text ? repeatRounds : quietRounds)) return;
    this.logged = { text, round };
    this.parts.server.logger.warn(text);
  }

  stop(): void {
    this.isStopped = true;
  }
}
