/** All places of a configuration that may have a tls block. */
import type { Options, TlsOptions } from '../types.ts';

/** `checksPeers`: the block uses its `ca_file` also without `verify`. */
type TlsBlock = [name: string, tls: TlsOptions | undefined, checksPeers: boolean];

export function* tlsBlocks(options: Options): Generator<TlsBlock> {
  const { cluster, gateway, leafNode } = options;
  yield ['clients', options.tls, false];
  yield ['cluster', cluster.tls, true];
  yield ['gateway', gateway.tls, true];
  yield ['leafnodes', leafNode.tls, false];
  yield ['websocket', options.websocket.tls, false];
  yield ['mqtt', options.mqtt.tls, false];
  yield ['http_api', options.httpApi.tls, false];
  yield ['resolver_tls', options.resolverTls, true];
  for (const { name, tls } of gateway.gateways) yield [`gateway ${name}`, tls, true];
  for (const [index, { tls }] of leafNode.remotes.entries())
    yield [`leafnodes remote ${index + 1}`, tls, true];
}
