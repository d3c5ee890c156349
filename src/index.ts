/**
 * tnatsd inside a Node program. Library mode: no signal handlers, no process.exit, no output; any
 * number of servers in one process; everything a server opened is closed by `close`. Without a file
 * a server listens on a free port of 127.0.0.1, and so do its other listeners, so that nothing is
 * open to the network by accident.
 *
 *     const server = await createServer({ port: -1 });
 *     const nc = await connect({ servers: server.url });
 *     …
 *     await server.close();
 *
 * `await using server = await createServer()` closes it at the end of the block.
 */

import type { CreateServerOptions } from './server/embed/create-server-options.ts';
import { NatsServer } from './server/embed/nats-server.ts';

export { natsVersion, tnatsdVersion } from './base/version.ts';
export {
  ConfigFileError,
  OptionsError,
  ReloadRefusedError,
  type ReportedProblem,
} from './options/option-errors.ts';
export type { CreateServerOptions, ServerLogger } from './server/embed/create-server-options.ts';
export type {
  BucketDeclaration,
  ConsumerDeclaration,
  ObjectStoreDeclaration,
  StreamDeclaration,
} from './server/embed/declarations.ts';
export {
  type ClientFacts,
  NatsServer,
  type ServerEvents,
  type ServerPorts,
} from './server/embed/nats-server.ts';
export type {
  AuthorizationConfig,
  HttpApiConfig,
  MappingDestination,
  MqttConfig,
  OffloadConfig,
  OidcConfig,
  OidcRuleConfig,
  PermissionConfig,
  RateLimitConfig,
  ServerConfig,
  TlsConfig,
  UserConfig,
} from './server/embed/server-config.ts';
export { JetStreamStartError } from './server/jetstream/jetstream-start-error.ts';
export { ListenError } from './server/listeners/listen-error.ts';

/**
 * Makes a server and lets it listen. Rejects with ConfigFileError or
 * OptionsError for options that nats-server would refuse, with ListenError when a port
 * cannot be had.
 */
export function createServer(given: CreateServerOptions = {}): Promise<NatsServer> {
  return NatsServer.create(given);
}

/** @internal With this, `tnatsd/testing` uses the same copy of the server's code. */
export function __loadTesting(): Promise<unknown> {
  return import('./server/controls/start-test-servers.ts');
}
