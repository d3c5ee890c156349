/** `cluster_traffic`: the groups of an account talk in the system account or in their own, and move when that changes. */

import { InternalClient } from '../../../deliver/internal-client.ts';
import type { Outgoing } from '../../../raft/effects.ts';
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
  current: RaftTransport;
  readonly links = new Set<MovableLink>();

  constructor(system: RaftTransport) {
    this.current = system;
  }

  use(transport: RaftTransport, client: InternalClient | undefined): void {
    this.current = transport;
    for (const link of this.links) link.rejoin();
    this.client?.close();
    this.client = client;
  }

  join(group: string, listener: GroupListener): GroupLink {
    return new MovableLink(this, group, listener);
  }
}

class MovableLink implements GroupLink {
  private readonly transport: Pick<AccountTransport, 'current' | 'links'>;
  private readonly group: string;
  private readonly listener: GroupListener;
  private link: GroupLink;
  private leads = false;

  constructor(transport: MovableLink['transport'], group: string, listener: GroupListener) {
    this.transport = transport;
    this.group = group;
    this.listener = listener;
    this.link = transport.current.join(group, listener);
    transport.links.add(this);
  }

  rejoin(): void {
    this.link.close();
    this.link = this.transport.current.join(this.group, this.listener);
    this.link.lead(this.leads);
  }

  send(outgoing: Outgoing): void {
    this.link.send(outgoing);
  }

  forward(op: Buffer): void {
    this.link.forward(op);
  }

  whenJoined(members: number, callback: () => void): void {
    this.link.whenJoined?.(members, callback);
  }

  lead(leads: boolean): void {
    this.leads = leads;
    this.link.lead(leads);
  }

  close(): void {
    this.transport.links.delete(this);
    this.link.close();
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
