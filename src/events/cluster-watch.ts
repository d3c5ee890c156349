/**
 * Listens to what other servers tell of themselves: their numbers (STATSZ) are their heartbeat, their counts of an
 * account's connections (CONNS) add up to the limits of that account, SHUTDOWN and LAMEDUCK end both.
 *
 * An account's count comes when it changes and every 30 s; for an account that is new here the others are asked.
 */

import type { Account } from '../account/account.ts';
import { countOf, isText, type Json, objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { InternalClient } from '../deliver/internal-client.ts';
import { decodeHalf } from '../deliver/remote-latency.ts';
import { scopes } from '../subject/subscription.ts';
import { tokenAt, wireSubject } from '../subject/tokens.ts';
import type { EventPublisher } from './event-publisher.ts';
import type { EventsHost } from './events-host.ts';
import { RemoteServers } from './remote-servers.ts';

interface Speaker {
  readonly id: string;
  readonly seq: number;
}

type Reader = (payload: Buffer, heard: string, from: Connection | undefined) => void;

export class ClusterWatch {
  private readonly host: EventsHost;
  private readonly publisher: EventPublisher;
  readonly servers: RemoteServers;

  /** `onNew`: somebody is there who does not know this server. */
  constructor(publisher: EventPublisher, onNew: () => void) {
    this.publisher = publisher;
    this.host = publisher.host;
    this.servers = new RemoteServers(this.host, onNew);
  }

  listen(client: InternalClient): void {
    const on = (subject: string, process: Reader): void => {
      client.subscribe(
        subject,
        (heard, _reply, _header, payload, from) => process(payload, heard, from),
        '',
        scopes.others,
      );
    };
    on('$SYS.SERVER.*.STATSZ', (payload, _subject, from) => this.processStats(payload, from));
    on('$SYS.SERVER.*.SHUTDOWN', (_payload, subject) => this.servers.forget(tokenAt(subject, 3)));
    on('$SYS.SERVER.*.LAMEDUCK', (_payload, subject) => this.servers.forget(tokenAt(subject, 3)));
    on('$SYS.SERVER.ACCOUNT.*.CONNS', (payload) => this.processCounts(payload));
    on(this.countsReply, (payload) => this.processCounts(payload));
    on(`$SYS.LATENCY.M2.${this.host.serverHash}`, (payload) => {
      const half = decodeHalf(payload);
      if (half !== undefined) this.host.serviceHalf?.(half);
    });
    // Asks for all interest of an account, which gateways get from here anyway.
    on('$SYS.ACCOUNT.*.LEAFNODE.CONNECT', () => {});
  }

  stop(): void {
    this.servers.stop();
  }

  private get countsReply(): string {
    return `$SYS._INBOX_.${this.host.info().server_id}`;
  }

  /** The account may have connections elsewhere. */
  askFor(account: Account): void {
    const subject = `$SYS.REQ.ACCOUNT.${wireSubject(account.name)}.CONNS`;
    if (!this.publisher.hasInterest(subject)) return;
    const server = this.publisher.nextServerBlock();
    this.publisher.ask(subject, this.countsReply, { server, acc: account.name });
  }

  private processStats(payload: Buffer, from: Connection | undefined): void {
    const stats = membersOf(payload);
    const speaker = speakerOf(stats);
    if (speaker === undefined || speaker.id === this.host.info().server_id) return;
    this.servers.hear(speaker.id, speaker.seq);
    const { cluster, domain } = objectOf(stats.server);
    const sharesDomain = textOf(domain) === this.host.options.jetstream.domain;
    this.servers.setMemberBehindLeaf(
      speaker.id,
      sharesDomain && isBehindLeaf(from, textOf(cluster)),
    );
  }

  private processCounts(payload: Buffer): void {
    const told = membersOf(payload);
    const speaker = speakerOf(told);
    if (speaker === undefined || speaker.id === this.host.info().server_id) return;
    const account = typeof told.acc === 'string' ? this.host.account(told.acc) : undefined;
    if (account === undefined || !this.servers.hear(speaker.id, speaker.seq)) return;
    account.remote.update(speaker.id, {
      clients: countOf(told.conns),
      leafNodes: countOf(told.leafnodes),
    });
    this.host.closeExcess(account);
  }
}

/**
 * `cluster` is that of a server whose event came by `from`. Every client can learn the ids of the servers of this cluster
 * and of those behind gateways, so a leaf node that claims one of them must gain nothing.
 */
function isBehindLeaf(from: Connection | undefined, cluster: string): boolean {
  if (from?.kind === connectionKinds.leaf) return true;
  return from?.kind === connectionKinds.route && cluster !== from.host.clusterName;
}

/** What cannot be read has no members. */
const membersOf = (payload: Buffer): Json => parseObject(payload.toString('utf8')) ?? {};

function speakerOf({ server }: Json): Speaker | undefined {
  const { id, seq } = objectOf(server);
  return isText(id) && typeof seq === 'number' ? { id, seq } : undefined;
}
