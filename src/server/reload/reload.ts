/**
 * Applies changed options to a running server. What may change is decided before anything does
 * (options/reload/diff-options.ts); here every change takes effect on live connections as in nats-server's
 * reload.go, with its log lines.
 */

import { isDeepStrictEqual } from 'node:util';
import { AccountsReload } from '../../account/accounts-reload.ts';
import { goQuote } from '../../base/go-quote.ts';
import { runAll } from '../../base/run-all.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import { refuseLogin } from '../../connection/login-result.ts';
import { formatDuration } from '../../options/duration.ts';
import { hasFeatureFlag, mergedFeatureFlags } from '../../options/feature-flags.ts';
import { checkReload } from '../../options/reload/check-reload.ts';
import type { OptionChange } from '../../options/reload/diff-options.ts';
import type { Options, UserOptions } from '../../options/types.ts';
import { optionWarnings } from '../../options/validate/option-warnings.ts';
import { inTurns } from '../../platform/work-turns.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';
import type { Server } from '../server.ts';
import { recheckLeafLogin } from './reload-leaf-logins.ts';
import { checkPeerLogins, renewPeerLogins } from './reload-peer-logins.ts';
import { logTlsReload, recheckPinnedCerts } from './reload-tls.ts';
import { refuseWhileStopping, reloadTurns } from './reload-turns.ts';

/** The changes that only the program around a server can apply. */
export interface ReloadSurroundings {
  /** Log level, file or form changed. */
  configureLog(options: Options): void;
  writePidFile(options: Options): void;
  rewritePortsFile(old: Options): Promise<void>;
}

const loggingFields = new Set<keyof Options>([
  'debug',
  'trace',
  'traceVerbose',
  'traceHeaders',
  'logtime',
  'logtimeUtc',
  'logFormat',
  'logFile',
  'logSizeLimit',
  'logMaxFiles',
  'syslog',
  'remoteSyslog',
  'maxTracedMsgLen',
]);

const accountFields = new Set<keyof Options>(['mappings', 'accounts', 'systemAccount']);

const authFields = new Set<keyof Options>([
  'username',
  'password',
  'authorization',
  'users',
  'nkeys',
  'accounts',
  'noAuthUser',
  'defaultPermissions',
  'proxyRequired',
  'proxies',
  'authCallout',
  'oidc',
  'websocket',
  'httpApi',
  'operatorJwts',
  'allowedAlgorithms',
]);

/** Lines `Reloaded: …` of the fields that have one; undefined prints nothing. */
const messages: Partial<Record<keyof Options, (value: unknown, options: Options) => string>> = {
  trace: (v) => `trace = ${v}`,
  traceVerbose: (v) => `trace_verbose = ${v}`,
  traceHeaders: (v) => `trace_headers = ${v}`,
  debug: (v) => `debug = ${v}`,
  logtime: (v) => `logtime = ${v}`,
  logtimeUtc: (v) => `logtime_utc = ${v}`,
  logFile: (v) => `log_file = ${v}`,
  logFormat: (v) => `log_format = ${v}`,
  syslog: (v) => `syslog = ${v}`,
  remoteSyslog: (v) => `remote_syslog = ${v}`,
  username: () => 'authorization username',
  password: () => 'authorization password',
  authorization: () => 'authorization token',
  authTimeoutSeconds: (v) => `authorization timeout = ${v}`,
  users: () => 'authorization users',
  nkeys: () => 'authorization nkey users',
  oidc: () => 'oidc',
  httpApi: () => 'http_api',
  senderHeader: () => 'sender_header',
  tags: () => 'tags',
  metadata: () => 'metadata',
  pidFile: (v) => `pid_file = ${v}`,
  portsFileDir: (v) => `ports_file_dir = ${v}`,
  maxConn: (v) => `max_connections = ${v}`,
  maxControlLine: (v) => `max_control_line = ${v}`,
  maxConnectLine: (v) => `max_connect_line = ${v}`,
  allowedAlgorithms: (_v, options) =>
    `allowed_algorithms = [${options.allowedAlgorithms.join(' ')}]`,
  operatorJwts: () => 'trusted operators',
  maxPayload: (v) => `max_payload = ${v}`,
  pingIntervalNs: (v) => `ping_interval = ${formatDuration(v as bigint)}`,
  maxPingsOut: (v) => `ping_max = ${v}`,
  writeDeadlineNs: (v) => `write_deadline = ${formatDuration(v as bigint)}`,
  accounts: () => 'accounts',
  connectErrorReports: (v) => `connect_error_reports = ${v}`,
  reconnectErrorReports: (v) => `reconnect_error_reports = ${v}`,
  maxTracedMsgLen: (v) => `max_traced_msg_len = ${v}`,
  profBlockRate: (v) => `prof_block_rate = ${v}`,
  ocsp: () => 'OCSP',
  noFastProducerStall: (v) => `fast producers will ${v ? 'not ' : ''}be stalled`,
};

