/** The requests that one check before a stop sends to the other servers. */
import { mapConcurrently } from '../../base/concurrently.ts';
import { type Json, listOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { jsonPieces } from '../../base/json-pieces.ts';
import { nameHash } from '../../base/name-hash.ts';
import type { JetStreamCluster } from '../../jetstream/meta/jetstream-cluster.ts';
import type { ReportedPeer } from '../../jetstream/meta/place/peer.ts';
import { without } from '../../jetstream/meta/place/peer-sets.ts';
import { sleep } from '../../platform/waits.ts';
import { workTurns } from '../../platform/work-turns.ts';
import { raftTimes } from '../../raft/rules.ts';
import type { MonitorContext } from '../context.ts';
import { askDocument, reportHeader, requestSubject } from '../survey/ask-server.ts';
import { inTurns } from '../survey/in-turns.ts';
import type { Confirmations } from './confirmations.ts';
import { PeerHealth } from './peer-health.ts';
import type { ReportedPermit } from './stop-permits.ts';

const askedAtOnce = 16;
const looksMax = 3;
/** The followers of an idle group respond only to its heartbeats. */
const lookAgainMs = raftTimes.heartbeat + 100;
/** After this time no leader is asked any more, so that the check ends within 13 s even if two more requests time out. */
const lookingMsMax = 6500;
const limits = { timeoutMs: 3000, bytesMax: 64 << 20 } as const;
const noHealth = new PeerHealth(undefined);

interface Look {
  readonly peer: string;
  readonly account: string;
  readonly groups: Confirmations[];
}

export class PeerInquiry {
  private readonly context: MonitorContext;
  private readonly cluster: JetStreamCluster;
  private readonly beganMs: number;
  private readonly healths = new Map<string, PeerHealth>();
  /** For each server that has a route to this one, the servers to which it has routes. */
  private readonly routes = new Map<string, ReadonlySet<string>>();
  /** These have failed to respond, and are not waited for again. */
  private readonly silent = new Set<string>();

  constructor(context: MonitorContext, cluster: JetStreamCluster) {
    this.context = context;
    this.cluster = cluster;
    this.beganMs = context.clock.monotonicMs();
  }

  private get elapsedMs(): number {
    return this.context.clock.monotonicMs() - this.beganMs;
  }

  /** Looks at each group until all its other members have confirmed, or the time is up. */
  async askLeaders(groups: readonly Confirmations[]): Promise<void> {
    for (let count = 0; count < looksMax; count++) {
      const looks = this.looksAt(groups);
      if (looks.length === 0) return;
      if (count > 0) {
        if (this.elapsedMs + lookAgainMs > lookingMsMax) return;
        await sleep(this.context.timers, lookAgainMs);
      }
      await mapConcurrently(looks, askedAtOnce, (look) => this.look(look));
    }
  }

  /** One request covers all groups of an account. Where no leader is known, all members are asked. */
  private looksAt(groups: readonly Confirmations[]): Look[] {
    const looks = new Map<string, Look>();
    for (const group of groups) {
      const { account, leader, members } = group;
      if (members.every((one) => one === this.cluster.self || !group.errorOf(one))) continue;
      for (const peer of leader === '' ? members : [leader]) {
        const key = `${peer} ${account}`;
        if (!looks.has(key)) looks.set(key, { peer, account, groups: [] });
        looks.get(key)!.groups.push(group);
      }
    }
    return [...looks.values()];
  }

  private async look({ peer, account, groups }: Look): Promise<void> {
    const { elapsedMs } = this;
    if (elapsedMs > lookingMsMax) return;
    const raftz = await (peer === this.cluster.self
      ? this.ownRaftz(account)
      : this.ask(peer, 'RAFTZ', { account }));
    await inTurns(this.context.scheduler, groups, (group) => group.note(peer, raftz, elapsedMs));
  }

  private async ownRaftz(account: string): Promise<Json | undefined> {
    let text = '';
    for (const piece of jsonPieces(this.cluster.peers.status.buildRaftz(account, ''))) {
      text += piece;
      await workTurns(this.context.scheduler).next();
    }
    return parseObject(text);
  }

  /** Asks each server for its health, which makes it try its disk (checked-health.ts), and for its routes. */
  async askServers(): Promise<void> {
    const { meta, self } = this.cluster;
    const others = without(meta.group.core.members.peers, [self]);
    await mapConcurrently(others, askedAtOnce, async (peer) => {
      const [healthz, routez] = await Promise.all([
        this.ask(peer, 'HEALTHZ', { details: true }, reportHeader),
        this.ask(peer, 'ROUTEZ', {}),
      ]);
      this.healths.set(peer, new PeerHealth(healthz));
      const routed = listOf(routez?.routes).map((one) =>
        nameHash(textOf(objectOf(one).remote_name)),
      );
      if (routed.includes(self)) this.routes.set(peer, new Set(routed));
    });
  }

  healthOf(peer: string): PeerHealth {
    return this.healths.get(peer) ?? noHealth;
  }

  /** The permits that the other servers hold or claim, according to their latest responses. */
  *permits(): Generator<readonly [holder: string, permit: ReportedPermit]> {
    for (const [peer, { permits }] of this.healths) for (const one of permits) yield [peer, one];
  }

  /** Whether two servers of this server's cluster have no route to each other. */
  lacksRoute(from: string, to: string): boolean {
    return from !== to && this.routes.has(to) && this.routes.get(from)?.has(to) === false;
  }

  private async ask(
    peer: string,
    name: string,
    options: object,
    header?: Buffer,
  ): Promise<Json | undefined> {
    const id = (this.cluster.peers.table.get(peer) as ReportedPeer | undefined)?.serverId;
    if (id === undefined || this.silent.has(peer)) return undefined;
    const subject = requestSubject(id, name);
    const document = await askDocument(this.context, subject, options, { ...limits, header });
    if (document === undefined) this.silent.add(peer);
    return document;
  }
}
