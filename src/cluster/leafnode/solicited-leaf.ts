/**
 * A connection that this server made to a hub (or, with `hub: true`, as the hub of what is there):
 *
 *     ← INFO [TLS] → CONNECT ← INFO (connect_info), interest → interest
 *
 * The second INFO tells what the hub lets us do. Old hubs send none.
 */

import { PermissionSet } from '../../auth/permissions.ts';
import { isProgramFault } from '../../base/program-fault.ts';
import { natsVersion } from '../../base/version.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { refuseMember } from '../../connection/login-result.ts';
import { pinnedByBoth } from '../../connection/pinned-certs.ts';
import type { Dialled } from '../../connection/server-network.ts';
import { OwnedWebSocket } from '../../connection/websocket-owner.ts';
import { emptyTls } from '../../options/default-options.ts';
import type { OptionUrl } from '../../options/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { guardStream } from '../../platform/stream-fault.ts';
import { deniedWithHashes } from '../../subject/account-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { upgradeClient } from '../../transport/websocket/client-upgrade.ts';
import { WebSocketStream } from '../../transport/websocket/websocket-stream.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { compressionModes, mayCompress } from '../compression.ts';
import { secureLink } from '../secure-link.ts';
import { encodeLeafConnect } from './leaf-connect.ts';
import { hasControls, LeafNode, troubleDelayMs } from './leaf-node.ts';
import { LeafPermissions } from './leaf-permissions.ts';
import type { LeafRegistry } from './leaf-registry.ts';
import type { Remote } from './remote.ts';

/** For the hub to answer CONNECT. */
const answerTimeoutMs = 2000;
const minVersionDelayMs = 5000;
const tlsTimeoutDefaultSeconds = 2;

export class SolicitedLeaf extends LeafNode {
  readonly remote: Remote;
  private readonly url: OptionUrl;
  private readonly dialled: Dialled;
  /** What the hub has said last. */
  private ofHub = new LeafPermissions();
  private agreed = false;
  private greeted = false;
  private webSocketCompresses = false;
  private timer: Timer | undefined;

  constructor(
    host: ClusterHost,
    connection: Connection,
    registry: LeafRegistry,
    way: { readonly remote: Remote; readonly url: OptionUrl; readonly dialled: Dialled },
  ) {
    super(host, connection, registry);
    this.remote = way.remote;
    this.url = way.url;
    this.dialled = way.dialled;
    const { hub, localIsolation, denyExports, denyImports } = this.remote.options;
    this.link.spoke = !hub;
    this.isolated ||= localIsolation;
    this.usePermissions(new LeafPermissions({ deny: denyExports }, { deny: denyImports }));
  }

  async start(): Promise<void> {
    const { connection, remote, url } = this;
    const { name } = this.account;
    connection.logNotice(`Leafnode connection created for account: ${name} `);
    const first = remote.options.tls?.handshakeFirst === true || remote.webSocket;
    if (first && remote.needsTls && !(await this.secure())) return;
    if (connection.closed) return;
    this.awaitInfo();
    if (remote.webSocket) await this.becomeWebSocket(url);
    else connection.stream.resume();
  }

  private awaitInfo(): void {
    const { connection, remote } = this;
    this.timer = connection.after(remote.infoTimeoutMs, () => {
      connection.close(closeReasons.readError);
    });
  }

  private secure(): Promise<boolean> {
    const { connection, host, remote, url } = this;
    const tls = remote.options.tls ?? emptyTls();
    const timeoutMs = (tls.timeoutSeconds || tlsTimeoutDefaultSeconds) * 1000;
    const pinnedCerts = pinnedByBoth(host.options.leafNode.tls?.pinnedCerts, tls.pinnedCerts);
    return secureLink(connection, {
      type: 'leafnode',
      side: 'client',
      pinnedCerts,
      run: () => this.dialled.upgrade(tls, remote.serverName(url), timeoutMs),
    });
  }

