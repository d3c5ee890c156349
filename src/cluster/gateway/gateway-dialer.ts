/**
 * Connects to other clusters: to any server of each, again and again until one answers. Clusters that nobody
 * configured are given up after `connect_retries`.
 */
import { goQuote } from '../../base/go-quote.ts';
import type { Dialled } from '../../connection/server-network.ts';
import { joinHostPort } from '../../options/read/go-url.ts';
import type { OptionUrl } from '../../options/types.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { type Attempt, Retries } from '../retries.ts';
import type { RemoteCluster } from './remote-cluster.ts';

const dialTimeoutMs = 1000;

export interface DialerEvents {
  onDialled(cluster: RemoteCluster, url: OptionUrl, dialled: Dialled): void;
  /** Nobody answers there. True: somebody from there is connected to us, so go on trying. */
  onUnreachable(cluster: RemoteCluster): boolean;
}

export class GatewayDialer {
  private readonly host: ClusterHost;
  private readonly events: DialerEvents;
  readonly retries: Retries;

  constructor(host: ClusterHost, events: DialerEvents) {
    this.host = host;
    this.events = events;
    this.retries = new Retries(host);
  }

  /** The connection to the cluster is gone. */
  redial(cluster: RemoteCluster): void {
    this.retries.afterLoss(!cluster.implicit, () => this.dial(cluster, false));
  }

  /** `first`: there was no connection to the cluster yet. */
  dial(cluster: RemoteCluster, first = true): void {
    if (cluster.dialling || this.retries.stopped) return;
    cluster.dialling = true;
    void this.attempt(cluster, this.retries.begin(first));
  }

  private async attempt(cluster: RemoteCluster, attempt: Attempt): Promise<void> {
    const { retries } = this;
    const { gateway } = this.host.options;
    // A reload may have changed the certificates.
    cluster.tls = gateway.gateways.find(({ name }) => name === cluster.name)?.tls ?? gateway.tls;
    const urls = cluster.shuffled(this.host.random);
    for (const url of urls) {
      const dialled = await this.dialOne(cluster, url, attempt);
      if (retries.stopped) dialled?.stream.destroy();
      else if (dialled !== undefined) this.events.onDialled(cluster, url, dialled);
      if (dialled === undefined && !retries.stopped) continue;
      cluster.dialling = false;
      return;
    }
    const spent = cluster.implicit && attempt.count > gateway.connectRetries;
    if (urls.length === 0 || (spent && !this.events.onUnreachable(cluster))) {
      cluster.dialling = false;
      return;
    }
    retries.again(attempt, gateway.connectBackoff, (next) => void this.attempt(cluster, next));
  }

  private async dialOne(
    cluster: RemoteCluster,
    url: OptionUrl,
    attempt: Attempt,
  ): Promise<Dialled | undefined> {
    const { network, logger, random } = this.host;
    if (network.dial === undefined) return undefined;
    const type = cluster.implicit ? 'implicit' : 'explicit';
    const who = `${type} gateway ${goQuote(cluster.name)} (${url.host})`;
    const port = Number(url.port);
    let host = url.hostname;
    try {
      const addresses = (await network.resolve?.(host)) ?? [host];
      host = addresses[random.below(addresses.length)] ?? host;
    } catch (error) {
      logger.error(`Error getting IP for ${who}: ${(error as Error).message}`);
      return undefined;
    }
    const where = `${who} at ${joinHostPort(host, port)} (attempt ${attempt.count})`;
    const loud = this.retries.isReported(attempt);
    if (loud) logger.notice(`Connecting to ${where}`);
    else logger.debug(`Connecting to ${where}`);
    try {
      const mayUpgrade = cluster.tls !== undefined;
      return await network.dial({ host, port, timeoutMs: dialTimeoutMs, mayUpgrade });
    } catch (error) {
      const text = `Error connecting to ${where}: ${(error as Error).message}`;
      if (loud) logger.error(text);
      else logger.debug(text);
      return undefined;
    }
  }
}
