/**
 * Who a leaf node is that connects. The `authorization` of the `leafnodes` block comes first: a single user, an
 * nkey, or users bound to accounts, whose certificates may name them. Without it a leaf node logs in as a client
 * does; where nobody has to, it belongs to the account of the block. nats-server's isLeafNodeAuthorized.
 */
import { allowsKey } from './algorithms.ts';
import type { AuthOptions, LeafAuthInput, UserInput } from './auth-options.ts';
import { type AuthRequest, type AuthResult, plainUser } from './auth-user.ts';
import type { PasswordChecker } from './bcrypt-checker.ts';
import { compareSecret } from './configured-users.ts';
import { andThen, type Pending } from './delegation.ts';
import { signedNonce } from './signatures.ts';
import type { Authenticator } from './users.ts';

const refused: AuthResult = { ok: false, reason: 'authorization' };

type LeafUser = Pick<UserInput, 'username' | 'password' | 'account' | 'proxyRequired'>;

export class LeafUsers {
  private readonly rules: LeafAuthInput;
  private readonly algorithms: readonly string[];
  private readonly clients: Authenticator;
  private readonly passwords: PasswordChecker;

  constructor(options: AuthOptions, clients: Authenticator, passwords: PasswordChecker) {
    this.rules = options.leafNode;
    this.algorithms = options.allowedAlgorithms ?? [];
    this.clients = clients;
    this.passwords = passwords;
  }

  /** The block has users of its own. */
  get own(): boolean {
    const { username, nkey, users } = this.rules;
    return username !== '' || nkey !== '' || users.length > 0;
  }

  /** Users are known by JWTs. */
  get operatorMode(): boolean {
    return this.clients.operatorMode;
  }

  /** As Authenticator.authenticate. */
  authenticate(request: AuthRequest, isGone?: () => boolean): Pending<AuthResult> {
    const { rules, clients } = this;
    if (!this.own) {
      if (clients.requiredFor(request.connectionType)) return clients.authenticate(request, isGone);
      return request.isStranger ? refused : this.admit('', rules.account);
    }
    const proxyKey = clients.proxies.check(request.proxySig, request.nonce);
    if (proxyKey === undefined) return { ok: false, reason: 'proxyNotTrusted' };
    const result = this.judge(request, proxyKey !== '', isGone);
    return proxyKey === '' ? result : andThen(result, (found) => ({ ...found, proxyKey }));
  }

  private judge(
    request: AuthRequest,
    trusted: boolean,
    isGone: (() => boolean) | undefined,
  ): Pending<AuthResult> {
    const { rules } = this;
    if (rules.username !== '') return this.compare(rules, request, trusted, isGone);
    if (rules.nkey !== '') {
      if (rules.proxyRequired && !trusted) return { ok: false, reason: 'proxyRequired' };
      const proven =
        request.nkey === rules.nkey &&
        allowsKey(this.algorithms, rules.nkey) &&
        signedNonce(rules.nkey, request.nonce, request.sig, request.connectionType);
      return proven ? this.admit(rules.nkey, rules.account) : refused;
    }
    const name =
      rules.tls?.map === true
        ? request.certificate?.match(rules.users.map(({ username }) => username))
        : request.user;
    const user = rules.users.find(({ username }) => username === name);
    if (name === undefined || user === undefined) return refused;
    const result = this.compare(user, { ...request, user: name }, trusted, isGone);
    return andThen(result, (found) => ({ ...found, adopt: { user: name } }));
  }

  private compare(
    { username, password, account, proxyRequired }: LeafUser,
    request: AuthRequest,
    trusted: boolean,
    isGone: (() => boolean) | undefined,
  ): Pending<AuthResult> {
    if ((proxyRequired || this.rules.proxyRequired) && !trusted) {
      return { ok: false, reason: 'proxyRequired' };
    }
    if (username !== request.user || (request.isStranger && password === '')) return refused;
    const compared = compareSecret(this.passwords, password, request.pass, request.host, isGone);
    return andThen(compared, (reason) =>
      reason === undefined ? this.admit(username, account ?? '') : { ok: false, reason },
    );
  }

  private admit(name: string, account: string): AuthResult {
    return { ok: true, user: { ...plainUser(name), account } };
  }
}
