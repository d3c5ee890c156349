/**
 * A leaf node that connected to this server (or, with `hub: true` over there, a hub that did):
 *
 *     INFO → ← CONNECT → INFO (connect_info), interest ← interest
 *
 * Where both ends want to compress, it tells by an INFO of its own, everything behind it is compressed, and INFO is
 * said again.
 *
 * Nothing but CONNECT is taken before it is known who that is.
 */

import type { AuthResult } from '../../auth/auth-user.ts';
import { loginTurns } from '../../auth/login-turns.ts';
import { isHeavyLogin } from '../../auth/signatures.ts';
import { goQuote } from '../../base/go-quote.ts';
import { isProgramFault } from '../../base/program-fault.ts';
import { tracingProtocol } from '../../base/version.ts';
import { authRequest } from '../../connection/auth-request.ts';
import { type CloseReason, closeReasons } from '../../connection/close-reason.ts';
import {
  refuseLogin,
  refuseMember,
  refuseUser,
  rememberCredentials,
  useUser,
} from '../../connection/login-result.ts';
import type { Accepted } from '../../connection/server-network.ts';
import type { TlsOptions } from '../../options/types.ts';
import { deniedWithHashes } from '../../subject/account-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { ConnectError, decodeConnect } from '../../wire/connect.ts';
import { encodePeerInfo, type PeerInfo } from '../../wire/peer-info.ts';
import type { PeerOperation } from '../../wire/peer-parser.ts';
import { compressionModes, mayCompress } from '../compression.ts';
import { secureLink } from '../secure-link.ts';
import { decodeLeafConnect, type LeafConnect } from './leaf-connect.ts';
import { hasControls, LeafNode } from './leaf-node.ts';
import { type BorderRule, LeafPermissions } from './leaf-permissions.ts';

/** Clusters may not have this name: it stands for none. */
const noCluster = '_';
/** A CONNECT may carry a JWT. */
const earlyLineFactor = 4;
const strangerChunkBytes = 64 * 1024;

export class AcceptedLeaf extends LeafNode {
  protected override awaitsConnect = true;
  /** An INFO may come before CONNECT, to agree on compression. */
  private mayAgree = false;
  private known = false;

  override get lineMax(): number {
    if (this.known) return super.lineMax;
    const { maxControlLine, maxConnectLine, oidc } = this.host.options;
    return Math.max(maxControlLine * earlyLineFactor, oidc.length > 0 ? maxConnectLine : 0);
  }

  // ---- before CONNECT ----

  /** `compresses`: the WebSocket below does it. */
  async start(accepted: Accepted, compresses: boolean): Promise<void> {
    const { connection, host } = this;
    const { leafNode } = host.options;
    this.mayAgree = !compresses && mayCompress(leafNode.compression.mode);
    this.compressionOptions = leafNode.compression;
    connection.logNotice('Leafnode connection created ');
    const offered = compresses ? undefined : leafNode.compression.mode;
    const tls = connection.transport === 'websocket' ? undefined : leafNode.tls;
    if (!(await this.greet(accepted, tls, offered)) || connection.closed) return;
    connection.startAuthTimer(leafNode.authTimeoutSeconds);
    connection.stream.resume();
  }

  /** INFO and the handshake, in the order that the options want. False: it is closed. */
  private async greet(
    accepted: Accepted,
    tls: TlsOptions | undefined,
    compression: string | undefined,
  ): Promise<boolean> {
    const { connection } = this;
    let first = tls?.handshakeFirst === true;
    const delayMs = Number(tls?.handshakeFirstFallbackNs ?? 0n) / 1e6;
    if (first && delayMs > 0) first = (await accepted.peek(delayMs)) !== undefined;
    if (connection.closed) return false;
    if (!first) this.sendGreeting(compression);
    if (tls === undefined) return true;
    const secured = await secureLink(connection, {
      type: 'leafnode',
      side: 'server',
      pinnedCerts: tls.pinnedCerts,
      run: () => accepted.upgrade(tls.timeoutSeconds * 1000, first),
    });
    if (secured && first) this.sendGreeting(compression);
    return secured;
  }

  private sendGreeting(mode: string | undefined): void {
    const { connection, registry } = this;
    const { id, nonce } = connection;
    const compression = mode === compressionModes.notSupported ? undefined : mode;
    connection.sendUtf8(encodePeerInfo({ ...registry.info(), client_id: id, nonce, compression }));
    connection.outbound.flush();
  }

