/** The services that clustered JetStream needs from its server, beyond JetStreamHost. */

import type { Account } from '../../account/account.ts';
import type { Connection } from '../../connection/connection.ts';
import type { ClusterClock } from '../context/cluster-clock.ts';
import type { ListedRoute } from './group/census.ts';

export interface JetStreamClusterHost {
  /** The same clock as that of JetStreamHost. */
  readonly clock: ClusterClock;
  readonly clusterName: string;
  /** See `Machine.bootId`. */
  readonly bootId?: string | undefined;
  /** That of the store: see `Machine.mountId`. */
  readonly mountId?: string | undefined;
  /** How long the main thread has been busy since it started. It is 0 where that is not measured. */
  busyMs(): number;
  /** The servers that routes lead to, each once. */
  routedServers(): { readonly name: string; readonly hasJetStream: boolean }[];
  /** The addresses in `routes`, with the servers that they lead to. */
  listedRoutes(): ListedRoute[];
  /** Makes one more attempt to connect to such an address. */
  dialAgain(address: string): void;
  /** The names of the clusters that gateways lead to. */
  otherClusters(): readonly string[];
  /** It may be a part of the JetStream of a hub. */
  readonly mayExtend: boolean;
  /** The domains of the hubs that it is connected to in the system account. */
  hubDomains(): readonly string[];
  /**
   * Joins the JetStream of the hubs: Raft and the API then cross the connections to hubs of its domain.
   */
  extendOverHubs(): void;
  /** The routes over which other servers learn of the subscriptions of an account. */
  routesOf(account: string): Iterable<Connection>;
  /** Finds an account, and fetches it first if necessary. */
  lookUpAccount(name: string): Promise<Account | undefined>;
  /** Turns JetStream off until a reload or a restart. */
  disable(): void;
}
