/**
 * Which other servers belong to the cluster, and which of them are lost. Members are those with a route and those of the
 * JetStream meta group; without JetStream also those that had a route a while ago.
 *
 * A server that has crashed loses its routes at once. One that hangs, or is cut off, keeps them for minutes: so while somebody
 * looks each is asked for its name once a second, and is lost when it neither answers nor sends anything else. One that
 * has crashed behind a leaf connection cannot even be asked, because its subscriptions have gone with it.
 */
import { nameHash } from '../../base/name-hash.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { ReportedPeer } from '../../jetstream/meta/place/peer.ts';
import { sleep } from '../../platform/waits.ts';
import type { MonitorContext } from '../context.ts';
import { askServer, requestSubject } from './ask-server.ts';

export interface Member {
  readonly name: string;
  /** Empty: unknown. */
  readonly id: string;
  /** How the server was lost; undefined if it is reachable. */
  readonly loss: string | undefined;
}

interface Response {
  readonly isSilent: boolean;
  readonly atMs: number;
}

const callEveryMs = 1000;
const silentMs = 2000;
/** A caller that needs certainty waits for a response that is at most this old. */
const freshMs = 5000;
/** Long enough that a scrape every minute can use the responses to the previous one. */
const validMs = 150_000;
/** A server that only routes knew may have been taken away on purpose. */
export const rememberedMs = 600_000;
const rememberedMax = 1024;

export class RollCall {
  private readonly context: MonitorContext;
  /** When each had a route last, by name. */
  private readonly routedMs = new Map<string, number>();
  /** Both by id. */
  private readonly responses = new Map<string, Response>();
  private readonly calls = new Map<string, Promise<void>>();

  constructor(context: MonitorContext) {
    this.context = context;
  }

  /** The members as far as they are known now, by name. Sends a request to those that are due for one. */
  members(): Member[] {
    const members = new Map<string, Member>();
    for (const member of [...this.routed(), ...this.ofMetaGroup(), ...this.remembered()]) {
      if (!members.has(member.name)) members.set(member.name, this.called(member));
    }
    const ids = new Set([...members.values()].map(({ id }) => id));
    for (const id of this.responses.keys()) if (!ids.has(id)) this.responses.delete(id);
    return [...members.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Resolves when each member has answered lately, or failed to. */
  async settle(): Promise<void> {
    const stale = this.members().filter(({ id }) => this.ageMsOf(id) > freshMs);
    await Promise.all(stale.flatMap(({ id }) => this.calls.get(id) ?? []));
  }

  /** For a member whose report has not arrived, because it may have been lost since its last response. */
  async lossOf({ name }: Member): Promise<string | undefined> {
    const find = (): Member | undefined => this.members().find((one) => one.name === name);
    const member = find();
    if (member === undefined || member.loss !== undefined) return member?.loss;
    await this.calling(member);
    return find()?.loss;
  }

  private *routed(): Generator<Member> {
    const nowMs = this.context.clock.monotonicMs();
    for (const { connection } of this.context.routes?.() ?? []) {
      const { remoteName: name = '', remoteId: id = '' } = connection.link ?? {};
      if (name === '') continue;
      // A server without a name has another one after each start.
      if (name !== id && (this.routedMs.has(name) || this.routedMs.size < rememberedMax))
        this.routedMs.set(name, nowMs);
      yield { name, id, loss: undefined };
    }
  }

  /** Those without a route: they may be of another cluster. */
  private *ofMetaGroup(): Generator<Member> {
    const cluster = clusterOf(this.context.jetstream?.());
    if (cluster === undefined) return;
    const { table } = cluster.peers;
    const routed = cluster.host.routedServers();
    // This includes a server that was removed, and is about to be stopped.
    for (const { name, hasJetStream } of routed) if (hasJetStream) this.routedMs.delete(name);
    for (const peer of cluster.meta.group.core.members.peers) {
      if (peer === cluster.self) continue;
      const known = table.get(peer) as ReportedPeer | undefined;
      const name = peerName(
        table.nameOf(peer) || routed.find((one) => nameHash(one.name) === peer)?.name,
        peer,
      );
      const isFar = known !== undefined && known.cluster !== cluster.name;
      // The meta group knows when it has left for good.
      this.routedMs.delete(name);
      if (isFar && table.isOnline(peer)) yield { name, id: known.serverId, loss: undefined };
      else yield { name, id: '', loss: isFar ? 'it has not been heard from' : noRoute };
    }
  }

  private *remembered(): Generator<Member> {
    const nowMs = this.context.clock.monotonicMs();
    for (const [name, atMs] of this.routedMs) {
      if (nowMs - atMs > rememberedMs) this.routedMs.delete(name);
      else yield { name, id: '', loss: noRoute };
    }
  }

  private ageMsOf(id: string): number {
    const atMs = this.responses.get(id)?.atMs ?? Number.NEGATIVE_INFINITY;
    return this.context.clock.monotonicMs() - atMs;
  }

  private called(member: Member): Member {
    const { name, id } = member;
    if (id === '') return member;
    const ageMs = this.ageMsOf(id);
    if (ageMs >= callEveryMs) void this.calling(member);
    const isSilent = ageMs < validMs && this.responses.get(id)?.isSilent === true;
    return isSilent ? { name, id, loss: 'it does not respond' } : member;
  }

  private calling(member: Member): Promise<void> {
    const call = this.calls.getOrInsertComputed(member.id, () => this.call(member));
    return call;
  }

  private async call({ name, id }: Member): Promise<void> {
    const { context } = this;
    // Messages that were in transit when it fell silent have arrived by then.
    let halfway: number | undefined;
    const timer = context.timers.after(silentMs / 2, () => (halfway = this.msgsFrom(id)));
    const question = { subject: requestSubject(id, 'IDZ'), payload: '' };
    const outcome = await askServer(context, question, silentMs, () => true);
    timer.clear();
    const isSilent =
      outcome === 'unasked'
        ? await this.staysCutOff(name)
        : outcome === 'late' && this.msgsFrom(id) === halfway;
    this.responses.set(id, { isSilent, atMs: context.clock.monotonicMs() });
    this.calls.delete(id);
  }

  /** A leaf node that connects again, or to another server, is away only for a moment. */
  private async staysCutOff(name: string): Promise<boolean> {
    const { context } = this;
    const isCutOff = (): boolean =>
      context.systemLine?.()?.leadsTo(name) === false &&
      ![...this.routed()].some((one) => one.name === name);
    if (!isCutOff()) return false;
    await sleep(context.timers, silentMs);
    return isCutOff();
  }

  private msgsFrom(id: string): number {
    let count = 0;
    for (const { connection } of this.context.routes?.() ?? []) {
      if (connection.link?.remoteId === id) count += connection.inMsgs;
    }
    return count;
  }
}

const noRoute = 'there is no route to it';

/** A server that this one has never heard is known by its peer id alone. */
export const peerName = (name: string | undefined, peer: string): string =>
  name || `Server name unknown at this time (peerID: ${peer})`;
