/**
 * What the replicas of an offloaded stream ask of each other. One that cannot read the bucket has another one read for it
 * (store/offload/borrowed-reads.ts). And a follower reports how much more its disk can take, because only the leader can slow down
 * the publishers (stream/offload-pace.ts). Requests and reports are JSON.
 */
import { countOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { Timer } from '../../../platform/clock.ts';
import { startWait } from '../../../platform/waits.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Lender } from '../../../store/offload/borrowed-reads.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { offloadIdOf } from '../../config/offload-keys.ts';
import type { Stream } from '../../local/stream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import type { OffloadCapacity } from '../../stream/offload-pace.ts';
import type { OtherReplicas } from '../../stream/stream-context.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { ReplicaParts } from '../replica.ts';

interface PeersHost {
  readonly stream: Pick<Stream, 'offload' | 'config' | 'host' | 'account'>;
  readonly group: Pick<RaftGroup, 'name' | 'core' | 'leads'>;
  readonly parts: Pick<ReplicaParts, 'system' | 'groups' | 'hasFeature'>;
}

interface Report extends OffloadCapacity {
  bytes: number;
  roomBytes: number;
  readonly server: string;
  readonly atMs: number;
}

const responseMs = 1500;
const lendingMax = 256;
/** A follower reports this often while it gets messages or is short of space. */
const reportEveryMs = 200;
const reportLastsMs = 2000;
/** With more capacity, no publisher is fast enough to be slowed down. */
const reportedBytesMax = 2 ** 30;

const subjectOf = (peer: PeerId, group: string): string => `$JSC.TNATSD.OFFLOAD.${peer}.${group}`;

export class OffloadPeers implements OtherReplicas {
  tightest: Report | undefined;
  private readonly host: PeersHost;
  private readonly reports = new Map<PeerId, Report>();
  private sub: Subscription | undefined;
  private timer: Timer | undefined;
  private lending = 0;
  /** The number of times that the first lender could not help. It chooses the next one. */
  private turn = 0;

  constructor(host: PeersHost) {
    this.host = host;
  }

  /** Call it when the replica opens or its configuration changes. */
  follow(): void {
    const { stream, parts, group } = this.host;
    if (offloadIdOf(stream.config) === undefined) this.close();
    else
      this.sub ??= parts.system.subscribe(
        subjectOf(parts.groups.self, group.name),
        (_subject, reply, _header, body) => this.onMessage(reply, body),
      );
  }

  close(): void {
    if (this.sub !== undefined) this.host.parts.system.unsubscribe(this.sub);
    this.timer?.clear();
    this.reports.clear();
    [this.sub, this.timer, this.tightest] = [undefined, undefined, undefined];
  }

  private onMessage(reply: string, body: Buffer): void {
    const { read, peer, server, capacity, room, failing } = parseObject(body.toString()) ?? {};
    if (reply !== '') void this.lend(countOf(read), reply);
    else if (this.others.includes(textOf(peer)))
      this.onReport(textOf(peer), textOf(server).slice(0, 256), {
        bytes: countOf(capacity),
        roomBytes: countOf(room),
        isFailing: failing === true,
      });
  }

  private get others(): PeerId[] {
    const { group, parts } = this.host;
    return group.core.members.peers.filter((peer) => peer !== parts.groups.self);
  }

  // ---- reads ----

  lenders(): Lender[] {
    const peers = this.others.filter((peer) => this.host.parts.hasFeature(peer, 'offload_peers'));
    const { turn } = this;
    return peers.map((_, i) => async (sequence) => {
      const records = await this.ask(peers[(turn + i) % peers.length]!, sequence);
      if (!records?.length) this.turn = turn + i + 1;
      return records;
    });
  }

  private async ask(peer: PeerId, read: number): Promise<Buffer | undefined> {
    const { stream, parts, group } = this.host;
    const { system } = parts;
    const reply = `${subjectOf(parts.groups.self, group.name)}.${stream.account.ids.next()}`;
    const wait = startWait<Buffer | undefined>(stream.host.timers, responseMs, () => undefined);
    const sub = system.subscribe(reply, (_subject, _reply, _header, body) =>
      wait.end(Buffer.from(body)),
    );
    const request = Buffer.from(JSON.stringify({ read }));
    if (system.publish(subjectOf(peer, group.name), request, { reply }) === 0) wait.end(undefined);
    return wait.result.finally(() => system.unsubscribe(sub));
  }

  private async lend(sequence: number, reply: string): Promise<void> {
    const { stream, parts } = this.host;
    const reads = this.lending < lendingMax && sequence > 0 ? stream.offload?.reads : undefined;
    this.lending++;
    const records = await reads?.lend(sequence).catch(() => undefined);
    this.lending--;
    if (this.sub !== undefined) parts.system.publish(reply, records ?? emptyPayload);
  }

  // ---- the budget ----

  /** Hot. */
  onCommitted(): void {
    if (this.sub !== undefined && this.timer === undefined && !this.host.group.leads) this.report();
  }

  private report(): void {
    const { stream, parts, group } = this.host;
    const { leader } = group.core;
    const own = stream.offload?.capacityAsFollower();
    if (own === undefined || own.bytes > reportedBytesMax) return;
    const report = {
      peer: parts.groups.self,
      server: stream.host.serverName,
      capacity: Math.floor(Math.max(0, own.bytes)),
      room: Math.floor(Math.max(0, own.roomBytes)),
      failing: own.isFailing,
    };
    if (leader !== '')
      parts.system.publish(subjectOf(leader, group.name), Buffer.from(JSON.stringify(report)));
    this.after(reportEveryMs, () => own.isShort && this.onCommitted());
  }

  private onReport(peer: PeerId, server: string, report: Omit<Report, 'server' | 'atMs'>): void {
    if (!this.host.group.leads) return;
    this.reports.set(peer, {
      ...report,
      server,
      atMs: this.host.stream.host.clock.monotonicMs(),
    });
    this.chooseTightest();
  }

  private chooseTightest(): void {
    const nowMs = this.host.stream.host.clock.monotonicMs();
    for (const [peer, { atMs }] of this.reports)
      if (nowMs - atMs >= reportLastsMs) this.reports.delete(peer);
    [this.tightest] = [...this.reports.values()].sort((a, b) => a.bytes - b.bytes);
    if (this.reports.size > 0) this.after(reportEveryMs, () => this.chooseTightest());
  }

  /** Hot. The leader has taken a message, which the followers will have to store. */
  onTaken(bytes: number): void {
    if (this.tightest === undefined) return;
    for (const report of this.reports.values()) {
      report.bytes -= bytes;
      report.roomBytes -= bytes;
    }
  }

  get roomBytes(): number {
    let least = Number.POSITIVE_INFINITY;
    for (const { roomBytes } of this.reports.values()) least = Math.min(least, roomBytes);
    return least;
  }

  private after(ms: number, then: () => unknown): void {
    this.timer?.clear();
    this.timer = this.host.stream.host.timers.after(ms, () => {
      this.timer = undefined;
      then();
    });
  }
}
