/** What links between servers need from theirs; implemented by server/. */
import type { Account } from '../account/account.ts';
import type { Accounts } from '../account/accounts.ts';
import type { PasswordChecker } from '../auth/bcrypt-checker.ts';
import type { LeafUsers } from '../auth/leaf-users.ts';
import type { Connection } from '../connection/connection.ts';
import type { ConnectionHost } from '../connection/connection-host.ts';
import type {
  Accepted,
  ListenAddress,
  PortState,
  ServerListener,
  ServerNetwork,
} from '../connection/server-network.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import type { Options, TlsOptions } from '../options/types.ts';
import type { Scheduler } from '../platform/clock.ts';
import type { ReadBuffer } from '../wire/client-parser.ts';

/** Where clients can connect in the cluster: `host:port` each. */
export interface ClientAddresses {
  readonly clients: readonly string[];
  readonly webSockets: readonly string[];
}

export interface ClusterHost extends ConnectionHost {
  readonly accounts: Accounts;
  readonly deliverer: Deliverer;
  readonly network: ServerNetwork;
  readonly readArea: ReadBuffer;
  readonly serverId: string;
  /** For hashed passwords of servers. */
  readonly passwords: PasswordChecker;
  readonly lameDuck: boolean;
  /** Who may connect as a leaf node; another one after a reload. */
  readonly leafUsers: LeafUsers;
  readonly scheduler: Scheduler;
  nextConnectionId(): number;
  readFile(path: string): Promise<Buffer>;
  /** The account may use JetStream here. */
  hasJetStream(account: Account): boolean;
  /** Whether its JetStream is one with that of a server which has its system account and domain. */
  jetStreamSharing(isDialled: boolean): 'shared' | 'apart' | 'undecided';
  /** Of a remote with `jetstream_cluster_migrate`. */
  onHubReach(account: string, isCutOff: boolean): void;
  /** A leaf node, or a hub, is connected and knows our interest. */
  onLeafNode(connection: Connection): void;
  /** The names of the clusters that gateways lead to. */
  readonly otherClusters: readonly string[] | undefined;
  /** Whether this server leads what the key of a hold names (deliver/holds.ts). */
  servesAsset(key: string): boolean;
  /** Messages wait on some server until this Raft group has a leader. */
  onGroupNeeded(group: string): void;
  /** One connection to a server has closed. Its subscriptions are removed afterwards; `interest` lists their subjects by account. */
  onRouteClosed(serverName: string, interest: () => Map<string, Set<string>>): void;
  /** The last route to a server has closed. `probe` finds out whether the server has ended. */
  onRoutesLost(serverName: string, probe: () => Promise<PortState>): void;
  /** The name of the cluster was made up, and others have a better one. */
  setClusterName(name: string): void;
  /** INFO says so from now on; clients that can hear it are told. */
  advertise(addresses: ClientAddresses): void;
  /**
   * Listens; `tlsOf` finds the certificates in the options of now and of every reload. Rejects as
   * `ServerNetwork.listen`.
   */
  listen(
    where: ListenAddress,
    tlsOf: (options: Options) => TlsOptions | undefined,
    onAccept: (accepted: Accepted) => void,
  ): Promise<ServerListener>;
}
