/**
 * Who a client is: CONNECT, the gate before it, the wait for a password hash, and the question again
 * after a reload. A hash is computed elsewhere: then parsing is suspended and what arrives stays in
 * the parser. The stream is paused only when that is more than a little, so that a peer that leaves
 * meanwhile is noticed and no time is spent on its password. Who said more than CONNECT and ended its
 * side, as a script does, has not left: it is closed behind what it said. Official clients
 * send a PING with CONNECT, so one that said no more than that and ends its side later has given up.
 */

import { globalAccountName } from '../account/account.ts';
import type { AuthResult, AuthUser } from '../auth/auth-user.ts';
import { loginTurns } from '../auth/login-turns.ts';
import { isHeavyLogin } from '../auth/signatures.ts';
import type { Authenticator } from '../auth/users.ts';
import { goQuote } from '../base/go-quote.ts';
import { isProgramFault } from '../base/program-fault.ts';
import {
  authRequest,
  connectionType,
  needsLogin,
  takeCookies,
  userLabel,
} from '../connection/auth-request.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import {
  refuseLogin,
  refuseMember,
  refuseUser,
  rememberCredentials,
  useUser,
} from '../connection/login-result.ts';
import { ConnectError, decodeConnect } from '../wire/connect.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';

/** What may arrive while a password is compared before the stream is paused, in bytes. */
const bufferedWhileAsking = 1024;
const pingBytes = 'PING\r\n'.length;
/** A script ends its side right behind its input. A client that gives up has waited longer than this. */
const givingUpMs = 250;

/** The client that logs in. */
export interface LoginClient {
  readonly connection: Connection;
  readonly closed: boolean;
  readonly bufferedBytes: number;
  awaitingAuth: boolean;
  suspended: boolean;
  /** Parses what was kept while suspended. */
  parseKept(): void;
  dropSubscriptions(): void;
  protocolViolation(text: string): void;
}

/** Where the users are; a reload replaces the authenticator. */
export interface LoginContext {
  authenticator: Authenticator;
}

export class Login {
  private readonly client: LoginClient;
  private readonly context: LoginContext;
  /** The stream is paused because of `suspended`. */
  private paused = false;
  /** The peer has finished sending, and waits for what it said to be done. */
  private leaving = false;
  /** CONNECTs seen: an answer about an earlier one is worth nothing. */
  private connects = 0;
  private suspendedMs = 0;

  constructor(client: LoginClient, context: LoginContext) {
    this.client = client;
    this.context = context;
  }

  /**
   * An operation came before CONNECT: `no_auth_user` lets it in, else it is refused. False also
   * while the answer is awaited.
   */
  admitGuest(): boolean {
    const { connection } = this.client;
    if (!this.context.authenticator.admitsGuests(connectionType(connection))) {
      this.refuse();
      return false;
    }
    connection.clearAuthTimer();
    connection.connectReceived = true;
    const result = this.identify();
    if (!(result instanceof Promise)) return this.admit(result);
    this.await(result, (answer) => this.admit(answer));
    return false;
  }

  /** False: refused, and closed. */
  private admit(result: AuthResult): boolean {
    const { connection } = this.client;
    rememberCredentials(connection, result);
    if (!result.ok) {
      this.refuse(result.reason, result);
      return false;
    }
    this.client.awaitingAuth = false;
    return this.adopt(result.user) && !connection.closed;
  }

  /** The connection acts for this user now; false when it had to be closed instead. */
  private adopt(user: AuthUser): boolean {
    const { connection } = this.client;
    connection.user = user;
    connection.userName = user.name;
    const bound = connection.host.bindAccount(connection, user.account);
    if (bound !== 'ok') {
      if (bound === 'tooManyConnections') refuseMember(connection);
      else if (bound === 'tooManyOfUser') refuseUser(connection);
      else this.refuse();
      return false;
    }
    useUser(connection, user);
    return true;
  }

