import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { goTypeName } from '../read/go-values.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { readOrigins } from '../read/read-origins.ts';
import {
  asString,
  expectItems,
  expectMap,
  readListen,
  readStrings,
  setEntry,
} from '../read/readers.ts';
import type { Options } from '../types.ts';
import { freeDurationRow } from './free-duration-row.ts';
import { ioWorkersRow } from './io-workers-row.ts';
import type { OptionRow } from './option-row.ts';
import { boolRow, factsOf, intRow, stringRow } from './row-makers.ts';

/** Who this server is, where it listens, and its monitoring. */
export const serverRows: OptionRow<Options>[] = [
  {
    keys: ['listen'],
    shape: 'listen',
    ...factsOf({
      doc: 'Address for clients: a port or host:port; port -1 selects a free port.',
      byDefault: '0.0.0.0:4222',
      reload: 'refused',
      fields: ['host', 'port'],
      shownBy: 'test/options/behaviour.test.ts: listen, host and port',
    }),
    read: (_context, node, options) => {
      ({ host: options.host, port: options.port } = readListen(node));
    },
  },
  stringRow(
    ['host', 'net'],
    {
      doc: 'Host on which clients connect.',
      byDefault: '0.0.0.0',
      reload: 'refused',
      flags: ['a', 'addr', 'net'],
      fields: ['host'],
      shownBy: 'test/options/behaviour.test.ts: listen, host and port',
    },
    (options, value) => {
      options.host = value;
    },
  ),
  intRow(
    ['port'],
    {
      doc: 'Port on which clients connect; -1 selects a free port.',
      byDefault: '4222',
      reload: 'partly',
      flags: ['p', 'port'],
      fields: ['port'],
      shownBy: 'test/options/behaviour.test.ts: listen, host and port',
    },
    (options, value) => {
      options.port = value;
    },
  ),
  {
    keys: ['server_name'],
    shape: 'string',
    ...factsOf({
      doc: 'Name of the server, unique in its cluster.',
      byDefault: "the server's id",
      reload: 'refused',
      flags: ['n', 'name', 'server_name'],
      fields: ['serverName'],
      shownBy: 'test/options/behaviour.test.ts: server_name and client_advertise',
    }),
    read: (_context, node, options) => {
      const name = asString(node);
      if (name.includes(' ')) throw new ConfigError(node, 'server name cannot contain spaces');
      options.serverName = name;
    },
  },
  stringRow(
    ['client_advertise'],
    {
      doc: 'host:port that INFO advertises to clients instead of the one listened on.',
      reload: 'partly',
      flags: ['client_advertise'],
      fields: ['clientAdvertise'],
      shownBy: 'test/options/behaviour.test.ts: server_name and client_advertise',
    },
    (options, value) => {
      options.clientAdvertise = value;
    },
  ),
  httpRow('http', 'Address of the HTTP monitoring: a port or host:port.', (options, port) => {
    options.httpPort = port;
  }),
  httpRow('https', 'Address of the HTTPS monitoring: a port or host:port.', (options, port) => {
    options.httpsPort = port;
  }),
  intRow(
    ['http_port', 'monitor_port'],
    {
      doc: 'Port of the HTTP monitoring.',
      byDefault: 'off',
      reload: 'refused',
      flags: ['m', 'http_port'],
      fields: ['httpPort'],
      shownBy: 'test/conformance/spawn.slow.test.ts: nats.py: fixed ports',
    },
    (options, value) => {
      options.httpPort = value;
    },
  ),
  intRow(
    ['https_port'],
    {
      doc: 'Port of the HTTPS monitoring.',
      byDefault: 'off',
      reload: 'refused',
      flags: ['ms', 'https_port'],
      fields: ['httpsPort'],
      shownBy: 'src/monitor/start-monitoring.test.ts: HTTPS with the certificate of the clients',
    },
    (options, value) => {
      options.httpsPort = value;
    },
  ),
  stringRow(
    ['http_base_path'],
    {
      doc: 'URL path prefix of the monitoring pages.',
      byDefault: '/',
      reload: 'refused',
      fields: ['httpBasePath'],
      shownBy: 'test/options/behaviour.test.ts: http, http_base_path',
    },
    (options, value) => {
      options.httpBasePath = value;
    },
  ),
  boolRow(
    ['dashboard'],
    {
      doc: 'Serve the dashboard under /ui of the monitoring port, and keep its history. Only tnatsd has this option.',
      byDefault: 'true',
      reload: 'hot',
      fields: ['dashboard'],
      shownBy: 'test/dashboard/serving.slow.test.ts: dashboard: false',
    },
    (options, value) => {
      options.dashboard = value;
    },
  ),
  ioWorkersRow,
  boolRow(
    ['dashboard_login'],
    {
      doc: 'The dashboard may connect as a WebSocket client on the monitoring port, with the logins and permissions of any client. Only tnatsd has this option.',
      byDefault: 'false',
      reload: 'refused',
      flags: ['ui', 'dashboard_login'],
      fields: ['dashboardLogin'],
      shownBy: 'test/dashboard/socket.slow.test.ts: the page logs in on the monitoring port',
    },
    (options, value) => {
      options.dashboardLogin = value;
    },
  ),
  {
    keys: ['dashboard_hosts'],
    shape: 'strings',
    ...factsOf({
      doc: 'Host names under which a browser may open the monitoring port, and use `dashboard_login`; addresses and `localhost` need no entry. Only tnatsd has this option.',
      reload: 'hot',
      fields: ['dashboardHosts'],
      shownBy: 'test/dashboard/socket.slow.test.ts: dashboard_hosts',
    }),
    read: readDashboardHosts,
  },
  boolRow(
    ['monitor_cluster'],
    {
      doc: 'The dashboard and /findings show the servers, streams and consumers of the whole cluster to everybody who reaches the monitoring port. Only tnatsd has this option.',
      byDefault: 'false',
      reload: 'hot',
      fields: ['monitorCluster'],
      shownBy: 'test/dashboard/scope.slow.test.ts: monitor_cluster',
    },
    (options, value) => {
      options.monitorCluster = value;
    },
  ),
  freeDurationRow(
    ['stalled_after'],
    {
      doc: 'A consumer is reported as a finding when its messages have waited this long without progress. Values below 1s count as 1s. Only tnatsd has this option.',
      byDefault: '1m',
      reload: 'hot',
      fields: ['stalledAfterNs'],
      shownBy: 'test/dashboard/findings.sim.test.ts: stalled_after',
    },
    (options, ns) => {
      options.stalledAfterNs = ns;
    },
  ),
  {
    keys: ['metrics_prefix'],
    shape: 'string',
    ...factsOf({
      doc: 'Replaces the prefixes `gnatsd` and `jetstream` in metric names, like the `-prefix` flag of the Prometheus exporter. The Helm chart uses `nats`. Only tnatsd has this option.',
      reload: 'hot',
      fields: ['metricsPrefix'],
      shownBy: 'test/options/newer-options.slow.test.ts: metrics_prefix',
    }),
    read: (_context, node, options) => {
      options.metricsPrefix = asString(node);
      if (!/^([a-zA-Z_]\w*)?$/.test(options.metricsPrefix))
        throw new ConfigError(
          node,
          'metrics_prefix takes letters, digits and "_", and cannot start with a digit',
        );
    },
  },
  {
    keys: ['monitor_allowed_origins'],
    shape: 'strings',
    ...factsOf({
      doc: 'Origins of the web pages that may read [the monitoring port](SECURITY.md#the-monitoring-port). With an empty list, only the dashboard may. Only tnatsd has this option.',
      byDefault: 'the same host',
      reload: 'hot',
      fields: ['monitorAllowedOrigins'],
      shownBy: 'test/options/monitor-origins.test.ts: monitor_allowed_origins',
    }),
    read: (context, node, options) => {
      options.monitorAllowedOrigins = readOrigins(context, node, 'monitor_allowed_origins');
    },
  },
  boolRow(
    ['jsonp'],
    {
      doc: 'Respond with JSONP when a monitoring page is requested with ?callback=name. Only tnatsd has this option.',
      byDefault: 'false',
      reload: 'hot',
      fields: ['jsonp'],
      shownBy: 'test/options/behaviour.test.ts: jsonp: a callback',
    },
    (options, value) => {
      options.jsonp = value;
    },
  ),
  intRow(
    ['prof_port'],
    {
      doc: 'Port of the Go profiling pages.',
      byDefault: 'off',
      reload: 'refused',
      flags: ['profile'],
      fields: ['profPort'],
    },
    (options, value) => {
      options.profPort = value;
    },
  ),
  intRow(
    ['prof_block_rate'],
    {
      doc: 'Sampling rate of the Go block profile.',
      reload: 'hot',
      fields: ['profBlockRate'],
    },
    (options, value) => {
      options.profBlockRate = value;
    },
  ),
  {
    keys: ['server_tags'],
    shape: 'strings',
    ...factsOf({
      doc: 'Tags of the server, in lower case. They are used to place streams and to select servers.',
      reload: 'hot',
      fields: ['tags'],
      shownBy: 'test/options/behaviour.test.ts: http, http_base_path',
    }),
    read: readTags,
  },
  {
    keys: ['server_metadata'],
    shape: 'string map',
    ...factsOf({
      doc: 'Names and values of your choice, shown by monitoring.',
      reload: 'hot',
      fields: ['metadata'],
      shownBy: 'test/options/behaviour.test.ts: http, http_base_path',
    }),
    read: readMetadata,
  },
  {
    keys: ['feature_flags'],
    shape: 'boolean map',
    ...factsOf({
      doc: '`js_ack_fc_v2`, `js_api_reply_v2`, `js_raft_delete_range` (on by default) and `js_snapshot_sources`, as in nats-server.',
      reload: 'hot',
      fields: ['featureFlags'],
      shownBy: 'src/jetstream/consumer/leader/push-target.test.ts: with the flag js_ack_fc_v2',
    }),
    read: readFeatureFlags,
  },
];

