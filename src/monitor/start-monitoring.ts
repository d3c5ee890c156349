/** Starts the monitoring listener that the options ask for. */

import { joinHostPort } from '../options/read/go-url.ts';
import { bindReasons } from '../transport/addresses/bound-port.ts';
import {
  type HttpHandler,
  type HttpListener,
  type HttpListenOptions,
  listenHttp,
} from '../transport/http/http-listener.ts';
import type { HttpsServerSettings } from '../transport/tls/tls-context.ts';
import { withAllowedOrigins } from './allowed-origins.ts';
import type { MonitorContext } from './context.ts';
import { DashboardSwitch } from './dashboard/dashboard-switch.ts';
import { FindingsRoutes } from './findings/findings-routes.ts';
import { createRouter } from './router.ts';
import { StopRoute } from './stop/stop-route.ts';

/** Where and how to listen; a port of -1 takes a free one. */
export interface MonitorListenOptions {
  readonly host: string;
  readonly port: number;
  /** The client certificate and key: HTTPS, without verification of the peer unless `ocsp` asks for it. */
  readonly tls?: HttpsServerSettings | undefined;
  readonly ocsp?: HttpListenOptions['ocsp'];
  readonly onFault?: HttpListenOptions['onFault'];
  readonly opened?: HttpListenOptions['opened'];
  readonly upgrades?: HttpListenOptions['upgrades'];
  /** In place of a real listener. */
  readonly listen?: typeof listenHttp | undefined;
}

export interface MonitorServer {
  readonly address: { readonly host: string; readonly port: number };
  readonly url: string;
  /** After a reload that brought new certificates; open connections keep theirs. */
  updateTls(tls: HttpsServerSettings): void;
  onReloaded(): void;
  close(): Promise<void>;
}

/**
 * Listens and logs where. Rejects with nats-server's text when the address cannot be had. Checks
 * of the options (both ports, HTTPS without a certificate) are the caller's: `monitorProblem`.
 */
export async function startMonitoring(
  context: MonitorContext,
  options: MonitorListenOptions,
): Promise<MonitorServer> {
  const { host, tls, ocsp, opened, upgrades, onFault, listen = listenHttp } = options;
  const protocol = tls === undefined ? 'http' : 'https';
  const port = options.port === -1 ? 0 : options.port;
  const router = createRouter(context);
  const findings = new FindingsRoutes(context, router);
  const dashboard = new DashboardSwitch(context, () => findings.inspection());
  const stop = new StopRoute(context);
  const handler: HttpHandler = withAllowedOrigins(
    context,
    (request) =>
      dashboard.answer(request) ??
      findings.answer(request) ??
      stop.answer(request) ??
      router(request),
  );
  const onError = (error: Error) => context.logger.error(`monitoring: ${error.message}`);
  let listener: HttpListener;
  try {
    listener = await listen({ host, port, tls, ocsp, opened, upgrades, handler, onError, onFault });
  } catch (error) {
    throw new Error(listenText(error as NodeJS.ErrnoException, host, port), { cause: error });
  }
  dashboard.followOptions();
  const shown = joinHostPort(host, listener.port);
  context.logger.notice(`Starting ${protocol} monitor on ${shown}`);
  return {
    address: { host, port: listener.port },
    url: `${protocol}://${shown}`,
    updateTls: (next) => listener.updateTls(next),
    onReloaded: () => dashboard.followOptions(),
    close: () => {
      dashboard.close();
      findings.close();
      return listener.close();
    },
  };
}

function listenText(error: NodeJS.ErrnoException, host: string, port: number): string {
  const where = joinHostPort(host, port);
  if (error.syscall === 'getaddrinfo') {
    return `can't listen to the monitor port: listen tcp: lookup ${host}: no such host`;
  }
  if (error.code === 'ERR_SOCKET_BAD_PORT') {
    return `can't listen to the monitor port: listen tcp: address ${port}: invalid port`;
  }
  const text = bindReasons.get(error.code ?? '') ?? error.message;
  return `can't listen to the monitor port: listen tcp ${where}: ${text}`;
}
