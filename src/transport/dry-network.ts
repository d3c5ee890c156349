/** The network of a start that only looks whether it would succeed: certificates are loaded, and no port is taken. */
import type { TlsOptions } from '../options/types.ts';
import type { HttpClient, HttpSender } from '../platform/http-client.ts';
import { checkPort, listenProblem } from './addresses/bound-port.ts';
import type { HttpListener, HttpListenOptions } from './http/http-listener.ts';
import { NodeNetwork, type SecuredListener } from './node-network.ts';

export class DryNetwork extends NodeNetwork {
  private readonly taken: { readonly host: string; readonly port: number }[] = [];

  /** Rejects as the system does, for a port that cannot be and for one that another listener of this server has. */
  override async bind(host: string, port: number): Promise<undefined> {
    checkPort(port);
    const clash = this.taken.some((one) => one.port === port && overlaps(one.host, host));
    if (port !== 0 && clash) throw listenProblem('EADDRINUSE');
    this.taken.push({ host, port });
  }

  override async listen(
    { host, port }: { readonly host: string; readonly port: number },
    tls: TlsOptions | undefined,
  ): Promise<SecuredListener> {
    const layer = await this.loadTls(tls);
    const prepareTls = () => Promise.resolve({ missing: [], use() {} });
    return { host, port, missing: layer?.missing ?? [], prepareTls, close() {} };
  }

  readonly listenHttp = async ({ host, port }: HttpListenOptions): Promise<HttpListener> => {
    await this.bind(host, port);
    return { host, port, updateTls() {}, close: () => Promise.resolve() };
  };

  /** Nobody answers. */
  override dial(): Promise<never> {
    return new Promise(() => {});
  }

  /** With certificates that can be used; whoever is asked has nothing. */
  override async openHttp(tls: TlsOptions | undefined): Promise<HttpClient & HttpSender> {
    (await super.openHttp(tls)).close();
    const answer = { status: 200, statusText: '200 OK', body: Buffer.alloc(0) };
    return {
      get: () => Promise.resolve(answer),
      send: () => Promise.reject(new Error('a check sends no requests')),
      close() {},
    };
  }
}

const everywhere = new Set(['', '0.0.0.0', '::']);

function overlaps(one: string, other: string): boolean {
  return one === other || everywhere.has(one) || everywhere.has(other);
}
