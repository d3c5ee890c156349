import { isPublicNkey } from '../../auth/nkeys.ts';
import { goQuote } from '../../base/go-quote.ts';
import { type ConfNode, isConfArray } from '../../conf/node.ts';
import { goTypeName } from '../read/go-values.ts';
import { type ParseContext, TypeMismatch } from '../read/parse-context.ts';
import { expectMap, setEntry } from '../read/readers.ts';
import type { Options } from '../types.ts';
import { authorizationRows, readTopAuthorization } from './authorization-block.ts';
import { asChildren, type OptionRow } from './option-row.ts';
import { boolRow, factsOf, stringRow } from './row-makers.ts';
import { readTls, tlsRows } from './tls-block.ts';

/** Who may connect, and by which means. Accounts have rows of their own. */
export const securityRows: OptionRow<Options>[] = [
  {
    keys: ['authorization'],
    shape: 'block',
    children: asChildren(authorizationRows),
    ...factsOf({
      doc: 'Who may connect: a user, a token or several users.',
      byDefault: 'everybody',
      reload: 'hot',
      flags: ['user', 'pass', 'auth'],
      fields: ['username', 'password', 'authorization', 'authTimeoutSeconds', 'users', 'nkeys'],
      shownBy: 'test/options/behaviour.test.ts: authorization: user',
    }),
    read: readTopAuthorization,
  },
  stringRow(
    ['no_auth_user'],
    {
      doc: 'Clients without credentials connect as this user.',
      reload: 'partly',
      fields: ['noAuthUser'],
      shownBy: 'test/options/behaviour.test.ts: no_auth_user',
    },
    (options, value) => {
      options.noAuthUser = value;
    },
  ),
  stringRow(
    ['default_sentinel'],
    {
      doc: 'User JWT of clients without credentials, in operator mode.',
      reload: 'hot',
      fields: ['defaultSentinel'],
      shownBy: 'test/auth/login.slow.test.ts: default_sentinel is the JWT of who shows none',
    },
    (options, value) => {
      options.defaultSentinel = value;
    },
  ),
  {
    keys: ['trusted_keys', 'trusted'],
    shape: 'strings',
    ...factsOf({
      doc: 'Public operator nkeys whose JWTs are trusted.',
      reload: 'refused',
      fields: ['trustedKeys'],
      shownBy:
        'test/resolver/options.slow.test.ts: trusted_keys: accounts that one of the keys signed',
    }),
    read: readTrustedKeys,
  },
  {
    keys: ['tls'],
    shape: 'block',
    children: asChildren(tlsRows),
    ...factsOf({
      doc: 'TLS of client connections (and of HTTPS monitoring).',
      byDefault: 'off',
      reload: 'hot',
      flags: ['tls', 'tlscert', 'tlskey', 'tlsverify', 'tlscacert'],
      fields: ['tls', 'tlsTimeoutSeconds'],
      shownBy: 'src/transport/tls/tls-context.test.ts: the default handshake',
    }),
    read: (context, node, options) => {
      options.tls = readTls(context, node, true);
      options.tlsTimeoutSeconds = options.tls.timeoutSeconds;
    },
  },
  boolRow(
    ['allow_non_tls'],
    {
      doc: 'Accept clients without TLS on a port that also accepts TLS.',
      byDefault: 'false',
      reload: 'refused',
      fields: ['allowNonTls'],
      shownBy: 'test/options/behaviour.test.ts: allow_non_tls',
    },
    (options, value) => {
      options.allowNonTls = value;
    },
  ),
  boolRow(
    ['proxy_protocol'],
    {
      doc: 'Read the address of each client from the PROXY protocol header (version 1 or 2) that a proxy sends.',
      byDefault: 'false',
      reload: 'refused',
      fields: ['proxyProtocol'],
      shownBy: 'test/fault/proxy-protocol.slow.test.ts: a header tells whom a client comes from',
    },
    (options, value) => {
      options.proxyProtocol = value;
    },
  ),
  {
    keys: ['default_js_domain'],
    shape: 'string map',
    ...factsOf({
      doc: 'JetStream domain to which an account without JetStream sends its API requests.',
      reload: 'refused',
      fields: ['jsAccDefaultDomain'],
      shownBy: 'test/jetstream/options.slow.test.ts: default_js_domain',
    }),
    read: readDefaultDomains,
  },
];

function readTrustedKeys(context: ParseContext, node: ConfNode, options: Options): void {
  let last = node;
  if (typeof node.value === 'string') options.trustedKeys = [node.value];
  else if (isConfArray(node.value)) {
    options.trustedKeys = [];
    for (const item of node.value.items) {
      last = item;
      if (typeof item.value === 'string') options.trustedKeys.push(item.value);
      else {
        const type = goTypeName(item.value);
        context.error(item, `error parsing trusted: unsupported type in array ${type}`);
      }
    }
  } else {
    context.error(node, `error parsing trusted: unsupported type ${goTypeName(node.value)}`);
  }
  for (const key of options.trustedKeys) {
    if (isPublicNkey(key, 'operator')) continue;
    context.error(last, `trust key ${goQuote(key)} required to be a valid public operator nkey`);
  }
}

function readDefaultDomains(_context: ParseContext, node: ConfNode, options: Options): void {
  const map = expectMap(node, 'error default_js_domain config: unsupported type ');
  const domains: Record<string, string> = {};
  for (const [account, entry] of map.entries) {
    if (typeof entry.value !== 'string') throw new TypeMismatch(node, entry.value, 'string');
    setEntry(domains, account, entry.value);
  }
  options.jsAccDefaultDomain = domains;
}
