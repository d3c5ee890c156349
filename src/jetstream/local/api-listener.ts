/**
 * Receives API requests: `$JS.API.>` in every account. nats-server sends them to the system account by a service
 * import. Here a request stays in its account, which is also the account that is meant if another one imports the API
 * from it. An account that imports the API from another one has no listener. Requests to a domain come here too,
 * because the server maps their subjects. In a cluster all accounts import it, and only the system account listens.
 */

import { Buffer } from 'node:buffer';
import type { Account } from '../../account/account.ts';
import type { ClientInfo } from '../../connection/client-info.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { matchesSubject } from '../../subject/match.ts';

export interface ApiRequest {
  readonly account: Account;
  /** As nats-server would see it: `$JS.API.…`, without a domain. */
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  /** Undefined: the server itself. */
  readonly from: Connection | undefined;
  /** In a cluster: who asks. The request came through the system account, and is answered there. */
  readonly client?: ClientInfo;
}

export const apiPrefix = '$JS.API.';
/** What is answered by the consumer or the stream itself, once it is there. */
const elsewhere = /^\$JS\.API\.(?:CONSUMER\.MSG\.NEXT|CONSUMER\.RESET|DIRECT\.GET)\./;

/** Nobody hears that there is no such consumer. */
const resetPrefix = `${apiPrefix}CONSUMER.RESET.`;

export class ApiListener {
  /** The accounts whose streams and consumers do not listen yet. What is for these is taken for them. */
  readonly coming = new Set<Account>();
  private readonly deliverer: Deliverer;
  private readonly process: (request: ApiRequest) => void;
  private readonly clients = new Map<Account, InternalClient>();
  private closed = false;

  constructor(deliverer: Deliverer, process: (request: ApiRequest) => void) {
    this.deliverer = deliverer;
    this.process = process;
  }

  /** Listens in these accounts and in no other. */
  listenIn(accounts: Iterable<Account>, system: Account | undefined): void {
    const wanted = new Set(accounts);
    for (const account of [...this.clients.keys()]) if (!wanted.has(account)) this.leave(account);
    for (const account of wanted) this.follow(account, system);
  }

  /** Listens in this account unless it has the API from elsewhere. */
  follow(account: Account, system: Account | undefined): void {
    if (this.closed || importsApi(account)) this.leave(account);
    else if (!this.clients.has(account)) this.enter(account, account === system);
  }

  /** For good. */
  close(): void {
    this.closed = true;
    for (const account of [...this.clients.keys()]) this.leave(account);
  }

  private enter(account: Account, isSystem: boolean): void {
    const client = new InternalClient(this.deliverer, account);
    this.clients.set(account, client);
    client.subscribeSink(`${apiPrefix}>`, (from, msg) => {
      const subject = msg.subject();
      // Those have listeners of their own; without one the requester is to hear that nobody is there.
      if (!isSystem && elsewhere.test(subject) && !this.coming.has(account)) {
        return subject.startsWith(resetPrefix);
      }
      const header = msg.header();
      const request = {
        account,
        subject,
        reply: msg.reply(),
        from: from ?? undefined,
        header: header && Buffer.from(header),
        payload: msg.keptPayload(),
      };
      this.deliverer.afterwards(() => this.process(request));
      return true;
    });
  }

  private leave(account: Account): void {
    this.clients.get(account)?.close();
    this.clients.delete(account);
  }
}

/** Has the account the API of another one? */
export function importsApi(account: Account): boolean {
  return account.serviceImports.some(({ from }) => matchesSubject(from, `${apiPrefix}INFO`));
}
