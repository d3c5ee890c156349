import { goQuote } from '../../base/go-quote.ts';
import { type ConfNode, isConfMap } from '../../conf/node.ts';
import type { ParseContext } from '../read/parse-context.ts';
import { expectMap, readDuration } from '../read/readers.ts';
import type { RemoteLeafOptions } from '../types.ts';
import { asChildren, type OptionRow, readEntries } from './option-row.ts';
import { factsOf, stringRow } from './row-makers.ts';
import { readTls, tlsRows } from './tls-block.ts';

/** The `proxy {}` block of a remote: the HTTP proxy through which it is reached. */

type Proxy = RemoteLeafOptions['proxy'];

/** Keys of a tls block that make sense for the client of a proxy. */
const PROXY_TLS_KEYS = new Set([
  'cert_file',
  'key_file',
  'ca_file',
  'insecure',
  'cipher_suites',
  'allow_insecure_cipher_suites',
  'curve_preferences',
  'min_version',
  'timeout',
  'cert_store',
  'cert_match_by',
  'cert_match',
  'cert_match_skip_invalid',
  'ca_certs_match',
  'certs',
  'certificates',
]);

const proxyRows: OptionRow<Proxy>[] = [
  stringRow(['url'], { doc: 'URL of the proxy: http or https.' }, (proxy, value) => {
    proxy.url = value;
  }),
  stringRow(['username'], { doc: 'User at the proxy.' }, (proxy, value) => {
    proxy.username = value;
  }),
  stringRow(['password'], { doc: 'Password at the proxy.', secret: true }, (proxy, value) => {
    proxy.password = value;
  }),
  {
    keys: ['timeout'],
    shape: 'duration',
    ...factsOf({
      doc: 'How long connecting through the proxy may take.',
      byDefault: 'as `dial_timeout`',
    }),
    read: (context, node, proxy) => {
      proxy.timeoutNs = readDuration(context, 'proxy timeout', node);
    },
  },
  {
    keys: ['tls'],
    shape: 'block',
    children: asChildren(tlsRows),
    ...factsOf({ doc: 'TLS of the connection to an https proxy.' }),
    read: readProxyTls,
  },
];

function readProxyTls(context: ParseContext, node: ConfNode, proxy: Proxy): void {
  let supported = true;
  for (const [key, entry] of isConfMap(node.value) ? node.value.entries : []) {
    if (PROXY_TLS_KEYS.has(key.toLowerCase())) continue;
    context.error(entry, `${goQuote(key)} is not supported for proxy TLS`);
    supported = false;
  }
  if (supported) proxy.tls = readTls(context, node, true);
}

export const leafProxyRow: OptionRow<RemoteLeafOptions> = {
  keys: ['proxy'],
  shape: 'block',
  children: asChildren(proxyRows),
  ...factsOf({ doc: 'HTTP proxy through which the remote is reached.' }),
  read: (context, node, remote) => {
    const map = expectMap(node, 'Expected proxy to be a map, got ');
    readEntries(context, map, proxyRows, remote.proxy);
  },
};
