import { isKnownAlgorithm } from '../../auth/algorithms.ts';
import type { OperatorClaims } from '../../auth/jwt/operator-claims.ts';
import { decodeOperatorClaims, previewAccountClaims, undecorateJwt } from '../../auth/jwt/token.ts';
import { goQuote } from '../../base/go-quote.ts';
import { textFileBytes } from '../../base/text-file.ts';
import { type ConfNode, isConfMap } from '../../conf/node.ts';
import { eachInPieces, type Pieces } from '../../platform/work-turns.ts';
import { fileErrorText } from '../options-io.ts';
import { tryGoUrl, UrlError } from '../read/go-url.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { expectItems, readStrings } from '../read/readers.ts';
import type { Options } from '../types.ts';
import type { OptionRow } from './option-row.ts';
import { readResolver, urlResolver } from './resolver-block.ts';
import { factsOf } from './row-makers.ts';
import { tlsRow } from './tls-block.ts';

/*
 * Operator mode: operators whose JWTs are trusted, and where the JWTs of accounts come from. An
 * operator is named by a file or is the JWT itself. A single operator may also bring the resolver and
 * the system account, where the file names none.
 */

function readOperators(context: ParseContext, node: ConfNode, options: Options): void {
  const operators: OperatorClaims[] = [];
  options.operatorJwts = [];
  for (const name of operatorNames(context, node)) {
    context.guard(() => {
      const jwt = readOperatorJwt(context, node, name);
      operators.push(jwt.decoded);
      options.operatorJwts.push(jwt.token);
    });
  }
  const [only, ...more] = operators;
  if (only !== undefined && more.length === 0) adoptOperator(only, options);
  // Several may share one.
  const [system, ...others] = new Set(operators.flatMap(({ nats }) => nats.system_account || []));
  if (others.length === 0) options.systemAccount ||= system ?? '';
}

function operatorNames(context: ParseContext, node: ConfNode): string[] {
  if (typeof node.value === 'string') return [node.value];
  const items = expectItems(node, 'error parsing operators: unsupported type ');
  const names: string[] = [];
  for (const item of items) {
    if (typeof item.value !== 'string') {
      // nats-server prints the type of its own wrapper of the value.
      const type = 'unsupported type *conf.token where string is expected';
      context.error(node, `error parsing operators: ${type}`);
      break;
    }
    names.push(item.value);
  }
  return names;
}

/** How every JWT begins: the base64 of `{"`. */
const JWT_PREFIX = 'eyJ';

function readOperatorJwt(
  context: ParseContext,
  node: ConfNode,
  name: string,
): { token: string; decoded: OperatorClaims } {
  try {
    const token = undecorateJwt(operatorText(context, name));
    return { token, decoded: decodeOperatorClaims(token) };
  } catch (error) {
    throw new ConfigError(node, `error parsing operator JWT: ${(error as Error).message}`);
  }
}

function operatorText(context: ParseContext, name: string): string {
  try {
    return textFileBytes(context.io.readFile(name)).toString('utf8');
  } catch (error) {
    if (name.startsWith(JWT_PREFIX)) return name;
    throw new Error(fileErrorText(error, name));
  }
}

function adoptOperator({ nats }: OperatorClaims, options: Options): void {
  const url = nats.account_server_url;
  if (options.resolver === undefined && !(tryGoUrl(url.trim()) instanceof UrlError)) {
    options.resolver = urlResolver(`${url}/accounts`);
  }
}

/** Each costs a signature. */
const preloadsPerPiece = 8;

function* readPreloads(context: ParseContext, node: ConfNode, options: Options): Pieces<void> {
  if (!isConfMap(node.value)) {
    const wanted = 'preload should be a map of account_public_key:account_jwt';
    throw new ConfigError(node, wanted);
  }
  const preloads: [string, string][] = [];
  yield* eachInPieces(node.value.entries, preloadsPerPiece, ([key, entry]) => {
    context.guard(() => preloads.push([key, readPreload(entry)]));
  });
  options.resolverPreloads = Object.fromEntries(preloads);
}

