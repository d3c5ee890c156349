import type { AuthResult } from '../../auth/auth-user.ts';
import type { CalloutQuestion, CalloutService } from '../../auth/delegation.ts';
import type { TrustedKeys } from '../../auth/jwt/trust.ts';
import type { AuthCallouts, AuthCalloutsHost } from './auth-callouts.ts';
import * as lateCallouts from './auth-callouts.ts';

/** What asks authorization services is loaded with the first question. */
export class LateCallouts implements CalloutService {
  private readonly host: AuthCalloutsHost;
  private readonly trustedKeys: () => TrustedKeys | undefined;
  private loaded: AuthCallouts | undefined;

  constructor(host: AuthCalloutsHost, trustedKeys: () => TrustedKeys | undefined) {
    this.host = host;
    this.trustedKeys = trustedKeys;
  }

  async ask(question: CalloutQuestion): Promise<AuthResult> {
    this.loaded ??= new lateCallouts.AuthCallouts(this.host, this.trustedKeys);
    return this.loaded.ask(question);
  }
}