function httpRow(
  key: string,
  doc: string,
  set: (options: Options, port: number) => void,
): OptionRow<Options> {
  const field = key === 'http' ? 'httpPort' : 'httpsPort';
  return {
    keys: [key],
    shape: 'listen',
    ...factsOf({
      doc,
      byDefault: 'off',
      reload: 'refused',
      fields: ['httpHost', field],
      shownBy:
        key === 'http'
          ? 'test/options/behaviour.test.ts: http, http_base_path'
          : 'src/monitor/start-monitoring.test.ts: HTTPS with the certificate of the clients',
    }),
    read: (_context, node, options) => {
      const { host, port } = readListen(node);
      options.httpHost = host;
      set(options, port);
    },
  };
}

function readTags(_context: ParseContext, node: ConfNode, options: Options): void {
  if (typeof node.value === 'string') {
    addTag(options, node.value);
    return;
  }
  for (const item of expectItems(node, 'error parsing tags: unsupported type ')) {
    if (typeof item.value !== 'string') {
      // nats-server prints the type of its own wrapper of the value.
      throw new ConfigError(
        node,
        'error parsing tags: unsupported type *conf.token where string is expected',
      );
    }
    addTag(options, item.value);
  }
}

function addTag(options: Options, text: string): void {
  const tag = text.trim().toLowerCase();
  if (tag !== '' && !options.tags.includes(tag)) options.tags.push(tag);
}

