/**
 * Responds to requests that another server may have received. The assignment names the requester. Several servers know such a
 * request, so the one that is going to respond claims it, and tells the others.
 */

import { Buffer } from 'node:buffer';
import { nameHash } from '../../base/name-hash.ts';
import { RecentMap } from '../../base/recent-map.ts';
import type { InternalClient } from '../../deliver/internal-client.ts';
import type { Waits } from '../../platform/waits.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { ApiDispatch } from '../api/dispatch.ts';
import type { Requester } from '../context/requester.ts';
import type { ApiRequest } from '../local/api-listener.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { MetaPosition } from '../replication/replica.ts';
import type { JetStreamClusterHost } from './cluster-host.ts';
import { accountOf } from './group/assignment.ts';

const noPayload = Buffer.alloc(0);
/** How long a response waits for a server that hangs: for the client's own server, and for any other. */
const announcedMs = { own: 1000, others: 100 } as const;

/** Takes the id of a request. All servers listen. */
const claimSubject = '$JSC.TNATSD.CLAIM';
/** No client waits longer for a response. */
export const requestMsMax = 30_000;
const claimsMax = 50_000;
const idLengthMax = 32;

/** A request that has become an op of the meta group. */
export interface LoggedRequest {
  readonly assignment: Requester;
  readonly position: MetaPosition;
}

const idOf = ({ assignment, position }: LoggedRequest): string =>
  `${position.index} ${nameHash(assignment.reply ?? '')}`;

interface ResponseParts {
  readonly system: InternalClient;
  readonly js: JetStream;
  readonly host: Pick<JetStreamClusterHost, 'routesOf'>;
  readonly delays: Waits;
  readonly api: { readonly dispatch: Pick<ApiDispatch, 'count' | 'reply'> };
}

export class ClusterResponses {
  private readonly cluster: ResponseParts;

  /** A claim may arrive before its request has been applied here. */
  private readonly claims = new RecentMap<string, true>(requestMsMax, claimsMax);

  constructor(cluster: ResponseParts) {
    this.cluster = cluster;
    cluster.system.subscribe(claimSubject, (_subject, _reply, _header, payload) =>
      this.claims.set(
        payload.latin1Slice(0, Math.min(payload.length, idLengthMax)),
        true,
        this.nowMs,
      ),
    );
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  claim(request: LoggedRequest): void {
    if (request.assignment.reply)
      this.cluster.system.publish(claimSubject, Buffer.from(idOf(request)));
  }

  isClaimed(request: LoggedRequest): boolean {
    return this.claims.get(idOf(request), this.nowMs) === true;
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
