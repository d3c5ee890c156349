/** Puts together what decides who may connect, as the options want it. */

import type { PasswordChecker } from '../../auth/bcrypt-checker.ts';
import type { TokenJudge } from '../../auth/delegation.ts';
import type { TrustedKeys } from '../../auth/jwt/trust.ts';
import type { JwtUsers } from '../../auth/jwt-users.ts';
import * as lateJwtUsers from '../../auth/jwt-users.ts';
import { LeafUsers } from '../../auth/leaf-users.ts';
import { Authenticator } from '../../auth/users.ts';
import type { ServerCounters } from '../../connection/connection-host.ts';
import type { Options } from '../../options/types.ts';
import type { AuthCalloutsHost } from './auth-callouts.ts';
import { isOperatorMode } from './is-operator-mode.ts';
import { LateCallouts } from './late-callouts.ts';
import { trustedKeysOf } from './trusted-keys.ts';

export interface AuthenticationHost extends AuthCalloutsHost {
  readonly counters: ServerCounters;
  readonly systemAccount: { readonly name: string };
}

export class Authentication {
  private readonly host: AuthenticationHost;
  private readonly passwords: PasswordChecker;
  /** Who everybody is when only the system account is configured; the same over reloads. */
  private readonly guestName: string;
  private readonly callouts: LateCallouts;
  private readonly tokens: TokenJudge;
  /** The operators' keys, of the newest options; undefined outside operator mode. */
  private trustedKeys: TrustedKeys | undefined;

  constructor(host: AuthenticationHost, passwords: PasswordChecker, tokens: TokenJudge) {
    this.tokens = tokens;
    this.host = host;
    this.passwords = passwords;
    this.guestName = `nats-${host.random.bytes(6).toString('base64url')}`;
    this.callouts = new LateCallouts(host, () => this.trustedKeys);
  }

  /** For each set of options anew. */
  authenticator(options: Options): Authenticator {
    const { passwords, guestName, callouts, tokens } = this;
    this.trustedKeys = isOperatorMode(options) ? trustedKeysOf(options) : undefined;
    const jwts = this.trustedKeys && this.jwtUsers(options, this.trustedKeys);
    return new Authenticator(options, { passwords, guestName, jwts, callouts, tokens });
  }

  leafUsers(options: Options, clients: Authenticator): LeafUsers {
    return new LeafUsers(options, clients, this.passwords);
  }

  private jwtUsers(options: Options, trusted: TrustedKeys): JwtUsers {
    const { accounts, clock, counters, systemAccount } = this.host;
    const { resolverPinnedAccounts: pinned, defaultSentinel } = options;
    return new lateJwtUsers.JwtUsers({
      trusted,
      accounts,
      defaultSentinel,
      pinnedAccounts: pinned?.length ? [...pinned, systemAccount.name] : pinned,
      nowMs: () => clock.nowMs(),
      onPinnedAccountFail: () => counters.pinnedAccountFails++,
    });
  }
}
