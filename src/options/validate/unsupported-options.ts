import { goQuote } from '../../base/go-quote.ts';
import { OptionsError } from '../option-errors.ts';
import type { Options } from '../types.ts';

/*
 * Keys of the table of options that do nothing, or are refused, everywhere or in some of the blocks that share them.
 * The warnings of a start, docs/OPTIONS.md, the man page and the JSON Schema all say what stands here, and
 * test/options/effects.slow.test.ts compares it with what the readers do. To enable an option, delete its entry.
 */

export interface Unsupported {
  /** First keys from the top level down, joined by dots. Lists and names of accounts are no steps. */
  readonly paths: readonly string[];
  /** `ignored`: the server warns and starts. `refused`: it does not start. */
  readonly fate: 'ignored' | 'refused';
  /** Completes "has no effect: …" or "is refused: …". */
  readonly why: string;
  /** Its reader warns already, in nats-server's words. */
  readonly isToldByReader?: true;
}

const within = (blocks: readonly string[], ...keys: string[]): string[] =>
  blocks.flatMap((block) => keys.map((key) => `${block}.${key}`));
const ignored = (paths: string[], why: string): Unsupported => ({ paths, why, fate: 'ignored' });
const refused = (paths: string[], why: string): Unsupported => ({ paths, why, fate: 'refused' });

const clientTls = ['tls', 'websocket.tls', 'mqtt.tls', 'http_api.tls'];
const peerTls = ['cluster.tls', 'gateway.tls'];
const hubTls = 'leafnodes.tls';
const remoteTls = 'leafnodes.remotes.tls';
const proxyTls = 'leafnodes.remotes.proxy.tls';
const diallingTls = ['gateway.gateways.tls', remoteTls, 'resolver_tls'];
const serverTls = [...peerTls, hubTls, ...diallingTls];
const everyTls = [...clientTls, ...serverTls, proxyTls];
const peerLogins = ['cluster.authorization', 'gateway.authorization'];
const tlsBut = (...blocks: string[]): string[] =>
  everyTls.filter((block) => block !== proxyTls && !blocks.includes(block));

export const unsupportedOptions: readonly Unsupported[] = [
  refused(['jetstream.tpm'], 'tnatsd cannot use a TPM'),
  refused(within(everyTls, 'cert_store'), 'tnatsd reads certificates from files only'),
  refused(
    within(peerLogins, 'token', 'users', 'auth_callout'),
    'servers log in with one user and password',
  ),
  refused(['cluster.permissions.allow_responses'], 'routes only import and export'),
  refused(
    within([...clientTls, hubTls, remoteTls, 'resolver_tls'], 'verify_cert_and_check_known_urls'),
    'only routes and gateways know the URLs of their peers',
  ),
  refused(
    within(
      [proxyTls],
      ...['verify', 'verify_and_map', 'verify_cert_and_check_known_urls', 'handshake_first'],
      ...['connection_rate_limit', 'pinned_certs', 'ocsp_peer'],
    ),
    'it does not apply to a connection to a proxy',
  ),
  ignored(['prof_port', 'prof_block_rate'], 'tnatsd has no Go profiler'),
  ignored(['jetstream.meta_compact_sync'], 'tnatsd takes all snapshots in the same way'),
  ignored(['jetstream.max_concurrent_io'], 'Node limits disk operations itself'),
  ignored(['accounts.nkey'], 'accounts in a configuration file are identified by their names'),

  {
    ...ignored(['mqtt.consumer_replicas'], 'consumers have the replicas of their stream'),
    isToldByReader: true,
  },
  ignored(
    within(peerLogins, 'proxy_required'),
    'trusted proxies apply only to clients and leaf nodes',
  ),
  ignored(
    ['cluster.authorization.default_permissions.allow_responses'],
    'routes only import and export',
  ),
  ignored(['gateway.authorization.default_permissions'], 'gateways have no permissions'),
  ignored(
    within(everyTls, 'cert_match_by', 'cert_match', 'ca_certs_match', 'cert_match_skip_invalid'),
    'tnatsd reads certificates from files only',
  ),
  ignored(within([...clientTls, hubTls], 'insecure'), 'it applies only to outgoing connections'),
  ignored(
    [
      ...within(diallingTls, 'verify', 'verify_and_map'),
      'gateway.gateways.tls.verify_cert_and_check_known_urls',
    ],
    'it belongs in the block of the listener',
  ),
  ignored(
    within(tlsBut('tls', hubTls, remoteTls), 'handshake_first'),
    'it applies only to the client port and to leaf nodes',
  ),
  ignored(within(diallingTls, 'connection_rate_limit'), 'it belongs in the block of the listener'),
  ignored(
    within(['websocket.tls', 'resolver_tls', proxyTls], 'timeout'),
    'the timeout of the whole connection applies',
  ),
];

export function unsupportedAt(path: string): Unsupported | undefined {
  return unsupportedOptions.find(({ paths }) => paths.includes(path));
}

/** A sentence for who looks the option up; empty for one that works. */
export function unsupportedNote(path: string): string {
  const found = unsupportedAt(path);
  return found === undefined ? '' : `${fateWords[found.fate]}: ${found.why}.`;
}

export const fateWords = { ignored: 'No effect', refused: 'Refused' } as const;

const protects =
  'it protects or restricts access, so the server does not start instead of ignoring the option';

/**
 * Throws OptionsError for the one refused option that its reader accepts, as `nats-server -t` must.
 * Returns a line for the log for each option that has no effect.
 */
export function refuseUnsupported(options: Options): string[] {
  if (options.jetstream.tpm !== undefined) {
    const file = options.configFile && ` in ${options.configFile}`;
    throw new OptionsError(`option "tpm" (jetstream)${file} is not supported yet: ${protects}`);
  }
  return options.written.flatMap(({ path, option, place }) => {
    const found = unsupportedAt(path);
    if (found?.fate !== 'ignored' || found.isToldByReader) return [];
    return [`Option ${goQuote(option)}${place && ` (${place})`} has no effect: ${found.why}`];
  });
}