  override onLine(operation: PeerOperation, buffer: Buffer, start: number, end: number): void {
    const agrees = operation === 'INFO' && this.mayAgree && this.awaitsConnect;
    if (agrees) this.awaitsConnect = false;
    super.onLine(operation, buffer, start, end);
    if (agrees) this.awaitsConnect = true;
  }

  /** The first INFO names the compression that the other end offers. */
  protected processInfo(info: PeerInfo): void {
    if (this.processOrders(info) || !this.mayAgree) return;
    this.mayAgree = false;
    const { connection } = this;
    const { mode } = this.compressionOptions;
    if (!this.agree(info.compression)) return;
    this.beginCompression();
    // Limit how much a peer that has not logged in can make us decompress.
    this.compressed?.limitChunks(strangerChunkBytes);
    this.sendGreeting(mode === compressionModes.auto ? mode : this.compression);
    connection.outbound.flush();
  }

  // ---- CONNECT ----

  protected processConnect(json: string): void {
    const { connection, host } = this;
    const connect = decodeLeafConnect(json);
    if (connect === undefined || connection.connectReceived) {
      this.violate(`CONNECT ${connect === undefined ? 'cannot be parsed' : 'was received twice'}`);
      return;
    }
    connection.clearAuthTimer();
    connection.connectReceived = true;
    this.awaitsConnect = false;
    try {
      decodeConnect(json, connection.options);
    } catch (error) {
      if (!(error instanceof ConnectError)) throw error;
      this.violate(error.message);
      return;
    }
    connection.echo = false;
    this.link.traces = connect.protocol >= tracingProtocol;
    if (!host.leafUsers.operatorMode) connection.options.jwt = '';
    const result = isHeavyLogin(authRequest(connection))
      ? loginTurns(connection.host.flushQueue.scheduler)
          .wait(connection.remoteHost, () => connection.closed)
          .then<AuthResult>((isAdmitted) =>
            isAdmitted ? this.identify() : { ok: false, reason: 'busy' },
          )
      : this.identify();
    if (!(result instanceof Promise)) {
      this.admit(result, connect);
      return;
    }
    // Nothing is read while a hash is compared, an account is fetched or a service is asked.
    let answer: AuthResult = { ok: false, reason: 'authorization' };
    const known = result.then(
      (found) => {
        answer = found;
        return true;
      },
      (error: unknown) => {
        if (isProgramFault(error)) throw error;
        return false;
      },
    );
    this.pauseFor(known, () => this.admit(answer, connect));
  }

  /** If a reload replaces the users while the answer is awaited, the new ones are asked. */
  private identify(): AuthResult | Promise<AuthResult> {
    const { connection, host } = this;
    const { leafUsers } = host;
    const result = leafUsers.authenticate(authRequest(connection), () => connection.closed);
    if (!(result instanceof Promise)) return result;
    return result.then((found) =>
      leafUsers === host.leafUsers || connection.closed ? found : this.identify(),
    );
  }

  private admit(result: AuthResult, connect: LeafConnect): void {
    const { connection, host } = this;
    rememberCredentials(connection, result);
    if (!result.ok) {
      refuseLogin(connection, result.reason, result);
      return;
    }
    const { user } = result;
    connection.user = user;
    this.known = true;
    this.compressed?.limitChunks(undefined);
    connection.userName = user.name;
    const bound = host.bindAccount(connection, user.account);
    if (bound === 'tooManyConnections') refuseMember(connection);
    else if (bound === 'tooManyOfUser') refuseUser(connection);
    else if (bound !== 'ok') refuseLogin(connection);
    if (connection.closed) return;
    useUser(connection, user);
    const problem = this.problemOf(connect);
    if (problem !== undefined) this.refuse(...problem);
    else this.welcome(connect);
  }

