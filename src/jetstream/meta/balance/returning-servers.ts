/**
 * A restarted server leads nothing, so the planner gives it its share of the leaders. Without `balance: auto`, leaders change
 * at no other time, so that what an operator has arranged stays.
 *
 * The server may decline. So no group is offered twice, and the offers end if it keeps none of the first few.
 */
import type { Pieces } from '../../../platform/work-turns.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Topology } from '../place/choose-peers.ts';
import { balanceRules } from './balance-rules.ts';
import type { Look } from './load-history.ts';
import { planBalance } from './plan-balance.ts';
import { type BalanceStep, type LoadedStream, nameOfGroup } from './plan-types.ts';

const pieceGroups = 256;

export class ReturningServers {
  /** These have their share. The next request for reports tells all servers. */
  served: PeerId[] = [];
  private readonly topology: Topology;
  private readonly hasWrongClock: (peer: PeerId) => boolean;
  private readonly offers = new Map<PeerId, Set<string>>();

  constructor(topology: Topology, hasWrongClock: (peer: PeerId) => boolean) {
    this.topology = topology;
    this.hasWrongClock = hasWrongClock;
  }

  /** Returns the steps for one server, because the plan for the next depends on them. */
  *plan(look: Look): Pieces<readonly BalanceStep[]> {
    const { topology, offers } = this;
    const due = new Set([...look.reports.values()].flatMap(({ server }) => server.returned));
    for (const peer of offers.keys()) if (!due.has(peer)) offers.delete(peer);
    this.served = [];
    for (const peer of topology.members) {
      if (!due.has(peer) || !topology.isOnline(peer) || this.hasWrongClock(peer)) continue;
      const offered = offers.getOrInsertComputed(peer, () => new Set());
      const steps = yield* this.planFor(look, peer, offered);
      for (const { group } of steps) offered.add(nameOfGroup(group));
      if (steps.length > 0) return steps;
      if (!look.behind.has(peer)) this.served.push(peer);
    }
    return [];
  }

  private *planFor(look: Look, peer: PeerId, offered: Set<string>): Pieces<BalanceStep[]> {
    const { classes, servers, hasKept } = yield* classesOf(look, peer, offered);
    const stepsMax = hasKept ? balanceRules.offersMax : balanceRules.firstOffersMax - offered.size;
    const steps: BalanceStep[] = [];
    for (const streams of classes) {
      const plan = yield* planBalance({
        topology: this.topology,
        servers,
        targets: [peer],
        draining: [],
        streams,
        ratio: 1,
        stepsMax: stepsMax - steps.length,
        movesMax: 0,
      });
      steps.push(...plan.steps);
    }
    return steps;
  }
}

/**
 * Sorts the groups into three classes that are spread separately: loaded groups, idle streams and idle consumers. The idle
 * ones count alike, because any of them may get load later.
 */
function* classesOf(look: Look, peer: PeerId, offered: ReadonlySet<string>) {
  const [loaded, streams, consumers]: [LoadedStream[], LoadedStream[], LoadedStream[]] = [
    [],
    [],
    [],
  ];
  const servers = new Set<PeerId>();
  let hasKept = false;
  let count = 0;
  for (const stream of look.streams) {
    for (const group of stream.groups) {
      if (++count % pieceGroups === 0) yield;
      const isShared = group.peers.length > 1 && group.peers.includes(peer);
      const wasOffered = isShared && offered.has(nameOfGroup(group));
      const successors = wasOffered ? [] : group.successors;
      hasKept ||= wasOffered && group.leader === peer;
      if (isShared) for (const one of group.peers) servers.add(one);
      if (group.leaderLoad >= balanceRules.idleLoad) {
        loaded.push({ ...stream, groups: [{ ...group, successors }] });
      } else if (group.peers.length > 1) {
        const counted = { ...group, successors, leaderLoad: 1, followerLoad: 0 };
        (group.consumer === undefined ? streams : consumers).push({ ...stream, groups: [counted] });
      }
    }
  }
  return { classes: [loaded, streams, consumers], servers: [...servers], hasKept };
}
