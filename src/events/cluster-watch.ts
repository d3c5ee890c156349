/**
 * Listens to what other servers tell of themselves: their numbers (STATSZ) are their heartbeat, their counts of an
 * account's connections (CONNS) add up to the limits of that account, SHUTDOWN and LAMEDUCK end both.
 *
 * An account's count comes when it changes and every 30 s; for an account that is new here the others are asked.
 */
import type { Account } from '../account/account.ts';
import { countOf, isText, type Json, objectOf, parseObject } from '../base/foreign-json.ts';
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
    const on = (subject: string, process: (payload: Buffer, heard: string) => void): void => {
      client.subscribe(
        subject,
        (heard, _reply, _header, payload) => process(payload, heard),
        '',
        scopes.others,
      );
    };
    on('$SYS.SERVER.*.STATSZ', (payload) => this.processStats(payload));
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

  private processStats(payload: Buffer): void {
    const speaker = speakerOf(membersOf(payload));
    if (speaker !== undefined && speaker.id !== this.host.info().server_id) {
      this.servers.hear(speaker.id, speaker.seq);
    }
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

/** What cannot be read has no members. */
const membersOf = (payload: Buffer): Json => parseObject(payload.toString('utf8')) ?? {};

function speakerOf({ server }: Json): Speaker | undefined {
  const { id, seq } = objectOf(server);
  return isText(id) && typeof seq === 'number' ? { id, seq } : undefined;
}
