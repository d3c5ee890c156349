/** What is wrong with the monitoring options, in nats-server's words; undefined when nothing is. */
export function monitorProblem(options: {
  readonly httpPort: number;
  readonly httpsPort: number;
  readonly tls: object | undefined;
}): string | undefined {
  const { httpPort, httpsPort, tls } = options;
  if (httpPort !== 0 && httpsPort !== 0) {
    return `can't specify both HTTP (${httpPort}) and HTTPs (${httpsPort}) ports`;
  }
  if (httpsPort !== 0 && tls === undefined) return 'TLS cert and key required for HTTPS';
  return undefined;
}
