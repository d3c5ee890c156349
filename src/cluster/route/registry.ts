/** What the connections of routes ask of, and tell, those who know all of them. */
import type { PermissionSet } from '../../auth/permissions.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { ListedAddresses } from './listed-addresses.ts';
import type { OwnIntroduction } from './own-introduction.ts';
import type { Route } from './route.ts';
import type { RouteInterest } from './route-interest.ts';
import type { RoutePlaces } from './route-places.ts';

/** The cluster that another server says it belongs to. */
export interface ClusterClaim {
  readonly name: string;
  /** It made the name up. */
  readonly isDynamic: boolean;
  readonly serverId: string;
  /** It called, and was not dialled. */
  readonly isCaller: boolean;
}

export interface RouteRegistry {
  /** `permissions` of the cluster: publish is what it imports, subscribe what it exports. */
  readonly permissions: PermissionSet | undefined;
  readonly self: OwnIntroduction;
  readonly listed: ListedAddresses;
  readonly places: RoutePlaces;
  readonly interest: RouteInterest;
  /** False: it belongs to another cluster. This server takes over the name when its own was made up. */
  agreeOnCluster(claim: ClusterClaim): boolean;
  /** INFO of a route that is registered. */
  update(matched: Route, info: PeerInfo): void;
  /** Connects once more to the same server. */
  dialNext(matched: Route): void;
}