/**
 * Takes over `next`, which was read from the file and flags. Throws, and changes nothing, when it is
 * not valid or a change needs a restart. If a later step fails, it throws too, but all other steps are done.
 */
export async function reloadServer(
  server: Server,
  next: Options,
  around: ReloadSurroundings,
): Promise<void> {
  const old = server.options;
  const turns = reloadTurns(server);
  const changes = await inTurns(turns, checkReload(old, next));
  server.operatorMode?.checkOperators(
    next.operatorJwts.filter((jwt) => !old.operatorJwts.includes(jwt)),
  );
  await turns.next();
  const warnings = optionWarnings(next);
  await checkPeerLogins(server.links, old, next);
  const applyTls = await server.listeners.prepare(next);
  const fields = new Set(changes.map((change) => change.field));
  const accounts = await prepareAccounts(server, next, fields);
  await turns.next();
  server.applyOptions(next);
  applyTls();
  // The limits of accounts are applied to their connections when those are checked again.
  if (accounts !== undefined) server.applyAccounts(next, accounts);
  const endsCallouts = calloutInputsChanged(old, next);
  const changesLogins = endsCallouts || [...fields].some((field) => authFields.has(field));
  const changesLog = [...fields].some((field) => loggingFields.has(field));
  await finishReload(server, [
    ...changes.map((change) => () => apply(server, change, old, around)),
    () => renewPeerLogins(server.links),
    () => logTlsReload(server, old),
    () => changesLog && reloadLogging(server, around),
    () => server.operatorMode?.reload(next, turns),
    () => changesLogins && reloadAuthorization(server, endsCallouts),
    () => changesLogins && server.mqtt?.recheckRetained(old),
    () => recheckLeafNodes(server),
    () => accounts && inTurns(turns, accounts.finish()),
    () => server.jetstream?.reload(),
  ]).catch((error: unknown) => {
    recheckPinnedCerts(server, old);
    throw error;
  });
  for (const line of warnings) server.logger.warn(line);
  const digest = next.configDigest === '' ? '' : ` (${next.configDigest})`;
  server.logger.notice(`Reloaded server configuration${digest}`);
  recheckPinnedCerts(server, old);
}

/**
 * The new options are in force, and another reload of the same file would find no difference. So a step that fails must not keep
 * the steps behind it from reaching the connections. Only a shutdown does.
 */
function finishReload(server: Server, steps: readonly (() => unknown)[]): Promise<void> {
  return runAll(
    steps.map((step) => () => {
      refuseWhileStopping(server);
      return step();
    }),
  );
}

/** Undefined when no account can have changed. Nothing may refuse the reload after this, for it makes the new ones. */
async function prepareAccounts(
  server: Server,
  next: Options,
  fields: ReadonlySet<keyof Options>,
): Promise<AccountsReload | undefined> {
  if (![...fields].some((field) => accountFields.has(field))) return undefined;
  const accounts = new AccountsReload(server.accounts);
  // That decides which of them import the API of JetStream.
  const rebuildsAll = server.options.jetstream.enabled !== next.jetstream.enabled;
  await inTurns(reloadTurns(server), accounts.prepare(next.accounts, rebuildsAll));
  return accounts;
}

async function apply(
  server: Server,
  change: OptionChange,
  old: Options,
  around: ReloadSurroundings,
): Promise<void> {
  const { options, logger } = server;
  switch (change.field) {
    case 'maxConn':
      shrinkConnections(server);
      break;
    case 'maxPayload':
      for (const connection of server.clients.values()) connection.applyLimits();
      break;
    case 'pidFile':
      if (options.pidFile !== '') around.writePidFile(options);
      break;
    case 'portsFileDir':
      await around.rewritePortsFile(old);
      break;
    case 'featureFlags':
      logFeatureFlags(server, old);
      break;
    case 'proxies':
      logProxies(server, old);
      break;
    case 'leafNode':
      await server.links.reloadLeafNodes(old);
      break;
    case 'jetstream':
      server.jetstream?.reloadLimits(old);
      break;
    case 'mqtt':
      server.mqtt?.logReload();
      for (const connection of server.clients.values()) server.clientLimits.apply(connection);
      break;
    case 'httpApi':
      server.httpApi?.reload();
      break;
    case 'ocspCache':
      logger.notice('Reloaded OCSP peer cache');
      break;
    case 'clientAdvertise':
      logger.notice(`Reload: client_advertise = ${options.clientAdvertise}`);
      break;
    case 'cluster':
    case 'routes':
      await server.links.reload(change.field, old);
      break;
    default:
      break;
  }
  const message = messages[change.field];
  if (message !== undefined) logger.notice(`Reloaded: ${message(change.newValue, options)}`);
}

