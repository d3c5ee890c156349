/** Applies changed options to routes that run, as nats-server's reload.go does and in its order. */
import { isDeepStrictEqual } from 'node:util';
import { closeReasons } from '../../connection/close-reason.ts';
import { redactUrl } from '../../options/read/go-url.ts';
import type { ClusterOptions, OptionUrl } from '../../options/types.ts';
import { encodePeerInfo } from '../../wire/peer-info.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { compressionModes } from '../compression.ts';
import type { Route } from './route.ts';
import { isSameRoute } from './route-url.ts';
import { insecureWarning, type Routes } from './routes.ts';

export class RouteReload {
  private readonly host: ClusterHost;
  private readonly routes: Routes;

  constructor(host: ClusterHost, routes: Routes) {
    this.host = host;
    this.routes = routes;
  }

  /** `routes` changed. */
  useUrls(old: readonly OptionUrl[]): void {
    const { host, routes } = this;
    const { options, logger } = host;
    const isIn = (list: readonly OptionUrl[], url: OptionUrl): boolean =>
      list.some((one) => isSameRoute(one, url));
    for (const url of old) {
      if (isIn(options.routes, url)) continue;
      // Also those whose handshake is under way: nobody would close them later.
      for (const matched of [...routes.opened]) {
        if (!isSameRoute(matched.url, url)) continue;
        matched.final = true;
        matched.connection.close(closeReasons.routeRemoved);
        logger.notice(`Removed route ${redactUrl(url)}`);
      }
    }
    const added = options.routes.filter((url) => !isIn(old, url));
    routes.solicit(added, options.cluster.pinnedAccounts);
    logger.notice('Reloaded: cluster routes');
  }

  /** The `cluster` block changed. */
  async useCluster(old: ClusterOptions): Promise<void> {
    const { host, routes } = this;
    const { logger, options } = host;
    const { cluster } = options;
    routes.urls.renewOwn();
    if (!isDeepStrictEqual(old.compression, cluster.compression)) this.useCompression();
    if (cluster.name !== '' && cluster.name !== old.name) {
      logger.notice(`Cluster name updated to ${cluster.name}`);
    }
    logger.notice('Reloaded: cluster');
    if (cluster.tls?.insecure === true) logger.warn(insecureWarning);
    await this.admitAgain();
    if (!isDeepStrictEqual(old.permissions, cluster.permissions)) await this.usePermissions();
    await this.usePool(old);
  }

  private useCompression(): void {
    const { off, accept, notSupported } = compressionModes;
    const { mode } = this.host.options.cluster.compression;
    for (const matched of [...this.routes.opened]) {
      const { compression, connection } = matched;
      if (compression === notSupported || compression === mode) continue;
      // Who is about to agree was told the old mode.
      const agreeing = compression === '';
      // Only a new connection can agree on it.
      const anew = agreeing || compression === off || mode === off || mode === accept;
      if (anew) connection.close(closeReasons.clientClosed);
      else matched.useCompression();
    }
  }

  /** Who may not come in any more has to go. */
  private async admitAgain(): Promise<void> {
    for (const matched of [...this.routes.all()]) {
      if (matched.target === undefined) await matched.admitAgain();
    }
  }

  private async usePermissions(): Promise<void> {
    const { routes } = this;
    const before = routes.permissions;
    routes.usePermissions();
    const line = encodePeerInfo(routes.self.info());
    const following: Promise<void>[] = [];
    for (const matched of [...routes.all()]) {
      if (matched.protocol < 1) {
        matched.connection.close(closeReasons.routeRemoved);
        continue;
      }
      matched.connection.sendUtf8(line);
      following.push(Promise.resolve(matched.followPermissions(before)));
    }
    await Promise.all(following);
  }

  /** The size of the pool, and accounts with connections of their own. */
  private async usePool(old: ClusterOptions): Promise<void> {
    const { host, routes } = this;
    const { table } = routes;
    const { cluster, routes: urls } = host.options;
    const added = cluster.pinnedAccounts.filter((name) => !old.pinnedAccounts.includes(name));
    const removed = old.pinnedAccounts.filter((name) => !cluster.pinnedAccounts.includes(name));
    const resized = cluster.poolSize !== old.poolSize;
    if (added.length + removed.length === 0 && !resized) return;
    routes.places.rejecting = true;
    await routes.moves.begin(added);
    const gone: Route[] = resized ? [...table.pooled()] : [];
    for (const name of removed) {
      for (const matched of table.dedicated.get(name)?.values() ?? []) {
        matched.final = true;
        gone.push(matched);
      }
    }
    for (const { connection } of gone) connection.close(closeReasons.routeRemoved);
    for (const name of removed) table.dedicated.delete(name);
    table.poolSize = Math.max(1, cluster.poolSize);
    for (const name of resized ? [] : removed) {
      for (const interest of routes.interest.ofAccount(name)) {
        for (const matched of table.carriers(name)) matched.announce(interest);
      }
    }
    routes.places.rejecting = false;
    if (resized) routes.solicit(urls, added);
    else routes.solicitAccounts(urls, added);
  }
}