function readMetadata(context: ParseContext, node: ConfNode, options: Options): void {
  const map = expectMap(node, 'error parsing metadata: unsupported type ');
  for (const [name, entry] of map.entries) {
    context.guard(() => {
      setEntry(options.metadata, name, asString(entry));
    });
  }
}

function readFeatureFlags(_context: ParseContext, node: ConfNode, options: Options): void {
  const map = expectMap(node, 'error parsing feature flags: unsupported type ');
  for (const [name, entry] of map.entries) {
    if (typeof entry.value !== 'boolean') {
      const type = goTypeName(entry.value);
      throw new ConfigError(
        entry,
        `error parsing feature flag ${goQuote(name)}: expected bool, got ${type}`,
      );
    }
    setEntry(options.featureFlags, name, entry.value);
  }
}

function readDashboardHosts(context: ParseContext, node: ConfNode, options: Options): void {
  const names = readStrings(context, node, 'dashboard_hosts') ?? [];
  const wrong = names.find((name) => !/^[\w.-]+$/.test(name));
  if (wrong !== undefined) {
    const text = `dashboard_hosts takes names without scheme, port or wildcard, not ${goQuote(wrong)}`;
    throw new ConfigError(node, text);
  }
  options.dashboardHosts = names.map((name) => name.toLowerCase());
}