  /** Checks whether an authenticated peer must still be refused. */
  private problemOf(connect: LeafConnect): [text: string, reason: CloseReason] | undefined {
    const { connection, host, registry } = this;
    const { cluster, gateway } = connect;
    if (connection.options.lang !== '') {
      return ['attempted to connect to leaf node port', closeReasons.wrongPort];
    }
    if (connection.permissions?.rights !== undefined) {
      const text = 'a user with rights on streams cannot log in as a leaf node';
      return [text, closeReasons.authenticationViolation];
    }
    // Both go into lines of the protocol and of the log.
    if (hasControls(connect.name)) {
      return ['server name cannot contain control characters', closeReasons.protocolViolation];
    }
    if (cluster.includes(' ') || hasControls(cluster)) {
      return ['cluster name cannot contain spaces', closeReasons.protocolViolation];
    }
    if (cluster === noCluster) return ['cluster name is reserved', closeReasons.protocolViolation];
    if (cluster !== '' && cluster === registry.clusterName) {
      return ['remote leafnode has same cluster name', closeReasons.clusterNamesIdentical];
    }
    if (gateway !== '') {
      const text = `Rejecting connection from gateway ${goQuote(gateway)} on the leafnode port`;
      return [text, closeReasons.wrongGateway];
    }
    const { minVersion } = host.options.leafNode;
    if (minVersion === '' || isAtLeast(connect.version, minVersion)) return undefined;
    this.sendBinding();
    const text = `connection rejected since minimum version required is ${goQuote(minVersion)}`;
    return [text, closeReasons.minimumVersionRequired];
  }

  private welcome(connect: LeafConnect): void {
    const { connection, host, link, registry } = this;
    connection.headers = connect.headers && !host.options.noHeaderSupport;
    this.compression ||= connect.compress_mode || compressionModes.notSupported;
    link.remoteName = connect.name;
    link.remoteId = connect.server_id;
    link.remoteCluster = wireSubject(connect.cluster);
    link.spoke = connect.is_hub;
    this.sendBrakes(() => registry.info());
    this.remoteAccount = connect.remote_account;
    this.remoteDomain = connect.domain;
    this.staysApart = connect.tnatsd_apart;
    this.isolated ||= connect.isolate;
    // Its `deny_imports`, as it sees the accounts.
    const denied = deniedWithHashes(connect.deny_pub, {
      own: connect.remote_account,
      leafRemote: this.account.name,
    });
    this.usePermissions(permissionsOf(this).without(denied, []));
    connection.pings.startEarly();
    if (!registry.register(this)) {
      connection.close(closeReasons.serverShutdown);
      return;
    }
    this.sendBinding(connect.tnatsd_brakes || connect.tnatsd_holds);
    this.begin();
    if (connect.tnatsd_holds) this.processOrders({ tnatsd_holds: true });
    registry.onOpen(this);
  }

  /** Tells which account the other end is bound to, and what it may do there. */
  private sendBinding(wantsBrakes = false): void {
    const { connection, host, registry } = this;
    const offersBrakes = wantsBrakes || host.options.leafNode.allowBackPressure === true;
    const { publish, subscribe } = connection.user?.permissions?.source ?? {};
    const ruleOf = (rule: BorderRule | undefined) =>
      rule && { allow: listOf(rule.allow), deny: listOf(rule.deny) };
    connection.sendUtf8(
      encodePeerInfo({
        ...registry.info(),
        client_id: connection.id,
        connect_info: true,
        remote_account: connection.account.name,
        acc_is_sys: connection.account === host.systemAccount || undefined,
        import: ruleOf(subscribe),
        export: ruleOf(publish),
        tnatsd_holds: this.wantsHolds || undefined,
        tnatsd_orders: wantsBrakes ? {} : undefined,
        tnatsd_brakes: (offersBrakes && registry.border.followsBrakes(connection)) || undefined,
      }),
    );
  }
}

const listOf = (entries: readonly string[] | undefined): string[] | undefined =>
  entries?.length ? [...entries] : undefined;

/**
 * The user's subscribe permissions limit what is sent to the leaf node. Its publish permissions limit the interest
 * that we announce.
 */
function permissionsOf({ connection }: AcceptedLeaf): LeafPermissions {
  const { publish, subscribe, response } = connection.user?.permissions?.source ?? {};
  return new LeafPermissions(
    { allow: listOf(subscribe?.allow), deny: subscribe?.deny },
    { allow: listOf(publish?.allow) ?? (response && []), deny: publish?.deny },
  );
}

/** Compares versions such as `2.10.3`, and ignores any suffix. */
function isAtLeast(version: string, least: string): boolean {
  const parts = (text: string): number[] =>
    (/^v?(\d+)\.(\d+)\.(\d+)/.exec(text) ?? []).slice(1).map(Number);
  const [has, needs] = [parts(version), parts(least)];
  if (has.length === 0) return false;
  const at = needs.findIndex((need, i) => need !== has[i]);
  return at < 0 || has[at]! > needs[at]!;
}
