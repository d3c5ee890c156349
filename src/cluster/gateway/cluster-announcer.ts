/**
 * Tells other clusters what this one subscribes to. A server that dials us gets all subscriptions of every account,
 * and then each change. Clients of this server, other servers of the cluster and leaf nodes count together: a subject
 * is announced when the first of them subscribes, and withdrawn when the last one unsubscribes.
 */

import type { Account } from '../../account/account.ts';
import { goQuote } from '../../base/go-quote.ts';
import { type Connection, connectionKinds } from '../../connection/connection.ts';
import { eachInPieces } from '../../platform/work-turns.ts';
import { roles, type Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { encodePeerInfo } from '../../wire/peer-info.ts';
import { announceInTurns, linesPerPiece } from '../announce-in-turns.ts';
import { AnnouncedInterest, type Interest, isTellable } from '../announced-interest.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { encodeInterest } from './gateway-lines.ts';
import type { InboundGateway } from './inbound-gateway.ts';
import { gatewayCommands } from './outbound-gateway.ts';

export class ClusterAnnouncer {
  private readonly host: Pick<ClusterHost, 'options'>;
  private readonly clusterName: string;
  private readonly listeners: ReadonlySet<InboundGateway>;
  private readonly accounts = new Map<string, AnnouncedInterest>();

  /** `listeners` are those who are told. */
  constructor(
    host: Pick<ClusterHost, 'options'>,
    clusterName: string,
    listeners: ReadonlySet<InboundGateway>,
  ) {
    this.host = host;
    this.clusterName = clusterName;
    this.listeners = listeners;
  }

  get accountNames(): Iterable<string> {
    return this.accounts.keys();
  }

  /** The account is gone: nobody here wants anything. */
  leave({ name }: Account): void {
    const interest = this.accounts.get(name);
    for (const one of interest?.all() ?? []) this.tell({ ...one, count: 0 });
    interest?.close();
    this.accounts.delete(name);
  }

  /** An account exists (again). */
  follow(account: Account): void {
    const { name } = account;
    let complete = false;
    const interest = new AnnouncedInterest(
      account,
      (sub) => isOfCluster(sub) && isTellable(sub, this.host.options),
      (change, count) => {
        if (complete && (count === 0 || change.count === 0)) this.tell(change);
      },
      false,
    );
    complete = true;
    this.accounts.set(name, interest);
    for (const gateway of this.listeners) {
      gateway.expect(name);
      send(gateway, queueLines([interest]));
      send(gateway, this.plainLines(gateway, [[name, interest]]));
    }
  }

  private tell(interest: Interest): void {
    const line = encodeInterest(interest);
    for (const { connection } of this.listeners) {
      if (connection.trace) connection.traceOut('', line.trimEnd());
      connection.send(line);
    }
  }

  /** Everything, to a new gateway; queue groups come first, as in nats-server. */
  sendQueues(gateway: InboundGateway): void {
    send(gateway, queueLines([...this.accounts.values()]));
  }

  sendPlain(gateway: InboundGateway): void {
    send(gateway, this.plainLines(gateway, [...this.accounts]));
  }

  private *plainLines(
    gateway: InboundGateway,
    accounts: readonly [string, AnnouncedInterest][],
  ): Iterable<string> {
    const { allSubsStart, allSubsComplete } = gatewayCommands;
    for (const [name] of accounts) yield this.commandLine(gateway, name, allSubsStart);
    for (const [name, interest] of accounts) {
      for (const one of interest.all()) yield one.queue === '' ? encodeInterest(one) : '';
      yield this.commandLine(gateway, name, allSubsComplete);
    }
  }

  private commandLine(gateway: InboundGateway, accountName: string, command: number): string {
    const { connection, clusterName } = gateway;
    const complete = command === gatewayCommands.allSubsComplete ? ' complete' : '';
    connection.logDebug(
      `Gateway ${goQuote(clusterName)}: switching account ${goQuote(accountName)} to Interest-Only mode${complete}`,
    );
    const payload = Buffer.from(accountName, 'utf8').toString('base64');
    const info = { gateway: this.clusterName, gateway_cmd: command, gateway_cmd_payload: payload };
    return wireSubject(encodePeerInfo(info, false));
  }
}

function* queueLines(accounts: readonly AnnouncedInterest[]): Iterable<string> {
  for (const interest of accounts) {
    for (const one of interest.all()) yield one.queue === '' ? '' : encodeInterest(one);
  }
}

/** Each line is made when it is sent. An empty one stands for interest that was looked at and passed over. */
function send({ connection }: InboundGateway, lines: Iterable<string>): void {
  const sendLine = (line: string): void => {
    if (line !== '') connection.send(line);
  };
  void announceInTurns(connection, eachInPieces(lines, linesPerPiece, sendLine));
}

/** Everybody of the cluster; not the hub that this server dialled as a leaf node. */
function isOfCluster(sub: Subscription): boolean {
  if (sub.role === roles.service) return false;
  if (sub.role !== roles.remote) return true;
  const { kind, link } = sub.owner as Connection;
  return kind !== connectionKinds.leaf || link?.spoke === false;
}
