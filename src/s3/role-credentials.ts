/**
 * The temporary credentials of `web_identity`. The first request fetches them. After half of their life, a request renews them in the
 * background, so a slow or failing STS holds nothing up until they expire. All requests share one call of STS.
 */
import { assumeRole, type Session, type StsHost } from './assume-role.ts';
import { cancelledCall } from './bucket-error.ts';
import type { CredentialSource, Credentials } from './credentials.ts';
import type { WebIdentity } from './s3-settings.ts';

/** A request needs time to arrive, so credentials are not used for this long before they expire, or for a tenth of their life. */
const marginMs = 60_000;
/** The pause after a renewal has failed, while the credentials are still valid. */
const renewAgainMs = 10_000;

interface Held {
  readonly credentials: Credentials;
  readonly usableUntilMs: number;
  renewAtMs: number;
}

export class RoleCredentials implements CredentialSource {
  /** A private field of JavaScript, so that printing this does not show them. */
  #held: Held | undefined;
  #fetching: Promise<Credentials> | undefined;
  private readonly identity: WebIdentity;
  private readonly host: StsHost;

  constructor(identity: WebIdentity, host: StsHost) {
    this.identity = identity;
    this.host = host;
  }

  get(signal: AbortSignal | undefined): Promise<Credentials> {
    const held = this.#held;
    const nowMs = this.host.clock.nowMs();
    if (held === undefined || nowMs >= held.usableUntilMs)
      return unlessAborted(this.fetch(), signal);
    if (nowMs >= held.renewAtMs) {
      held.renewAtMs = nowMs + renewAgainMs;
      // If the failure lasts until the expiry, a request reports it.
      this.fetch().catch(() => {});
    }
    return Promise.resolve(held.credentials);
  }

  discard(credentials: Credentials): boolean {
    if (this.#held?.credentials === credentials) this.#held = undefined;
    return true;
  }

  private fetch(): Promise<Credentials> {
    this.#fetching ??= assumeRole(this.identity, this.host)
      .then((session) => this.keep(session))
      .finally(() => (this.#fetching = undefined));
    return this.#fetching;
  }

  private keep({ credentials, expiresMs }: Session): Credentials {
    const lifeMs = expiresMs - this.host.clock.nowMs();
    const usableUntilMs = expiresMs - Math.min(marginMs, lifeMs / 10);
    this.#held = { credentials, usableUntilMs, renewAtMs: expiresMs - lifeMs / 2 };
    return credentials;
  }
}

/** The work goes on, because other requests may be waiting for it. */
function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = (): void => reject(cancelledCall());
    signal?.addEventListener('abort', cancel);
    void work.then(resolve, reject).finally(() => signal?.removeEventListener('abort', cancel));
  });
}
