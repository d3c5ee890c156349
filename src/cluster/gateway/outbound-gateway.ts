/**
 * A connection that this server dialled to one of another cluster: messages go out, interest comes in.
 *
 *     ← INFO     CONNECT, INFO →     ← interest, gossip     messages →
 */
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { Link } from '../../connection/link.ts';
import { timingOf } from '../../connection/timing.ts';
import type { OptionUrl } from '../../options/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { Subscription } from '../../subject/subscription.ts';
import type { PeerInfo } from '../../wire/peer-info.ts';
import type { MessageForm } from '../../wire/peer-line.ts';
import type { PeerOperation } from '../../wire/peer-parser.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { Peer } from '../peer.ts';
import { type OwnLogin, SentLogin } from '../peer-claims.ts';
import { ClusterInterest } from './cluster-interest.ts';
import { decodeInterest } from './gateway-lines.ts';
import type { GatewayRegistry } from './registry.ts';
import type { RemoteCluster } from './remote-cluster.ts';

/** What an INFO between gateways may ask for. */
export const gatewayCommands = { gossip: 1, allSubsStart: 2, allSubsComplete: 3 } as const;

export class OutboundGateway extends Peer {
  private readonly registry: GatewayRegistry;
  readonly cluster: RemoteCluster;
  private readonly url: OptionUrl;
  readonly link = new Link();
  readonly interest: ClusterInterest;
  /** Stands for all that listen there when a message is sent. */
  readonly way: Subscription;
  /** The other side has said who it is. */
  private greeted = false;
  /** It is not dialled again when it closes. */
  final = false;
  private readonly sentLogin = new SentLogin();
  private takesNewLogin = false;
  private silence: Timer | undefined;

  constructor(
    host: ClusterHost,
    connection: Connection,
    registry: GatewayRegistry,
    { cluster, url }: { cluster: RemoteCluster; url: OptionUrl },
  ) {
    super(host, connection);
    this.registry = registry;
    this.cluster = cluster;
    this.url = url;
    this.interest = new ClusterInterest(connection, registry.beyond);
    this.way = new Subscription(connection, '', '', '');
    connection.link = this.link;
    connection.verbose = false;
  }

  /** Says nothing until the other side does. */
  start(): void {
    const { connection, host } = this;
    const { pingIntervalMs, maxPingsOut } = timingOf(connection.kind, false, host.options);
    this.silence = connection.after(pingIntervalMs * (maxPingsOut + 1), () => {
      connection.logDebug('Stale Client Connection - Closing');
      connection.fail('Stale Connection', closeReasons.staleConnection);
    });
    connection.stream.resume();
  }

  /** The connection is closed. */
  end(): void {
    this.silence?.clear();
    this.interest.drop();
  }

  /** Messages only go the other way. */
  formOf(): MessageForm | undefined {
    return undefined;
  }

  protected processConnect(): void {
    this.violate('Received CONNECT from gateway on outbound connection');
  }

  protected override processPong(): void {
    super.processPong();
    this.registry.reorder();
  }

  // ---- INFO ----

  protected processInfo(info: PeerInfo): void {
    const { connection, cluster, registry } = this;
    const first = !this.greeted;
    const command = info.gateway_cmd ?? 0;
    if (info.gateway === undefined) {
      const to = goQuote(cluster.name);
      this.refuse(`Attempt to connect to gateway ${to} using wrong port`, closeReasons.wrongPort);
      return;
    }
    if (info.gateway !== cluster.name) {
      if (first || command !== gatewayCommands.gossip) this.refuseCluster(info.gateway);
      else if (!registry.rejects(info.gateway)) registry.learn(info);
      return;
    }
    if (registry.hasServer(info.server_name)) {
      connection.logError(`Remote server has a duplicate name: ${goQuote(info.server_name)}`);
      connection.close(closeReasons.duplicateServerName);
      return;
    }
    if (info.gateway_urls !== undefined) cluster.useHosts(info.gateway_urls);
    if (first) {
      if (!this.greet(info)) return;
    } else if (command > 0) {
      this.processCommand(command, info);
      return;
    }
    registry.spread(info);
  }

