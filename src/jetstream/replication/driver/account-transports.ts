/** `cluster_traffic`: the groups of an account talk in the system account or in their own, and move when that changes. */
import { InternalClient } from '../../../deliver/internal-client.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import {
  type GroupLink,
  type GroupListener,
  type RaftTransport,
  SubjectTransport,
} from './raft-transport.ts';

class AccountTransport implements RaftTransport {
  /** Undefined: in the system account. */
  client: InternalClient | undefined;
  private current: RaftTransport;
  private readonly rejoins = new Set<() => void>();

  constructor(system: RaftTransport) {
    this.current = system;
  }

  use(transport: RaftTransport, client: InternalClient | undefined): void {
    this.current = transport;
    for (const rejoin of this.rejoins) rejoin();
    this.client?.close();
    this.client = client;
  }

  join(group: string, listener: GroupListener): GroupLink {
    let link = this.current.join(group, listener);
    let isLeading = false;
    const rejoin = (): void => {
      link.close();
      link = this.current.join(group, listener);
      link.lead(isLeading);
    };
    this.rejoins.add(rejoin);
    return {
      send: (outgoing) => link.send(outgoing),
      forward: (op) => link.forward(op),
      whenJoined: (members, callback) => link.whenJoined?.(members, callback),
      lead: (leads) => {
        isLeading = leads;
        link.lead(leads);
      },
      close: () => {
        this.rejoins.delete(rejoin);
        link.close();
      },
    };
  }
}

export class AccountTransports {
  private readonly host: JetStreamHost;
  private readonly system: RaftTransport;
  private readonly byAccount = new Map<string, AccountTransport>();

  constructor(host: JetStreamHost, system: RaftTransport) {
    this.host = host;
    this.system = system;
  }

  of(account: string): RaftTransport {
    const transport = this.byAccount.get(account) ?? new AccountTransport(this.system);
    this.byAccount.set(account, transport);
    this.follow(account);
    return transport;
  }

  /** The settings of the account may have changed. */
  follow(name: string): void {
    const { host } = this;
    const transport = this.byAccount.get(name);
    const account = host.account(name);
    const owner = account?.spec?.clusterTrafficOwner === true ? account : undefined;
    if (transport === undefined || transport.client?.account === owner) return;
    const client = owner && new InternalClient(host.deliverer, owner);
    transport.use(client ? new SubjectTransport(client, host.random) : this.system, client);
  }

  close(): void {
    for (const { client } of this.byAccount.values()) client?.close();
  }
}
