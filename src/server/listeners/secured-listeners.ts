/**
 * The listeners of a server and their certificates. Each has its own security layer; a reload loads
 * them all anew before it changes anything, and then exchanges them in one step.
 */

import type { Faults } from '../../connection/faults.ts';
import { RateCounter } from '../../connection/rate-counter.ts';
import type {
  Accepted,
  ListenAddress,
  ServerListener,
  ServerNetwork,
} from '../../connection/server-network.ts';
import { joinHostPort } from '../../options/read/go-url.ts';
import type { Options, TlsOptions } from '../../options/types.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import { guardStream } from '../../platform/stream-fault.ts';
import type { BoundPort } from '../../transport/addresses/bound-port.ts';
import { guardStranger } from './guard-stranger.ts';

type TlsOf = (options: Options) => TlsOptions | undefined;

export interface SecuredListenersHost {
  readonly network: ServerNetwork;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly faults: Faults;
  mayLog(line: string): boolean;
}

export class SecuredListeners {
  private readonly host: SecuredListenersHost;
  private readonly network: ServerNetwork;
  private readonly logger: Logger;
  private readonly open = new Map<ServerListener, TlsOf>();
  /** Addresses that are taken, and wait for their listeners. */
  private readonly bound = new Map<string, BoundPort>();

  constructor(host: SecuredListenersHost) {
    this.host = host;
    this.network = host.network;
    this.logger = host.logger;
  }

  /** Takes the address of a listener that opens later. Rejects as `ServerNetwork.listen`. */
  async bind({ host, port }: ListenAddress): Promise<void> {
    const bound = await this.network.bind?.(host, port);
    if (bound === undefined) return;
    const name = joinHostPort(host, port);
    this.bound.get(name)?.close();
    this.bound.set(name, bound);
  }

  /**
   * Opens a listener; `tlsOf` finds its block in the options of now and of every reload. Rejects as
   * `ServerNetwork.listen`.
   */
  async listen(
    where: ListenAddress,
    options: Options,
    tlsOf: TlsOf,
    onAccept: (accepted: Accepted) => void,
  ): Promise<ServerListener> {
    const name = joinHostPort(where.host, where.port);
    const bound = this.bound.get(name);
    this.bound.delete(name);
    const onTrouble = (reason: string): void => this.tellTrouble(name, reason);
    const tls = tlsOf(options);
    // The client port counts handshakes itself, because it tells a client why it is turned away.
    const isAllowed = this.throttle(name, tls === options.tls ? undefined : tls);
    const accept = (accepted: Accepted): void => {
      const { stream } = accepted;
      guardStranger(this.host.faults, stream);
      if (isAllowed()) guardStream(stream, () => onAccept(accepted));
      else stream.destroy();
    };
    const listener = await this.network
      .listen({ ...where, bound, onTrouble }, tls, accept)
      .finally(() => bound?.close());
    this.open.set(listener, tlsOf);
    this.warn(listener.missing);
    return listener;
  }

  /**
   * Reads all certificates again, also when the blocks are the same: that is how they are renewed.
   * Rejects with the first problem; the result puts them to use.
   */
  async prepare(next: Options): Promise<() => void> {
    const prepared = await Promise.all(
      [...this.open].map(([listener, tlsOf]) => listener.prepareTls(tlsOf(next))),
    );
    return () => {
      for (const tls of prepared) {
        tls.use();
        this.warn(tls.missing);
      }
    };
  }

  /** Closes all but those of `stay`. */
  close(stay: readonly (ServerListener | undefined)[] = []): void {
    for (const bound of this.bound.values()) bound.close();
    this.bound.clear();
    for (const listener of [...this.open.keys()]) {
      if (stay.includes(listener)) continue;
      this.open.delete(listener);
      listener.close();
    }
  }

  /** Applies `connection_rate_limit`. It is fixed at the start, like that of the client port. */
  private throttle(address: string, tls: TlsOptions | undefined): () => boolean {
    const limit = tls?.connectionRateLimit ?? 0;
    if (limit <= 0) return () => true;
    const rate = new RateCounter(limit, this.host.clock);
    const line = `Rejecting connections to ${address} due to TLS rate limiting`;
    return () => {
      const isAllowed = rate.allow();
      if (!isAllowed && this.host.mayLog(line)) this.logger.warn(line);
      return isAllowed;
    };
  }

  private tellTrouble(address: string, reason: string): void {
    const advice =
      reason === 'too many open files'
        ? ': new connections are closed until existing ones close. Allow the process more open files (ulimit -n, LimitNOFILE)'
        : '';
    this.logger.error(`Temporary Accept Error (accept tcp ${address}: ${reason})${advice}`);
  }

  private warn(missing: readonly string[]): void {
    for (const name of missing) {
      this.logger.warn(`tls: ${name} is not available in this runtime and is left out`);
    }
  }
}