  private async becomeWebSocket(url: OptionUrl): Promise<void> {
    const { connection, host, remote } = this;
    const { websocketCompression: compression, websocketNoMasking: noMasking } = remote.options;
    const { network, scheduler, timers } = host;
    const area = network.readBuffer;
    const below = connection.stream;
    const path = `${url.path.replace(/\/$/, '')}/leafnode`;
    const wish = { host: url.host, path, compression, noMasking, timeoutMs: remote.infoTimeoutMs };
    try {
      const { settings, rest } = await upgradeClient(below, { area, timers }, wish);
      if (connection.closed) return;
      const owner = new OwnedWebSocket(() => false);
      owner.attach(connection);
      const stream = new WebSocketStream(below, area, scheduler, settings, owner);
      connection.useStream(stream, connection.tls);
      stream.handler = this;
      this.webSocketCompresses = settings.compression;
      const masks = settings.maskKey !== undefined;
      connection.logDebug(`Leafnode compression=${settings.compression} masking=${masks}`);
      stream.resume();
      rest.copy(area.buffer, area.headroom);
      if (rest.length > 0) guardStream(stream, () => stream.onBytes(rest.length));
    } catch (error) {
      if (isProgramFault(error)) connection.abort(error);
      if (connection.closed) return;
      connection.logError(`Error soliciting websocket connection: ${(error as Error).message}`);
      connection.close(closeReasons.readError);
    }
  }

  // ---- INFO ----

  protected processInfo(info: PeerInfo): void {
    if (this.processOrders(info)) return;
    if (this.greeted) {
      this.remote.useInfo(info);
      this.registry.noteRemoteAccount(this.account, info.remote_account);
      this.remoteAccount = info.remote_account ?? this.remoteAccount;
      this.takePermissions(info);
      if (info.connect_info === true) this.finish();
      if (info.connect_info === true) this.processOrders(info);
      if (info.tnatsd_brakes) this.sendBrakes();
    } else if (this.connection.tls !== undefined || !this.mustSecure(info)) this.greet(info);
    else this.greetSecured(info);
  }

  /** A remote with TLS says nothing in the clear, whatever a hub, or somebody in between, says of itself. */
  private mustSecure({ tls_required }: PeerInfo): boolean {
    return tls_required === true || this.remote.needsTls;
  }

  private greetSecured(info: PeerInfo): void {
    const { connection, remote } = this;
    if (remote.needsTls) {
      // The handshake and the OCSP responder have time limits of their own.
      this.timer?.clear();
      this.pauseFor(this.secure(), (secured) => {
        if (!secured) return;
        this.awaitInfo();
        this.greet(info);
      });
      return;
    }
    if (remote.options.proxy.url !== '') {
      connection.logError(
        'TLS configuration mismatch: Hub requires TLS but leafnode remote is not configured for TLS. When using a proxy, ensure TLS leafnode configuration matches the Hub requirements.',
      );
      connection.close(closeReasons.tlsHandshakeError);
      return;
    }
    // This connection is read too directly to become another one.
    remote.needsTls = true;
    connection.logDebug('The remote requires TLS: connecting again');
    connection.close(closeReasons.clientClosed);
  }

  private greet(info: PeerInfo): void {
    const { connection, host, link, remote } = this;
    if (!info.client_id || (info.leafnode_urls === undefined && info.info_on_connect !== true)) {
      connection.logError('attempted to connect to wrong port');
      connection.close(closeReasons.wrongPort);
      return;
    }
    const { cluster = '' } = info;
    if (hasControls(info.server_name)) {
      this.violate('server name with control characters');
      return;
    }
    if (cluster.includes(' ') || hasControls(cluster) || cluster === '_') {
      const why = cluster === '_' ? 'is reserved' : 'cannot contain spaces';
      this.refuse(`cluster name ${why}`, closeReasons.protocolViolation);
      return;
    }
    if (!this.agreed) {
      this.agreed = true;
      if (this.agreeOn(info)) return;
      if (connection.closed) return;
    }
    this.greeted = true;
    this.timer?.clear();
    connection.headers = info.headers && !host.options.noHeaderSupport;
    link.remoteName = info.server_name || info.server_id;
    link.remoteId = info.server_id;
    link.remoteCluster = wireSubject(cluster);
    this.remoteDomain = info.domain ?? '';
    remote.useInfo(info);
    this.takePermissions(info);
    this.sendConnect(info.nonce ?? '');
    this.timer = connection.after(answerTimeoutMs, () => {
      const text = 'Stale Leaf Node Connection - Closing';
      connection.logDebug(text);
      connection.fail(text, closeReasons.staleConnection);
    });
    if (info.info_on_connect !== true) this.finish();
  }