  /** The credentials are wrong. The client is told the same whatever it is. */
  refuse(
    ...why: Parameters<typeof refuseLogin> extends [unknown, ...infer Rest] ? Rest : never
  ): void {
    refuseLogin(this.client.connection, ...why);
  }

  /** `line` is the JSON of CONNECT. */
  processConnect(line: string): void {
    const { connection } = this.client;
    connection.clearAuthTimer();
    const { clock, options } = connection.host;
    connection.lastActivityMs = clock.nowMs();
    connection.rttMs = Math.max(clock.nowMs() - connection.startMs, 1e-6);
    connection.pings.startEarly();
    try {
      decodeConnect(line, connection.options);
    } catch (error) {
      if (!(error instanceof ConnectError)) throw error;
      this.client.protocolViolation(error.message);
      return;
    }
    const first = !connection.connectReceived;
    connection.connectReceived = true;
    this.connects++;
    connection.echo = connection.options.echo;
    connection.verbose = connection.options.verbose;
    connection.headers = connection.options.headers && !options.noHeaderSupport;
    takeCookies(connection);
    // No operator: a JWT means nothing.
    if (!this.context.authenticator.operatorMode) connection.options.jwt = '';
    if (!first) this.client.dropSubscriptions();
    const result = this.identifyInTurn();
    if (result instanceof Promise) this.await(result, (found) => this.finishConnect(found, first));
    else this.finishConnect(result, first);
  }

  /** For a protocol that has put its credentials into the options of the connection itself. */
  logIn(onAdmitted: () => void): void {
    this.client.connection.connectReceived = true;
    const finish = (result: AuthResult): void => {
      if (this.admit(result)) onAdmitted();
    };
    const result = this.identifyInTurn();
    if (result instanceof Promise) this.await(result, finish);
    else finish(result);
  }

  /** Signatures take time, and so does the first answer over TLS. So of many logins at once only a few are checked in each turn. */
  private identifyInTurn(): AuthResult | Promise<AuthResult> {
    const { connection } = this.client;
    const isCostly = this.context.authenticator.usesSignatures || connection.tls !== undefined;
    if (!isCostly) return this.identify();
    const turns = loginTurns(connection.host.flushQueue.scheduler);
    if (!isHeavyLogin(authRequest(connection)) && turns.startsNow()) return this.identify();
    return turns
      .wait(connection.remoteHost, () => connection.closed)
      .then((isAdmitted) => (isAdmitted ? this.identify() : { ok: false, reason: 'busy' }));
  }

  /** Asks who sent the last CONNECT. */
  private identify(): AuthResult | Promise<AuthResult> {
    const { connection } = this.client;
    return this.context.authenticator.authenticate(
      authRequest(connection),
      () => connection.closed,
    );
  }

  private await(pending: Promise<AuthResult>, finish: (result: AuthResult) => void): void {
    this.client.suspended = true;
    this.suspendedMs = this.client.connection.host.clock.monotonicMs();
    const { authenticator } = this.context;
    const done = (result: AuthResult): void => {
      if (this.client.closed) return;
      // Reloaded meanwhile: what counts are the users of now.
      const current = authenticator === this.context.authenticator ? result : this.identify();
      if (current instanceof Promise) this.await(current, finish);
      else this.goOn(() => finish(current));
    };
    const failed = (error: unknown): void => {
      if (isProgramFault(error)) throw error;
      done({ ok: false, reason: 'authorization' });
    };
    void this.client.connection.watch(pending.then(done, failed));
  }

  /** The answer has come: what was kept meanwhile is parsed. */
  goOn(finish?: () => void): void {
    this.client.suspended = false;
    finish?.();
    if (this.client.closed) return;
    this.client.parseKept();
    if (this.client.suspended) this.pauseIfMuchWaits();
    else if (this.leaving) this.client.connection.onStreamClosed(undefined);
    else if (this.paused) {
      this.paused = false;
      this.client.connection.resume();
    }
  }

  /** Stops reading when much has arrived while the answer is awaited. */
  pauseIfMuchWaits(): void {
    if (this.paused || this.client.bufferedBytes <= bufferedWhileAsking) return;
    this.paused = true;
    this.client.connection.pause();
  }

