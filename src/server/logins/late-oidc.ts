import type { AuthRequest, AuthResult } from '../../auth/auth-user.ts';
import type { Pending, TokenJudge } from '../../auth/delegation.ts';
import type { OidcLogins } from '../../auth/oidc/oidc-logins.ts';
import * as lateOidc from '../../auth/oidc/oidc-logins.ts';
import type { OidcStatus } from '../../auth/oidc/oidc-status.ts';
import type { KeysHost } from '../../auth/oidc/provider-keys.ts';
import type { ServerNetwork } from '../../connection/server-network.ts';
import { emptyTls } from '../../options/default-options.ts';
import type { Options } from '../../options/types.ts';
import type { HttpClient } from '../../platform/http-client.ts';

export interface LateOidcHost extends KeysHost {
  readonly network: ServerNetwork;
  readFile(path: string): Promise<Buffer>;
}

/** The code for OpenID Connect, with `jose`, is loaded only by a server that has an `oidc` block. */
export class LateOidc implements TokenJudge {
  private readonly host: LateOidcHost;
  private logins: OidcLogins | undefined;
  private isClosed = false;
  /** A request to a provider that hangs must not keep the process alive after a shutdown. */
  private readonly clients = new Set<HttpClient>();

  constructor(host: LateOidcHost) {
    this.host = host;
  }

  get status(): OidcStatus[] {
    return this.logins?.status ?? [];
  }

  private load(): void {
    const { host } = this;
    this.logins ??= new lateOidc.OidcLogins({
      clock: host.clock,
      timers: host.timers,
      logger: host.logger,
      readFile: (path) => host.readFile(path),
      openHttp: (caFile) => this.openHttp(caFile),
    });
  }

  configure(options: Options): void {
    if (this.isClosed) return;
    if (options.oidc.length > 0) this.load();
    this.logins?.configure(options);
  }

  judge(request: AuthRequest, isGone: () => boolean): Pending<AuthResult> | undefined {
    return this.logins?.judge(request, isGone);
  }

  close(): void {
    this.isClosed = true;
    this.logins?.close();
    for (const client of this.clients) client.close();
  }

  private async openHttp(caFile: string): Promise<HttpClient> {
    const { network } = this.host;
    if (network.openHttp === undefined) throw new Error('this network has no HTTP');
    const client = await network.openHttp(caFile === '' ? undefined : { ...emptyTls(), caFile });
    this.clients.add(client);
    return {
      get: (...request) =>
        this.isClosed
          ? Promise.reject(new Error('the server has stopped'))
          : client.get(...request),
      close: () => {
        this.clients.delete(client);
        client.close();
      },
    };
  }
}
