/** Responds to requests that another server may have received. The assignment names the requester. */

import { Buffer } from 'node:buffer';
import { type Waits, within } from '../../platform/waits.ts';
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
/** How long a leader waits for the last messages over its routes. A server that has sent something lately is probably only slow, and gets more time. */
const withdrawnMs = { first: 500, more: 1000 } as const;
const activeMs = 5000;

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

  /** Resolves when they know of subscriptions that have ended, so that nothing more is on its way to those. */
  async whenWithdrawn(account: string): Promise<void> {
    const { host, js } = this.cluster;
    // Use the host's timers, because those of the cluster have ended when a stopping server transfers leadership.
    const { timers } = js.host;
    const routes = [...host.routesOf(account)];
    const inputMs = routes.map(({ lastInMs }) => lastInMs);
    const trips = routes.map(({ pings }) => pings.roundTrip());
    if (await within(timers, withdrawnMs.first, Promise.all(trips))) return;
    const isCutOff = routes.every((route, i) => route.lastInMs === inputMs[i]);
    if (isCutOff) return;
    const silentMs = routes.map((route) => route.host.clock.nowMs() - route.lastInMs);
    const slow = trips.filter((_, i) => silentMs[i]! < activeMs);
    await within(timers, withdrawnMs.more, Promise.all(slow));
  }
}
