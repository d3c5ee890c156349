/**
 * A connection that a server of another cluster dialled: messages come in, interest goes out (what this cluster
 * wants, see cluster-announcer.ts).
 *
 *     ← INFO     CONNECT, INFO →     ← interest, gossip     messages →
 */

import type { Account } from '../../account/account.ts';
import type { Answer } from '../../auth/bcrypt-checker.ts';
import { parseObject } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { Link } from '../../connection/link.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { MessageForm, PeerArguments } from '../../wire/peer-line.ts';
import type { MessageOperation, PeerOperation } from '../../wire/peer-parser.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { Peer } from '../peer.ts';
import { PeerClaims } from '../peer-claims.ts';
import type { GatewayRegistry } from './registry.ts';

const plain: MessageForm = { origin: false, account: true, header: false };
const withHeader: MessageForm = { origin: false, account: true, header: true };

/** Unknown accounts whose messages were refused; beyond that they are refused each time. */
const refusedMax = 1024;

interface GatewayConnect {
  readonly user: string;
  readonly pass: string;
  readonly gateway: string;
}

/** Undefined for what is no CONNECT. */
function decodeConnect(json: string): GatewayConnect | undefined {
  const parsed = parseObject(json);
  if (parsed === undefined) return undefined;
  const { user, pass, gateway } = parsed as Partial<Record<keyof GatewayConnect, unknown>>;
  const texts = [user, pass, gateway].map((value) => value ?? '');
  if (texts.some((text) => typeof text !== 'string')) return undefined;
  const [userText = '', passText = '', gatewayText = ''] = texts as string[];
  return { user: userText, pass: passText, gateway: gatewayText };
}

export class InboundGateway extends Peer {
  private readonly registry: GatewayRegistry;
  readonly link = new Link();
  /** The cluster at the other end. */
  clusterName = '';
  readonly claims: PeerClaims;
  private registered = false;
  private readonly refused = new Set<string>();

  constructor(host: ClusterHost, connection: Connection, registry: GatewayRegistry) {
    super(host, connection);
    this.registry = registry;
    this.claims = new PeerClaims(host, connection, ({ gateway }) => ({
      ...gateway,
      urls: gateway.gateways.flatMap(({ urls }) => urls),
    }));
    this.awaitsConnect = true;
    connection.link = this.link;
    connection.verbose = false;
  }

  start(): void {
    const { connection, host } = this;
    connection.sendUtf8(this.registry.infoLine());
    connection.startAuthTimer(host.options.gateway.authTimeoutSeconds);
    connection.stream.resume();
  }

  formOf(operation: MessageOperation): MessageForm | undefined {
    if (!this.registered || operation === 'LMSG') return undefined;
    return operation === 'RMSG' ? plain : withHeader;
  }

  // ---- handshake ----

  protected processConnect(json: string): void {
    if (!this.awaitsConnect && this.claims.renew(json)) return;
    this.connection.clearAuthTimer();
    const connect = decodeConnect(json);
    if (connect === undefined || !this.awaitsConnect) {
      this.violate('CONNECT cannot be parsed');
      return;
    }
    const admitted = this.claims.admit(connect);
    if (typeof admitted === 'boolean') this.judge(admitted, connect);
    else this.pauseFor(admitted, (answer) => this.judge(answer, connect));
  }

  /** After a reload, closes the connection if its credentials are no longer accepted. */
  async admitAgain(): Promise<void> {
    if (this.awaitsConnect) return;
    const admitted = await this.claims.isAdmitted();
    if (!admitted && !this.closed) this.refuseClaim(admitted, this.claims.user);
  }

  private judge(admitted: Answer, { user, gateway }: GatewayConnect): void {
    const { connection, registry } = this;
    if (!admitted) {
      this.refuseClaim(admitted, user);
      return;
    }
    connection.connectReceived = true;
    if (gateway === '') {
      this.refuse('attempted to connect to gateway port', closeReasons.wrongPort);
      return;
    }
    if (registry.rejects(gateway)) {
      connection.logError(`Rejecting connection from gateway ${goQuote(gateway)}`);
      const own = goQuote(this.host.options.gateway.name);
      connection.fail(`Connection to gateway ${own} rejected`, closeReasons.wrongGateway);
      return;
    }
    this.awaitsConnect = false;
    connection.pings.startEarly();
  }

  protected processInfo(info: PeerInfo): void {
    if (this.registered) return;
    const { connection, link, registry } = this;
    this.clusterName = info.gateway ?? '';
    connection.options.name = info.server_id;
    link.remoteId = info.server_id;
    link.remoteName = info.server_name;
    if (registry.hasServer(info.server_name)) {
      connection.logError(`Remote server has a duplicate name: ${goQuote(info.server_name)}`);
      connection.close(closeReasons.duplicateServerName);
      return;
    }
    this.registered = true;
    registry.registerInbound(this, info);
  }

  // ---- interest and messages ----

  protected processInterest(operation: PeerOperation): boolean {
    this.violate(`Received ${operation} from gateway on inbound connection`);
    return true;
  }

  /** Who sends for an account that does not exist here is told once. */
  protected override accountOf(msg: InboundMsg, args: PeerArguments): Account | undefined {
    const account = super.accountOf(msg, args);
    if (account !== undefined) return account;
    const name = msg.buffer.latin1Slice(args.accountStart, args.accountEnd);
    if (this.refused.has(name)) return undefined;
    if (this.refused.size < refusedMax) this.refused.add(name);
    this.connection.send(`A- ${name}\r\n`);
    return undefined;
  }

  /** An account begins to exist here: everything that is wanted is told from now on. */
  expect(accountName: string): void {
    this.refused.delete(wireSubject(accountName));
  }
}
