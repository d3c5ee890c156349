/**
 * Which servers a new meta group waits for. Its first election needs the votes of all, so that servers with empty
 * disks cannot elect one of them while another has the data. The configuration only lists addresses: which of them
 * run JetStream is known when they have answered. Pure.
 */
import type { Options } from '../../../options/types.ts';

export interface SeenServer {
  readonly name: string;
  readonly cluster: string;
  readonly hasJetStream: boolean;
}

export interface ListedRoute {
  readonly address: string;
  /** The name of the server that was found there. */
  readonly server: string | undefined;
  /** How many addresses its DNS name has. */
  readonly count: number;
}

/** By cluster: how many addresses `routes` and `gateways` have for it. */
export type Listed = ReadonlyMap<string, number>;

/** As in nats-server: one server is no cluster. */
const sizeMin = 2;

export function listedServers({ routes, gateway }: Options, ownCluster: string): Listed {
  const others = gateway.gateways.filter(({ name }) => name !== ownCluster);
  return new Map([
    [ownCluster, routes.length],
    ...others.map(({ name, urls }) => [name, urls.length] as const),
  ]);
}

/** Before anybody has answered, as nats-server guesses it. */
export function expectedServers(listed: Listed): number {
  return Math.max(
    sizeMin,
    [...listed.values()].reduce((sum, count) => sum + count, 0),
  );
}

/** By cluster: how many of its listed servers have not answered. `seen` includes this server. */
function unanswered(listed: Listed, seen: readonly SeenServer[]): [string, number][] {
  return [...listed].flatMap(([name, count]): [string, number][] => {
    const missing = count - seen.filter(({ cluster }) => cluster === name).length;
    return missing > 0 ? [[name, missing]] : [];
  });
}

/** Only when all have answered are those without JetStream left out: a silent one may have it, and data. */
export function firstSize(listed: Listed, seen: readonly SeenServer[]): number {
  const voters = seen.filter(({ hasJetStream }) => hasJetStream).length;
  if (voters === seen.length || unanswered(listed, seen).length > 0) return expectedServers(listed);
  return Math.max(sizeMin, voters);
}

/** The addresses whose servers are not among `near`, which includes this one. No other server can stand in for them. */
export function missingRoutes(
  routes: readonly ListedRoute[],
  near: readonly SeenServer[],
): string[] {
  const isThere = ({ server, count }: ListedRoute): boolean =>
    near.length >= count && near.some(({ name }) => name === server);
  return routes.filter((route) => !isThere(route)).map(({ address }) => address);
}

/**
 * The names of the servers whose votes the first election needs, or undefined while somebody is missing. Only one address of a
 * gateway is dialled, so the servers behind it cannot be identified. But each candidate needs all of its own cluster and somebody
 * of each other one, so any two candidates share a voter.
 */
export function firstVoters(
  listed: Listed,
  seen: readonly SeenServer[],
  missing: readonly string[],
): string[] | undefined {
  const isSeen = (name: string): boolean => seen.some(({ cluster }) => cluster === name);
  if (missing.length > 0 || ![...listed.keys()].every(isSeen)) return undefined;
  return seen.filter(({ hasJetStream }) => hasJetStream).map(({ name }) => name);
}

/** For whom a new cluster waits. `silentRoutes`: the addresses in `routes` to which there is no connection. */
export function describeFirstWait(
  listed: Listed,
  seen: readonly SeenServer[],
  silentRoutes: readonly string[],
): string {
  const namesOf = (hasJetStream: boolean): string =>
    seen
      .flatMap((one) => (one.hasJetStream === hasJetStream ? [one.name] : []))
      .sort()
      .join(', ');
  const missing = unanswered(listed, seen).map(([name, count]) => `${count} of cluster ${name}`);
  return [
    `a new cluster needs the votes of all ${firstSize(listed, seen)} servers`,
    `with JetStream: ${namesOf(true)}`,
    namesOf(false) && `without JetStream: ${namesOf(false)}`,
    missing.length > 0 && `not seen yet: ${missing.join(', ')}`,
    silentRoutes.length > 0 && `no route to: ${silentRoutes.join(', ')}`,
  ]
    .filter(Boolean)
    .join('; ');
}
