import { assertedVersionProblem, type OperatorClaims } from '../../auth/jwt/operator-claims.ts';
import { algorithmOf, decodeOperatorClaims, previewIfUser } from '../../auth/jwt/token.ts';
import {
  hasEmptyPermissions,
  operatorKeys,
  TrustedKeys,
  trustedKeyProblem,
} from '../../auth/jwt/trust.ts';
import { isNkeyId } from '../../auth/nkeys.ts';
import { goQuote } from '../../base/go-quote.ts';
import { natsVersion } from '../../base/version.ts';
import type { Options } from '../types.ts';

/** The version that an operator's JWT may ask for at most. */
const serverVersion = natsVersion.split('.').map(Number) as [number, number, number];

/** What is wrong with the options of operator mode, in nats-server's words. */
export function operatorProblem(options: Options): string | undefined {
  const operators = options.operatorJwts.map(decodeOperatorClaims);
  if (operators.length === 0) {
    return options.defaultSentinel === ''
      ? undefined
      : 'default sentinel requires operators and accounts';
  }
  return (
    sentinelProblem(options.defaultSentinel) ??
    exclusiveProblem(options) ??
    systemAccountProblem(options, operators) ??
    algorithmProblem(options) ??
    firstProblem(operators, (one) => assertedVersionProblem(one, serverVersion)) ??
    keysProblem(options, operators) ??
    (options.authCallout &&
      'operators do not allow authorization callouts to be configured directly')
  );
}

function firstProblem<T>(
  items: readonly T[],
  problemOf: (item: T) => string | undefined,
): string | undefined {
  for (const item of items) {
    const problem = problemOf(item);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function sentinelProblem(jwt: string): string | undefined {
  if (jwt === '') return undefined;
  const nats = previewIfUser(jwt)?.nats;
  if (nats === undefined) return 'default sentinel JWT not valid';
  // Whoever looks like a user of a scoped signing key is judged at run time, when its account is known.
  const scoped = nats.issuer_account !== '' && hasEmptyPermissions(nats);
  return nats.bearer_token || scoped ? undefined : 'default sentinel must be a bearer token';
}

function exclusiveProblem(options: Options): string | undefined {
  if (options.resolver === undefined) {
    return 'operators require an account resolver to be configured';
  }
  if (options.accounts.length > 0 || options.mappings.length > 0) {
    return 'operators do not allow Accounts to be configured directly';
  }
  if (options.users.length > 0 || options.nkeys.length > 0) {
    return 'operators do not allow users to be configured directly';
  }
  return options.trustedKeys.length > 0
    ? "conflicting options for 'TrustedKeys' and 'TrustedOperators'"
    : undefined;
}

function algorithmProblem({ operatorJwts, allowedAlgorithms }: Options): string | undefined {
  const trusted = new TrustedKeys([], [], allowedAlgorithms);
  const jwt = operatorJwts.find((one) => !trusted.allowsAlgorithmOf(one));
  return (
    jwt &&
    `operator ${decodeOperatorClaims(jwt).sub} uses disallowed JWT algorithm ${goQuote(algorithmOf(jwt))}`
  );
}

function systemAccountProblem(
  options: Options,
  operators: readonly OperatorClaims[],
): string | undefined {
  const { systemAccount } = options;
  const [named, ...others] = new Set(operators.flatMap(({ nats }) => nats.system_account || []));
  if (others.length > 0) return 'system_account in operator JWTs must be identical';
  if (systemAccount !== '' && !isNkeyId(systemAccount, 'account'))
    return `system_account ${goQuote(systemAccount)} is not a valid account ID`;
  if (systemAccount !== '') {
    return named === undefined || named === systemAccount
      ? undefined
      : 'system_account in config and operator JWT must be identical';
  }
  const type = options.resolver?.type.toLowerCase();
  if (named !== undefined || (type !== 'full' && type !== 'cache')) return undefined;
  return (
    'using nats based account resolver - the system account needs to be specified in configuration ' +
    'or the operator jwt'
  );
}

function keysProblem(options: Options, operators: readonly OperatorClaims[]): string | undefined {
  const keys = operatorKeys(operators);
  if (keys.length === 0) return 'trusted operators produced no usable signing keys';
  const bad = trustedKeyProblem(keys);
  if (bad !== undefined) return bad;
  const pinned = options.resolverPinnedAccounts?.find((key) => !isNkeyId(key, 'account'));
  return pinned && `pinned account key ${goQuote(pinned)} is not a valid account ID`;
}
