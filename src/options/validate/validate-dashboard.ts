/** `dashboard_login` lets clients in on the monitoring port. That must not be a way around what TLS demands of them. */
import type { Options, TlsOptions } from '../types.ts';

const option = 'dashboard_login (-ui)';

export function dashboardLoginProblem(options: Options): string | undefined {
  if (!options.dashboardLogin) return undefined;
  const { httpPort, httpsPort, tls, websocket } = options;
  if (httpPort === 0 && httpsPort === 0) return `${option} needs a monitoring port, as in -m 8222`;
  if (demandsCertificate(tls) || demandsCertificate(websocket.tls)) {
    return `${option} cannot be used when clients must present certificates: add a websocket block for the dashboard instead`;
  }
  const isTlsRequired = (tls !== undefined && !options.allowNonTls) || websocket.tls !== undefined;
  if (isTlsRequired && httpsPort === 0 && !isLoopback(options.httpHost || options.host)) {
    return `${option} would let clients connect without TLS: use https_port (-ms), or bind the monitoring port to 127.0.0.1`;
  }
  return undefined;
}

function demandsCertificate(tls: TlsOptions | undefined): boolean {
  return tls !== undefined && (tls.verify || tls.map || (tls.pinnedCerts?.length ?? 0) > 0);
}

const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|\[?::1\]?)$/.test(host);
