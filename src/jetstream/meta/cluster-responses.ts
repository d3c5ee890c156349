/** Responds to requests that another server may have received. The assignment names the requester. */

import { Buffer } from 'node:buffer';
import type { Waits } from '../../platform/waits.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { ApiDispatch } from '../api/dispatch.ts';
import type { Requester } from '../context/requester.ts';
import type { ApiRequest } from '../local/api-listener.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { JetStreamClusterHost } from './cluster-host.ts';
import { accountOf } from './group/assignment.ts';

const noPayload = Buffer.alloc(0);
/** How long a response waits for a server that hangs: for the client's own server, and for any other. */
const announcedMs = { own: 1000, others: 100 } as const;

interface ResponseParts {
  readonly js: JetStream;
  readonly host: Pick<JetStreamClusterHost, 'routesOf'>;
  readonly delays: Waits;
  readonly api: { readonly dispatch: Pick<ApiDispatch, 'count' | 'reply'> };
}

export class ClusterResponses {
  private readonly cluster: ResponseParts;

  constructor(cluster: ResponseParts) {
    this.cluster = cluster;
  }

  /** Sends a response that is counted and audited like any other. `type` lacks the prefix that all types share. */
  send(requester: Requester, type: string, members: object, header?: Buffer): void {
    const { js, api } = this.cluster;
    const { client, subject = '', reply = '' } = requester;
    if (reply === '') return;
    const account = js.host.account(accountOf(requester)) ?? js.host.systemAccount;
    const request = {
      account,
      client,
      subject: wireSubject(subject),
      reply: wireSubject(reply),
      header: undefined,
      payload: noPayload,
      from: undefined,
    };
    api.dispatch.count(js.of(account), 'error' in members);
    api.dispatch.reply(request, type, members, header);
  }

  /** Responds to a request that no API handler takes. It is audited, but not counted. */
  reply(request: ApiRequest, type: string, members: object): void {
    this.cluster.api.dispatch.reply(request, type, members);
  }

  /**
   * Resolves when the other servers know this server's subscriptions in the requester's account. Responses take the
   * route of the system account and could overtake that interest. The client's first message would then find no
   * responders.
   */
  async whenAnnounced(requester: Requester): Promise<void> {
    const { host, delays } = this.cluster;
    const routes = [...host.routesOf(accountOf(requester))];
    await Promise.all(
      routes.map(({ link, pings }) => {
        const isOwn = link?.remoteName === requester.client.server;
        return delays.wait(isOwn ? announcedMs.own : announcedMs.others, pings.roundTrip());
      }),
    );
  }
}
