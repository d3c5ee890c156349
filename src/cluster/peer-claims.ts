/**
 * The credentials of a server that has connected to this one. When a reload gives that server a new password, it sends it in another
 * CONNECT on the open connection. So the connection outlasts the removal of the old password, and one that has only the old one does not.
 */
import type { Answer } from '../auth/bcrypt-checker.ts';
import { parseObject, textOf } from '../base/foreign-json.ts';
import { goJson } from '../base/go-json.ts';
import { goQuote } from '../base/go-quote.ts';
import { joinHostPort } from '../base/go-url.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Options } from '../options/types.ts';
import type { ClusterHost } from './cluster-host.ts';
import {
  admitsPeer,
  anyAdmits,
  isUnknownSite,
  type PeerClaim,
  type PeerRules,
} from './peer-login.ts';

type HostView = Pick<ClusterHost, 'options' | 'passwords'>;

export class PeerClaims {
  /** The last one that was accepted, or the first one. */
  private claim: PeerClaim = {};
  /** A later one that has not been accepted. A reload may still add its password. */
  private offered: PeerClaim | undefined;
  private readonly host: HostView;
  private readonly connection: Connection;
  private readonly rulesOf: (options: Options) => PeerRules;

  constructor(host: HostView, connection: Connection, rulesOf: (options: Options) => PeerRules) {
    this.host = host;
    this.connection = connection;
    this.rulesOf = rulesOf;
  }

  get user(): string {
    return this.claim.user ?? '';
  }

  /** For the first CONNECT. */
  admit({ user = '', pass = '' }: PeerClaim): boolean | Promise<Answer> {
    this.claim = { user, pass };
    return this.isAdmitted();
  }

  /** If a reload replaces the options while a hash is compared, the new ones decide. */
  isAdmitted(): boolean | Promise<Answer> {
    const { options } = this.host;
    const admitted = this.isAdmittedBy(options);
    if (typeof admitted === 'boolean') return admitted;
    return admitted.then((answer) =>
      options === this.host.options || this.connection.closed ? answer : this.isAdmitted(),
    );
  }

  isAdmittedBy(options: Options): boolean | Promise<Answer> {
    const { claim, offered } = this;
    if (offered === undefined) return this.check(claim, options);
    return anyAdmits([offered, claim], (one) => this.check(one, options));
  }

  /** For a later CONNECT. Returns false if it is not a new login. */
  renew(json: string): boolean {
    const { tnatsd_relogin, user, pass } = parseObject(json) ?? {};
    if (tnatsd_relogin !== true) return false;
    void this.connection.watch(this.takeOffer({ user: textOf(user), pass: textOf(pass) }));
    return true;
  }

  private async takeOffer(offered: PeerClaim): Promise<void> {
    const { connection } = this;
    this.offered = offered;
    const answer = await this.check(offered, this.host.options);
    if (this.offered !== offered || connection.closed) return;
    if (answer) [this.claim, this.offered] = [offered, undefined];
    else if (answer === false)
      connection.logError(
        `The server ${connection.link?.remoteName} has a new password that this one does not accept, so it could not connect again. Add that password to other_passwords, and reload`,
      );
  }

  private check(claim: PeerClaim, options: Options): boolean | Promise<Answer> {
    const { connection, host } = this;
    const rules = this.rulesOf(options);
    if (isUnknownSite(rules, connection.tls)) connection.logError(unknownSiteText(connection));
    return admitsPeer(rules, claim, connection.tls, host.passwords);
  }
}

function unknownSiteText({ kind, tls, stream }: Connection): string {
  const [site = 'HOST'] = tls?.foreignSites ?? [];
  const url = goQuote(`nats://${joinHostPort(site, stream.localPort)}`);
  const list = kind === connectionKinds.route ? 'routes' : 'the urls of its gateway';
  return `The certificate names no known server, and any CA of the system may have signed it. If the server is yours, add ${url} to ${list}. Or add ca_file with your own CA to the tls block, or a password to authorization`;
}

/** What a server sends as `user` and `pass`. */
export interface OwnLogin {
  readonly user: string | undefined;
  readonly password: string | undefined;
}

/** The other end: the credentials that this server has sent on a connection that it has dialled. */
export class SentLogin {
  private sent: OwnLogin | undefined;

  /** Returns `login`, which the caller sends in its first CONNECT. */
  note(login: OwnLogin): OwnLogin {
    return (this.sent = login);
  }

  /** Call it only for a server whose INFO has `tnatsd_relogin`. */
  renew(connection: Connection, { user, password }: OwnLogin): void {
    const { sent } = this;
    if (sent === undefined || (sent.user === user && sent.password === password)) return;
    this.sent = { user, password };
    connection.sendUtf8(`CONNECT ${goJson({ user, pass: password, tnatsd_relogin: true })}\r\n`);
  }
}