  /** True: INFO comes again, compressed. */
  private agreeOn({ compression }: PeerInfo): boolean {
    const { connection, remote } = this;
    const { notSupported, off, auto } = compressionModes;
    const options = remote.options.compression;
    this.compressionOptions = options;
    if (this.webSocketCompresses || !mayCompress(options.mode)) {
      const silent = compression === undefined || options.mode === notSupported;
      this.compression = silent && !this.webSocketCompresses ? notSupported : off;
      return false;
    }
    if (!this.agree(compression)) return false;
    const mode = options.mode === auto ? auto : this.compression;
    connection.sendUtf8(encodePeerInfo({ client_id: connection.id, compression: mode }));
    this.beginCompression();
    return true;
  }

  private sendConnect(nonce: string): void {
    const { connection, host, registry, remote, url } = this;
    const { hub, denyImports, requestIsolation } = remote.options;
    connection.sendUtf8(
      encodeLeafConnect({
        version: natsVersion,
        ...remote.credentials?.sign(nonce),
        ...remote.loginFor(url),
        server_id: host.serverId,
        domain: host.options.jetstream.domain,
        name: host.serverName,
        is_hub: hub,
        cluster: registry.clusterName,
        headers: connection.headers,
        jetstream: host.hasJetStream(connection.account),
        deny_pub: denyImports,
        isolate: requestIsolation,
        compress_mode: this.compression,
        remote_account: connection.account.name,
        protocol: registry.info().proto ?? 0,
        tnatsd_holds: this.wantsHolds,
        tnatsd_brakes: this.wantsBrakes,
        tnatsd_orders: this.wantsBrakes,
        tnatsd_apart:
          connection.account === host.systemAccount && host.jetStreamSharing(true) === 'apart',
      }),
    );
    connection.logDebug('Remote leafnode connect msg sent');
  }

  /** The hub's rules for us, and what the remote's options deny besides. */
  private takePermissions(info: PeerInfo): void {
    if (
      info.import === undefined &&
      info.export === undefined &&
      (this.open || !info.remote_account)
    )
      return;
    const { denyExports, denyImports } = this.remote.options;
    const accounts = { own: this.account.name, leafRemote: this.remoteAccount };
    if (info.import !== undefined || info.export !== undefined)
      this.ofHub = new LeafPermissions(info.export, info.import);
    this.usePermissions(
      this.ofHub.without(
        deniedWithHashes(denyExports, accounts),
        deniedWithHashes(denyImports, accounts),
      ),
    );
  }

  override usePermissions(permissions: LeafPermissions): void {
    super.usePermissions(permissions);
    const publish = permissions.incoming;
    const free = publish.allow === undefined && publish.deny?.length === 0;
    const rules = { allow: publish.allow, deny: publish.deny };
    this.connection.permissions = free
      ? undefined
      : new PermissionSet({ publish: rules, subscribe: undefined, response: undefined });
  }

  protected processConnect(): void {
    this.violate('CONNECT received on an outgoing connection');
  }

  // ---- after CONNECT ----

  private finish(): void {
    const { connection, host, link, registry } = this;
    if (this.open || connection.closed) return;
    this.timer?.clear();
    connection.connectReceived = true;
    if (link.remoteCluster !== '' && registry.hasCluster(this.account, link.remoteCluster)) {
      this.refuseLoop();
      return;
    }
    const bound = host.bindAccount(connection, this.account.name);
    if (bound !== 'ok') {
      refuseMember(connection);
      return;
    }
    if (!registry.register(this)) {
      connection.close(closeReasons.clientClosed);
      return;
    }
    this.begin();
    registry.onOpen(this);
    connection.pings.startEarly();
  }

  protected override delayReconnect(delayMs: number): void {
    this.remote.delayMs = delayMs;
  }

  protected override processError(text: string): void {
    const { connection } = this;
    super.processError(text);
    const delay = (ms: number, why: string): void => {
      this.delayReconnect(ms);
      const shown = `${ms / 1000}s`;
      connection.logError(
        `Leafnode connection dropped ${why}. Delaying attempt to reconnect for ${shown}`,
      );
    };
    if (text.includes('remote leafnode has same cluster name')) {
      delay(troubleDelayMs, 'with same cluster name error');
    } else if (text.includes('connection rejected since minimum version required is')) {
      delay(minVersionDelayMs, 'due to minimum version requirement');
    }
  }

  stop(): void {
    this.timer?.clear();
  }
}
