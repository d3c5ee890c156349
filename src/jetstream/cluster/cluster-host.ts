/** What clustered JetStream takes from its server, beyond JetStreamHost. */
import type { Account } from '../../account/account.ts';
import type { Connection } from '../../connection/connection.ts';

export interface JetStreamClusterHost {
  readonly clusterName: string;
  /** Names of the servers that routes lead to; one may come several times. */
  routedServers(): Iterable<string>;
  /** Those that gateways lead to. */
  otherClusters(): readonly string[];
  /** The routes over which other servers learn of the subscriptions of an account. */
  routesOf(account: string): Iterable<Connection>;
  /** Also one that has to be fetched first. */
  lookUpAccount(name: string): Promise<Account | undefined>;
  /** Turns JetStream off until a reload or a restart. */
  disable(): void;
}