  /**
   * The peer has finished sending. True: it said more than CONNECT, and stays until that is done and answered. Otherwise it has left, and
   * nobody computes its password.
   */
  leavesLater(): boolean {
    if (!this.client.suspended || this.client.bufferedBytes === 0 || this.hasGivenUp())
      return false;
    this.leaving = true;
    // It could not answer.
    this.client.connection.pings.stop();
    return true;
  }

  private hasGivenUp(): boolean {
    const { connection, bufferedBytes } = this.client;
    if (connection.dialect !== null || !this.client.awaitingAuth || bufferedBytes > pingBytes)
      return false;
    return connection.host.clock.monotonicMs() - this.suspendedMs > givingUpMs;
  }

  private finishConnect(result: AuthResult, first: boolean): void {
    const { connection } = this.client;
    const { options } = connection;
    // An account in CONNECT was a feature once; now it is an attack (CVE-2022-24450).
    if (result.ok && (options.account !== '' || options.new_account)) {
      this.refuse();
      return;
    }
    if (!this.admit(result)) return;
    if (first) this.labelConnection();
    if (options.protocol < 0 || options.protocol > 1) {
      connection.fail(protocolErrors.badClientProtocol.text, closeReasons.badClientProtocolVersion);
      return;
    }
    if (options.no_responders && !connection.headers) {
      connection.fail(
        protocolErrors.noRespondersNeedHeaders.text,
        closeReasons.noRespondersRequiresHeaders,
      );
      return;
    }
    if (connection.verbose) connection.sendOk();
    if (first) connection.host.onConnected(connection);
  }

  /** Adds `"v1.2:lang:name"` and `"account/user"` to the prefix of log lines. */
  private labelConnection(): void {
    const { connection } = this.client;
    const { version, lang, name } = connection.options;
    const parts = [version === '' ? '' : `v${version}`, lang, name].filter((part) => part !== '');
    if (parts.length > 0) connection.label += ` - ${goQuote(parts.join(':'))}`;
    const user = userLabel(connection);
    if (user !== '') connection.label += ` - ${goQuote(`${accountLabel(connection)}/${user}`)}`;
  }

  /** It has not said yet who it is, or the answer about its CONNECT is awaited: that will be judged by the new rules. */
  private judgeLater(): void {
    const { connection } = this.client;
    if (connection.connectReceived || connection.dialect !== null) return;
    if (needsLogin(connection, this.context.authenticator)) return;
    this.client.awaitingAuth = false;
    connection.clearAuthTimer();
  }

  /**
   * Asks again who this is, with the credentials of its CONNECT. False when the connection is closed:
   * who is nobody any more is refused, who moved to another account has to come again.
   */
  async reauthenticate(): Promise<boolean> {
    const { connects } = this;
    const { authenticator } = this.context;
    const { connection } = this.client;
    if (this.client.awaitingAuth) {
      this.judgeLater();
      return true;
    }
    // An MQTT client sends a name also with a token, and the name from an OIDC token is not that of a configured user.
    if (
      connection.dialect === null &&
      connection.user?.verifiedToken === undefined &&
      authenticator.hasMoved(connection.options, connection.account.name)
    ) {
      connection.close(closeReasons.clientClosed);
      return false;
    }
    const result = await this.identify();
    if (this.client.closed) return false;
    // Another CONNECT was judged by the new rules, and another reload asks for itself.
    if (connects !== this.connects || authenticator !== this.context.authenticator) return true;
    rememberCredentials(connection, result);
    if (!result.ok) this.refuse(result.reason, result);
    else if ((result.user.account || globalAccountName) !== connection.account.name) {
      connection.close(closeReasons.clientClosed);
    } else this.adopt(result.user);
    return !this.client.closed;
  }
}

function accountLabel({ account }: Connection): string {
  const { name, claims } = account;
  return claims === undefined || claims.name === '' ? name : `${name}/${claims.name}`;
}
