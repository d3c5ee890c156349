/** The `http_api {}` block. */

import type { ConfNode } from '../../conf/node.ts';
import { parseNetwork } from '../../platform/sockets/source-networks.ts';
import { readAmount } from '../read/free-readers.ts';
import { ConfigError } from '../read/parse-context.ts';
import { readOrigins } from '../read/read-origins.ts';
import { asMap, readStrings } from '../read/readers.ts';
import type { HttpApiOptions, Options } from '../types.ts';
import { listenRows } from './listen-rows.ts';
import { asChildren, type OptionRow, readEntries } from './option-row.ts';
import { rateLimitRow } from './rate-limit-block.ts';
import { boolRow, factsOf } from './row-makers.ts';
import { tlsRow } from './tls-block.ts';

/** Returns a network in CIDR notation. */
function readProxy(node: ConfNode, text: string): string {
  const network = text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`;
  if (parseNetwork(network) !== undefined) return network;
  throw new ConfigError(
    node,
    `http_api: ${JSON.stringify(text)} is not an IP address or a network such as "10.0.0.0/8"`,
  );
}

const rows: OptionRow<HttpApiOptions>[] = [
  ...listenRows((api: HttpApiOptions) => api),
  boolRow(['no_tls'], { doc: 'Allow HTTP without TLS.', byDefault: 'false' }, (api, value) => {
    api.noTls = value;
  }),
  tlsRow(true, (api, tls) => {
    api.tls = tls;
  }),
  {
    keys: ['allowed_origins'],
    shape: 'strings',
    ...factsOf({ doc: 'Origins of the web pages that may use the API. Without it, none may.' }),
    read: (context, node, api) => {
      api.allowedOrigins = readOrigins(context, node, 'http_api');
    },
  },
  {
    keys: ['trusted_proxies'],
    shape: 'strings',
    ...factsOf({
      doc: 'Addresses or networks of the proxies that may name the caller in `X-Forwarded-For`.',
    }),
    read: (context, node, api) => {
      const texts = readStrings(context, node, 'trusted proxies') ?? [];
      api.trustedProxies = texts.map((text) => readProxy(node, text));
    },
  },
  {
    keys: ['max_connections'],
    shape: 'integer',
    ...factsOf({ doc: 'Maximum number of open HTTP connections.', byDefault: '10000' }),
    read: (_context, node, api) => {
      api.maxConnections = Number(readAmount(node, 'integer'));
      if (api.maxConnections < 1)
        throw new ConfigError(node, 'http_api: max_connections must be at least 1');
    },
  },
  rateLimitRow('for the requests that come from one address with the same credentials'),
];

export const httpApiRow: OptionRow<Options> = {
  keys: ['http_api'],
  shape: 'block',
  children: asChildren(rows),
  ...factsOf({
    doc: 'Publishing, subscribing, streams, buckets and objects over HTTP. Only tnatsd has this option.',
    byDefault: 'off',
    reload: 'partly',
    fields: ['httpApi'],
    shownBy: 'test/http/messages.test.ts: a message goes from HTTP to NATS with its headers',
  }),
  read(context, node, { httpApi }) {
    const errorsBefore = context.errors.length;
    readEntries(context, asMap(node), rows, httpApi);
    if (httpApi.port === 0 && context.errors.length === errorsBefore)
      throw new ConfigError(node, 'http_api needs listen or port');
  },
};
