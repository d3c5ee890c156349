/**
 * A test may be given the configuration file of a real server. This removes all that would touch that server's data, take its
 * ports or join its peers. It runs before `config` and the typed options are read, so what the test itself names is used.
 */
import { localBytesKey, offloadKey } from '../../jetstream/config/offload-keys.ts';
import { emptyCluster, emptyGateway } from '../../options/default-options.ts';
import type { DeclaredStream, Options } from '../../options/types.ts';
import type { TestDirectory } from '../../platform/files/test-directory.ts';

/** Returns what to call when the other options have been read too. */
export function confineFile(options: Options, directory: TestDirectory): () => void {
  confineData(options, directory);
  confineListeners(options);
  dropPeers(options);
  const ofAccounts = options.accounts.flatMap(({ declared }) => declared ?? []);
  const declared = [...options.jetstream.declared, ...ofAccounts];
  return () => {
    for (const stream of declared) fitDeclared(stream, options);
  };
}

/** A declaration of the file must not ask for the bucket and the servers that were taken away. */
function fitDeclared({ config, consumers }: DeclaredStream, { cluster, jetstream }: Options): void {
  const { metadata } = config;
  delete config.placement;
  if (jetstream.offload === undefined && metadata instanceof Map)
    for (const { name } of [offloadKey, localBytesKey]) metadata.delete(name);
  if (cluster.port !== 0) return;
  for (const one of [config, ...consumers.map((consumer) => consumer.config)])
    delete one.num_replicas;
}

/** The library never opens a log file or syslog. */
function confineData(options: Options, directory: TestDirectory): void {
  options.storeDir = '';
  options.jetstream.offload = undefined;
  options.pidFile = '';
  options.portsFileDir = '';
  if (options.ocspCache !== undefined) options.ocspCache.type = 'none';
  const resolver = options.resolver?.definition;
  if (typeof resolver?.dir === 'string') resolver.dir = directory.copyOf(resolver.dir, 'resolver');
}

/** A listener without a host gets that of the clients. An advertised address would send clients to the real server. */
function confineListeners(options: Options): void {
  const { websocket, mqtt, httpApi, leafNode } = options;
  for (const listener of [websocket, mqtt, httpApi, leafNode]) {
    listener.host = '';
    listener.port &&= -1;
  }
  for (const listener of [websocket, mqtt, leafNode]) listener.advertise = '';
  options.clientAdvertise = '';
  options.httpHost = '';
  options.httpPort &&= -1;
  options.httpsPort &&= -1;
  options.portOrigins = {};
}

function dropPeers(options: Options): void {
  options.cluster = emptyCluster();
  options.routes = [];
  options.gateway = emptyGateway();
  options.leafNode.remotes = [];
  // All servers of a test cluster read the same tags.
  options.jetstream.uniqueTag = '';
}