  private refuseCluster(found: string): void {
    const { connection, cluster } = this;
    const [wanted, is] = [goQuote(cluster.name), goQuote(found)];
    connection.logError(`Failing connection to gateway ${wanted}, remote gateway name is ${is}`);
    const own = goQuote(this.host.options.gateway.name);
    connection.fail(
      `Connection from ${own} rejected, wanted to connect to ${wanted}, this is ${is}`,
      closeReasons.wrongGateway,
    );
  }

  /** False: there is a connection to this cluster already. */
  private greet(info: PeerInfo): boolean {
    const { connection, cluster, registry, link } = this;
    this.greeted = true;
    this.takesNewLogin = info.tnatsd_relogin === true;
    this.silence?.clear();
    connection.options.name = info.server_id;
    connection.connectReceived = true;
    connection.headers = info.headers && !this.host.options.noHeaderSupport;
    link.remoteId = info.server_id;
    link.remoteName = info.server_name;
    this.interest.interestOnly = info.gateway_iom === true;
    connection.sendUtf8(`CONNECT ${this.connectJson()}\r\n`);
    connection.logDebug(`Gateway connect protocol sent to ${goQuote(cluster.name)}`);
    connection.sendUtf8(registry.infoLine());
    if (!registry.registerOutbound(this)) {
      this.final = true;
      connection.close(closeReasons.wrongGateway);
      return false;
    }
    connection.logNotice(
      `Outbound gateway connection to ${goQuote(cluster.name)} (${info.server_id}) registered`,
    );
    connection.pings.startEarly();
    return true;
  }

  /** After a reload, sends the credentials again if they have changed. */
  renewLogin(): void {
    if (this.takesNewLogin) this.sentLogin.renew(this.connection, this.login);
  }

  /** By the present options, because the URL may be older than the last reload. */
  private get login(): OwnLogin {
    const { gateway } = this.host.options;
    const remote = gateway.gateways.find(({ name }) => name === this.cluster.name);
    const url = remote?.urls.find(({ host }) => host === this.url.host);
    return url?.user === undefined ? { user: gateway.username, password: gateway.password } : url;
  }

  private connectJson(): string {
    const { gateway } = this.host.options;
    const { user, password } = this.sentLogin.note(this.login);
    return goJson({
      echo: false,
      verbose: false,
      pedantic: false,
      user: user || undefined,
      pass: password || undefined,
      tls_required: this.cluster.tls !== undefined,
      headers: false,
      name: this.host.serverId,
      cluster: '',
      gateway: gateway.name,
    });
  }

  private processCommand(command: number, info: PeerInfo): void {
    const { allSubsStart, allSubsComplete } = gatewayCommands;
    if (command !== allSubsStart && command !== allSubsComplete) {
      const from = goQuote(this.cluster.name);
      this.host.logger.warn(`Received unknown command ${command} from gateway ${from}`);
      return;
    }
    const starts = command === allSubsStart;
    if (info.gateway_cmd_payload === undefined) {
      const text = `Account absent from receive-all-subscriptions-${starts ? 'start' : 'complete'} command`;
      this.refuse(text, closeReasons.protocolViolation);
      return;
    }
    const account = Buffer.from(info.gateway_cmd_payload, 'base64').toString('utf8');
    if (starts) this.interest.beginAll(account);
    else this.interest.endAll(account);
    this.connection.logDebug(
      `Gateway ${goQuote(info.gateway!)}: switching account ${goQuote(account)} to Interest-Only mode${starts ? '' : ' complete'}`,
    );
  }

  // ---- interest ----

  protected processInterest(operation: PeerOperation, line: string): boolean {
    if (!this.greeted) return false;
    const { interest } = this;
    if (operation === 'A+') interest.acceptAccount(utf8FromLatin1(line));
    else if (operation === 'A-') interest.refuseAccount(utf8FromLatin1(line));
    else if (operation !== 'RS+' && operation !== 'RS-') return false;
    else {
      const added = operation === 'RS+';
      const remote = decodeInterest(added, line);
      if (remote === undefined) return false;
      if (added) interest.add(remote);
      else interest.remove(remote);
    }
    return true;
  }
}