function logFeatureFlags({ options, logger }: Server, old: Options): void {
  const changed = [...mergedFeatureFlags(options.featureFlags)].filter(
    ([name, is]) => is !== hasFeatureFlag(old, name),
  );
  for (const [name, is] of changed) logger.notice(`Reloaded: feature_flags ${name} = ${is}`);
  if (changed.length === 0) logger.notice('Reloaded: feature_flags');
}

function reloadLogging(server: Server, around: ReloadSurroundings): void {
  around.configureLog(server.options);
  for (const [connection, client] of server.clientOf) {
    connection.trace = server.logger.traceEnabled;
    client.traceIn = connection.trace;
  }
}

/** Closes connections, oldest first, until the rest fits. */
function shrinkConnections(server: Server): void {
  const excess = server.clients.size - Math.max(0, server.options.maxConn);
  if (excess <= 0) return;
  for (const connection of [...server.clients.values()].slice(0, excess)) {
    connection.logError(protocolErrors.maxConnections.text);
    connection.fail(protocolErrors.maxConnections.text, closeReasons.maxConnectionsExceeded);
  }
  server.logger.notice(`Closed ${excess} connections to fall within max_connections`);
}

/** Would the authorization service be asked about other clients, or otherwise? Permissions of users do not count. */
function calloutInputsChanged(old: Options, next: Options): boolean {
  const inputsOf = (options: Options): unknown[] => {
    const { authCallout, username, password, authorization, noAuthUser, proxyRequired, tls } =
      options;
    const ofCallout = authCallout && [
      authCallout,
      options.tags,
      username,
      password,
      authorization,
      noAuthUser,
      proxyRequired,
      tls?.map,
      tls?.verify,
      [...options.users, ...options.nkeys].map(withoutPermissions).sort(),
    ];
    return [ofCallout, options.operatorJwts, options.allowedAlgorithms];
  };
  return !isDeepStrictEqual(inputsOf(old), inputsOf(next));
}

function withoutPermissions(user: UserOptions): string {
  return JSON.stringify({ ...user, permissions: undefined }, (_key, value) =>
    typeof value === 'bigint' ? String(value) : value,
  );
}

/**
 * Authenticates every client again, and removes what it is no longer permitted to have. A client that an authorization service
 * admitted stays as it is, or has to reconnect.
 */
async function reloadAuthorization(server: Server, endsCallouts: boolean): Promise<void> {
  const recheck = async (connection: Connection): Promise<void> => {
    const { account } = connection;
    const client = server.clientOf.get(connection);
    if (connection.closed) return;
    if (connection.user?.isDelegated !== true) {
      if (client === undefined) await recheckLeafLogin(server, connection);
      else if (await client.login.reauthenticate()) client.dropForbidden();
    } else if (endsCallouts || server.accounts.get(account.name) !== account)
      connection.close(closeReasons.clientClosed);
    else if (client !== undefined) connection.applyLimits();
  };
  const leafNodes = [...server.links.allLeafNodes()].map(({ connection }) => connection);
  const connections = [...server.clientOf.keys(), ...leafNodes];
  for (let from = 0; from < connections.length; from += askedAtOnce) {
    if (from > 0) await reloadTurns(server).next();
    await Promise.all(
      connections
        .slice(from, from + askedAtOnce)
        .map((connection) => connection.watch(recheck(connection))),
    );
  }
}

/** Leaf nodes get the present limits, whoever has dialled, and the proxy that they came through must still be trusted. */
function recheckLeafNodes({ links, options }: Server): void {
  const trusted = options.proxies?.trusted.map(({ key }) => key) ?? [];
  for (const { connection } of [...links.allLeafNodes()]) {
    const { proxyKey } = connection;
    if (proxyKey === '' || trusted.includes(proxyKey)) connection.refreshLimits();
    else refuseLogin(connection, 'proxyNotTrusted');
  }
}

/** Checks that must wait (for hashes, accounts, authorization services) run this many at a time. */
const askedAtOnce = 64;

/** Logs the proxies that were added and removed. Their clients are checked again with all others. */
function logProxies(server: Server, old: Options): void {
  const keys = (options: Options) => options.proxies?.trusted.map(({ key }) => key) ?? [];
  const [before, now] = [keys(old), keys(server.options)];
  const gone = before.filter((key) => !now.includes(key));
  const added = now.filter((key) => !before.includes(key));
  const shown = (list: string[]) => `[${list.map((key) => goQuote(key)).join(' ')}]`;
  const line = (list: string[], what: string) =>
    server.logger.notice(`Reloaded: proxies trusted keys ${shown(list)} were ${what}`);
  if (gone.length > 0) line(gone, 'removed');
  if (added.length > 0) line(added, 'added');
}
