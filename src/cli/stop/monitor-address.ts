/** Where the monitoring port of a server is, from a URL or from its configuration file. */
import { setBaselineOptions } from '../../options/baseline-options.ts';
import { defaultOptions, emptyTls } from '../../options/default-options.ts';
import { processConfigFileInPieces } from '../../options/process-config.ts';
import { joinHostPort } from '../../options/read/go-url.ts';
import type { TlsOptions } from '../../options/types.ts';
import { nodeConfigFiles } from '../../platform/node/node-config-files.ts';
import { atOnce } from '../../platform/work-turns.ts';
import { monitorUrl } from '../monitor-url.ts';

export interface MonitorAddress {
  /** A URL without a slash at its end. */
  readonly base: string;
  readonly tls: TlsOptions | undefined;
}

const loopbackOf = new Map([
  ['', '127.0.0.1'],
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::1'],
]);

/** Takes `host:port`, and the address of the dashboard or of the probe too. Throws. */
export function addressOfUrl(given: string): MonitorAddress {
  return { base: monitorUrl(given, 'stopz').href.slice(0, -'/stopz'.length), tls: undefined };
}

/** Throws if the file is wrong, or names no fixed port. */
export function addressOfConfig(file: string): MonitorAddress {
  const options = defaultOptions();
  atOnce(processConfigFileInPieces(file, nodeConfigFiles, options));
  setBaselineOptions(options);
  const { httpHost, httpPort, httpsPort, httpBasePath } = options;
  const port = httpPort || httpsPort;
  if (port <= 0)
    throw new Error(
      `${file} sets no fixed monitoring port: add http: "127.0.0.1:8222", or specify the URL of the port`,
    );
  const host = joinHostPort(loopbackOf.get(httpHost) ?? httpHost, port);
  const path = `/${httpBasePath}`.replace(/\/+/g, '/').replace(/\/$/, '');
  if (httpPort > 0) return { base: `http://${host}${path}`, tls: undefined };
  // The server is on this machine, its certificate rarely names this address, and the request holds no secret.
  return { base: `https://${host}${path}`, tls: { ...emptyTls(), insecure: true } };
}
