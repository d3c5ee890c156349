/**
 * Has the groups of a server that has crashed elect at once, where they would wait 4 to 9 seconds for it.
 *
 * A server whose routes to a leader close, and which finds that nothing answers at its port, says so to the others
 * until the usual election is due. Those that say so are _witnesses_. A group elects early when the witnesses among its
 * members are a quorum: so not when only one of them has lost the leader, and not with a quorum that needs nats-servers,
 * which say nothing. This only moves a timer of the core. A wrong witness costs an election, and no more.
 */
import { nameHash } from '../../base/name-hash.ts';
import type { InternalClient } from '../../deliver/internal-client.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Waits } from '../../platform/waits.ts';
import { raftTimes } from '../../raft/rules.ts';
import { type PeerId, peerIdBytes, readPeer } from '../../raft/words.ts';
import { scopes } from '../../subject/subscription.ts';
import type { RaftGroup } from '../replication/driver/raft-group.ts';
import { turnOf } from '../replication/driver/sleep/member-turn.ts';

/** Its payload: the id of the witness, and that of the server which is gone. */
const subject = '$JSC.TNATSD.GONE';
const repeatMs = 200;
/** How long the report of a witness is valid. */
const validMs = 1000;
/** The number of witness reports that are kept. */
const reportsMax = 1024;

export interface CrashWatchParts {
  readonly self: PeerId;
  readonly system: InternalClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly delays: Waits;
  groups(): Iterable<RaftGroup>;
  isRouted(serverName: string): boolean;
}

interface Report {
  readonly witness: PeerId;
  readonly gone: PeerId;
  readonly lastContactMs: number;
}

interface Loss {
  readonly name: string;
  readonly lostMs: number;
  /** The groups that it led, and that have not begun to elect. */
  readonly groups: Set<RaftGroup>;
}

export class CrashWatch {
  private readonly parts: CrashWatchParts;
  /** The servers whose crash this server has witnessed. */
  private readonly gone = new Map<PeerId, Loss>();
  /** By their payload, the oldest first. */
  private readonly reports = new Map<string, Report>();

  constructor(parts: CrashWatchParts) {
    this.parts = parts;
    parts.system.subscribe(
      subject,
      (_subject, _reply, _header, payload) => this.processReport(payload),
      '',
      scopes.others,
    );
  }

  /** Never rejects. */
  async onRoutesLost(name: string, isGone: () => Promise<boolean>): Promise<void> {
    const { self, system, clock, logger, delays } = this.parts;
    const peer = nameHash(name);
    const loss = { name, lostMs: clock.monotonicMs(), groups: new Set(this.ledBy(peer)) };
    if (loss.groups.size === 0 || !(await isGone())) return;
    logger.notice(
      `JetStream cluster lost contact with ${JSON.stringify(name)}, which led Raft groups that this server belongs to`,
    );
    this.gone.set(peer, loss);
    const holds = (): boolean =>
      this.gone.get(peer) === loss &&
      !this.parts.isRouted(name) &&
      clock.monotonicMs() - loss.lostMs < raftTimes.electionMin;
    while (holds()) {
      system.publish(subject, Buffer.from(self + peer, 'latin1'));
      this.hurryElections(peer);
      if (!(await delays.wait(repeatMs))) break;
    }
    if (this.gone.get(peer) === loss) this.gone.delete(peer);
  }

  private ledBy(peer: PeerId): RaftGroup[] {
    return [...this.parts.groups()].filter(({ core }) => core.leader === peer);
  }

  private processReport(payload: Buffer): void {
    if (payload.length !== 2 * peerIdBytes) return;
    const { reports } = this;
    const key = payload.latin1Slice();
    const gone = readPeer(payload, peerIdBytes);
    const lastContactMs = this.parts.clock.monotonicMs();
    reports.delete(key);
    if (reports.size >= reportsMax) reports.delete(reports.keys().next().value!);
    reports.set(key, { witness: readPeer(payload, 0), gone, lastContactMs });
    this.hurryElections(gone);
  }

  private hurryElections(peer: PeerId): void {
    const { self, clock } = this.parts;
    const loss = this.gone.get(peer);
    if (loss === undefined || this.parts.isRouted(loss.name)) return;
    const witnesses = new Set([self]);
    for (const { witness, gone, lastContactMs } of this.reports.values()) {
      if (gone === peer && clock.monotonicMs() - lastContactMs < validMs) witnesses.add(witness);
    }
    for (const group of loss.groups) {
      const { members, quorum, leader } = group.core;
      if (leader !== peer) continue;
      const voters = members.peers.filter((one) => one !== peer && witnesses.has(one));
      if (voters.length < quorum || !voters.includes(self)) continue;
      loss.groups.delete(group);
      group.act((core, nowMs) => core.onLeaderGone(turnOf(self, voters, group.name), nowMs));
    }
  }
}
