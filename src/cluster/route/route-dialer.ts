/**
 * Connects to servers of the cluster. Configured ones are tried until they answer, or are configured no longer;
 * others, which somebody told of, as often as `connect_retries` says.
 */
import { goQuote } from '../../base/go-quote.ts';
import type { Dialled } from '../../connection/server-network.ts';
import { joinHostPort, redactUrl } from '../../options/read/go-url.ts';
import type { OptionUrl } from '../../options/types.ts';
import { isAddress } from '../../transport/addresses/is-address.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type Attempt, Retries } from '../retries.ts';
import { isSameRoute } from './route-url.ts';

const dialTimeoutMs = 1000;

/** A connection that this side wants. */
export interface RouteTarget {
  readonly url: OptionUrl;
  /** It stands in `routes`. */
  readonly explicit: boolean;
  /** The only account that it shall carry; empty: a pool's. */
  readonly accountName: string;
  /** See gossip.ts. */
  readonly gossipMode: number;
}

export interface RouteDialerEvents {
  onDialled(target: RouteTarget, dialled: Dialled): void;
  /** A name has these addresses. `isOwn` says that all of them lead to this server. */
  onResolved(url: OptionUrl, found: readonly string[], isOwn: boolean): void;
  /** The account has connections of its own still. */
  isDedicated(accountName: string): boolean;
}

export class RouteDialer {
  private readonly host: ClusterHost;
  private readonly events: RouteDialerEvents;
  readonly retries: Retries;
  /** `host:port` under which this server would find itself. */
  private self: ReadonlySet<string> = new Set();

  constructor(host: ClusterHost, events: RouteDialerEvents) {
    this.host = host;
    this.events = events;
    this.retries = new Retries(host);
  }

  /** Names that lead to this port of this machine are left out from now on. */
  excludeOwn(port: number): void {
    const addresses = ['127.0.0.1', '::1', ...(this.host.network.addresses?.() ?? [])];
    this.self = new Set(addresses.map((address) => joinHostPort(address, port)));
  }

  /** `address`: `host:port`. */
  isOwn(address: string): boolean {
    return this.self.has(address);
  }

  dial(target: RouteTarget): void {
    void this.attempt(target, this.retries.begin(true));
  }

  /** The connection was there, and is gone. */
  redial(target: RouteTarget, isUrgent = false): void {
    const { retries } = this;
    const again = (): void => void this.attempt({ ...target, gossipMode: 0 }, retries.begin(false));
    retries.afterLoss(target.explicit && !isUrgent, again);
  }

  /** The target is worth another attempt. */
  private isWanted({ url, explicit, accountName }: RouteTarget): boolean {
    if (!explicit) return true;
    const { logger, options } = this.host;
    const shown = goQuote(redactUrl(url));
    if (!options.routes.some((one) => isSameRoute(one, url))) {
      logger.debug(
        `Not attempting to connect to explicit route ${shown}, no longer part of configured routes`,
      );
      return false;
    }
    if (accountName === '' || this.events.isDedicated(accountName)) return true;
    logger.debug(
      `Not attempting to connect to route ${shown} for account ${goQuote(accountName)}, no longer a per-account route`,
    );
    return false;
  }

  private async attempt(target: RouteTarget, attempt: Attempt): Promise<void> {
    const { retries } = this;
    if (retries.stopped || !this.isWanted(target)) return;
    const { logger, options } = this.host;
    try {
      const dialled = await this.connect(target.url);
      if (dialled === undefined) return;
      if (retries.stopped || !this.isWanted(target)) dialled.stream.destroy();
      else this.events.onDialled(target, dialled);
    } catch (error) {
      const text = `Error trying to connect to route (attempt ${attempt.count}): ${(error as Error).message}`;
      if (retries.isReported(attempt)) logger.error(text);
      else logger.debug(text);
      const { connectRetries, connectBackoff } = options.cluster;
      const spent = !target.explicit && attempt.count > Math.max(0, connectRetries);
      if (retries.stopped || spent) return;
      retries.again(attempt, connectBackoff, (next) => void this.attempt(target, next));
    }
  }

  /** Undefined: the name leads to this server. */
  private async connect(url: OptionUrl): Promise<Dialled | undefined> {
    const { host, port } = url;
    const { network, logger, options } = this.host;
    if (network.dial === undefined) return undefined;
    const address = await this.addressOf(url);
    if (address === undefined) return undefined;
    logger.debug(`Trying to connect to route on ${host} (${joinHostPort(address, port)})`);
    const mayUpgrade = options.cluster.tls !== undefined;
    const where = { host: address, port: Number(port), timeoutMs: dialTimeoutMs };
    return network.dial({ ...where, mayUpgrade });
  }

  private async addressOf(url: OptionUrl): Promise<string | undefined> {
    const { hostname, port } = url;
    const { network, random } = this.host;
    if (isAddress(hostname) || network.resolve === undefined) return hostname;
    let found: readonly string[];
    try {
      found = await network.resolve(hostname);
    } catch (error) {
      throw new Error(`lookup for host ${goQuote(hostname)}: ${(error as Error).message}`, {
        cause: error,
      });
    }
    const others = found.filter((address) => !this.self.has(joinHostPort(address, port)));
    if (found.length === 0) return hostname;
    this.events.onResolved(url, found, others.length === 0);
    return others[random.below(Math.max(1, others.length))];
  }
}