function readPreload(entry: ConfNode): string {
  if (typeof entry.value !== 'string') {
    throw new ConfigError(entry, 'preload map value should be a string JWT');
  }
  try {
    previewAccountClaims(entry.value);
  } catch {
    throw new ConfigError(entry, 'invalid account JWT');
  }
  return entry.value;
}

function readAlgorithms(context: ParseContext, node: ConfNode, options: Options): void {
  const names = readStrings(context, node, 'allowed_algorithms');
  if (names === undefined) return;
  if (names.length === 0) throw new ConfigError(node, 'allowed_algorithms cannot be empty');
  for (const name of names.filter((one) => !isKnownAlgorithm(one)))
    context.error(node, `unsupported algorithm ${goQuote(name)} in allowed_algorithms`);
  options.allowedAlgorithms = names;
}

export const operatorRows: OptionRow<Options>[] = [
  {
    keys: ['operator', 'operators', 'roots', 'root', 'root_operators', 'root_operator'],
    shape: 'strings',
    ...factsOf({
      doc: 'JWTs of trusted operators: files, or the JWTs themselves. A reload accepts newer JWTs of the same operators.',
      reload: 'partly',
      fields: ['operatorJwts'],
      shownBy: 'test/resolver/options.slow.test.ts: operator, system_account and resolver_preload',
    }),
    read: readOperators,
  },
  {
    keys: ['allowed_algorithms'],
    shape: 'strings',
    ...factsOf({
      doc: 'Algorithms that keys and JWTs may have: `ML-DSA-44`, `ML-DSA-65`, `ML-DSA-87`, `ed25519-nkey`, or `ed25519` which also allows JWTs of version 1.',
      byDefault: 'all',
      reload: 'hot',
      fields: ['allowedAlgorithms'],
      shownBy: 'test/options/newer-options.slow.test.ts: allowed_algorithms',
    }),
    read: readAlgorithms,
  },
  {
    keys: ['resolver', 'account_resolver', 'accounts_resolver'],
    shape: { oneOf: ['string', 'map'] },
    ...factsOf({
      doc: 'Where account JWTs come from: MEMORY, URL("…"), or { type: full | cache, dir: … }.',
      reload: 'partly',
      fields: ['resolver'],
      shownBy: 'test/resolver/options.slow.test.ts: resolver full: what the system account pushes',
    }),
    read: readResolver,
  },
  {
    ...tlsRow<Options>(true, (options, tls) => {
      options.resolverTls = tls;
    }),
    keys: ['resolver_tls'],
    ...factsOf({
      doc: 'TLS of the connection to a URL resolver.',
      reload: 'partly',
      fields: ['resolverTls'],
      shownBy:
        'test/resolver/options.slow.test.ts: resolver and resolver_tls: accounts come from a URL',
    }),
  },
  {
    keys: ['resolver_preload'],
    shape: 'string map',
    ...factsOf({
      doc: 'Account JWTs that are known from the start, by account key.',
      reload: 'partly',
      fields: ['resolverPreloads'],
      shownBy: 'test/resolver/options.slow.test.ts: operator, system_account and resolver_preload',
    }),
    read: readPreloads,
  },
  {
    keys: ['resolver_pinned_accounts'],
    shape: 'strings',
    ...factsOf({
      doc: 'Accounts that may come from the resolver, besides the system account.',
      byDefault: 'all',
      reload: 'partly',
      fields: ['resolverPinnedAccounts'],
      shownBy:
        'test/resolver/options.slow.test.ts: resolver_pinned_accounts: users of other accounts',
    }),
    read: (context, node, options) => {
      const keys = readStrings(context, node, 'resolver_pinned_accounts');
      if (keys !== undefined) options.resolverPinnedAccounts = [...new Set(keys)];
    },
  },
];
