/** `oidc`: the OpenID Connect providers whose tokens are logins. Checks that need other options are in validate-oidc.ts. */
import { decodeJwks } from '../../auth/oidc/jwks.ts';
import { keyUrlError, type OidcProvider, oidcAlgorithms } from '../../auth/oidc/oidc-options.ts';
import { anyTenant, hasManyTenants } from '../../auth/oidc/tenants.ts';
import { errorText } from '../../base/error-text.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { emptyTls } from '../default-options.ts';
import { fileErrorText } from '../options-io.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { asString, readStrings } from '../read/readers.ts';
import { tlsFilesProblem } from '../read/tls-files.ts';
import type { Options } from '../types.ts';
import { freeDurationRow } from './free-duration-row.ts';
import { oidcRuleRows, readBlocks, readOidcRules } from './oidc-rule-block.ts';
import { asChildren, type OptionRow } from './option-row.ts';
import { boolRow, type Facts, factsOf } from './row-makers.ts';

const clockSkewMsMax = 3_600_000;

type TextField =
  'issuer' | 'jwksUrl' | 'jwksFile' | 'caFile' | 'tokenFile' | 'userClaim' | 'audienceClaim';

/** `check` returns what is wrong with the value, as the end of a sentence that begins with the key. */
function textRow(
  key: string,
  field: TextField,
  facts: Facts,
  check?: (value: string, context: ParseContext) => string | undefined,
): OptionRow<OidcProvider> {
  return {
    keys: [key],
    shape: 'string',
    ...factsOf(facts),
    read: (context, node, provider) => {
      const value = asString(node);
      const error = value === '' ? 'must not be empty' : check?.(value, context);
      if (error !== undefined) throw new ConfigError(node, `oidc: ${key} ${error}`);
      provider[field] = value;
    },
  };
}

const providerRows: OptionRow<OidcProvider>[] = [
  textRow('issuer', 'issuer', {
    doc: 'The exact `iss` claim of the tokens of the provider. For several tenants of Entra ID, write `{tenantid}` in place of the tenant. Required.',
  }),
  {
    keys: ['audience'],
    shape: 'strings',
    ...factsOf({ doc: 'The audience of a token must contain one of these. Required.' }),
    read: (context, node, provider) => {
      provider.audience = readStrings(context, node, 'audience') ?? [];
      if (provider.audience.includes(''))
        throw new ConfigError(node, 'oidc: audience must not be empty');
    },
  },
  textRow('audience_claim', 'audienceClaim', {
    doc: 'The claim that holds the audience, such as `client_id` for Amazon Cognito.',
    byDefault: 'aud',
  }),
  boolRow(
    ['require_at_jwt'],
    {
      doc: 'Accept only tokens whose header has `typ: at+jwt`, which marks an access token.',
      byDefault: 'false',
    },
    (provider, value) => {
      provider.requireAtJwt = value;
    },
  ),
  textRow(
    'jwks_url',
    'jwksUrl',
    { doc: 'URL of the public keys of the provider.', byDefault: 'found by discovery' },
    keyUrlError,
  ),
  textRow(
    'jwks_file',
    'jwksFile',
    { doc: 'File with the public keys of the provider, instead of a URL.' },
    jwksFileError,
  ),
  textRow(
    'ca_file',
    'caFile',
    {
      doc: 'CA certificates (PEM) for verifying the provider. The default is the CAs of the system.',
    },
    (caFile, { io }) => unusable(tlsFilesProblem(io, { ...emptyTls(), caFile })),
  ),
  textRow(
    'token_file',
    'tokenFile',
    {
      doc: 'File with a bearer token for requests to the provider. The file is read again for each request.',
    },
    (path, context) => fileError(path, context),
  ),
  textRow('user_claim', 'userClaim', {
    doc: 'The claim that is the name of the user.',
    byDefault: 'sub',
  }),
  freeDurationRow(
    ['clock_skew'],
    {
      doc: "How far the clock of the provider may differ from the server's, up to one hour.",
      byDefault: '30s',
    },
    (provider, ns) => {
      provider.clockSkewMs = Number(ns) / 1e6;
    },
  ),
  {
    keys: ['algorithms'],
    shape: 'strings',
    ...factsOf({
      doc: `Accepted signature algorithms: ${oidcAlgorithms.join(', ')}.`,
      byDefault: 'all of these',
    }),
    read: readAlgorithms,
  },
  {
    keys: ['rules'],
    shape: 'block array',
    children: asChildren(oidcRuleRows),
    ...factsOf({
      doc: 'The first rule that matches a token decides; if none does, the token is refused. Required.',
    }),
    read: (context, node, provider) => {
      provider.rules = readOidcRules(context, node);
    },
  },
];

const unusable = (error: string | undefined) => error && `cannot be used: ${error}`;

function fileError(path: string, { io }: ParseContext): string | undefined {
  try {
    io.readFile(path);
    return undefined;
  } catch (error) {
    return unusable(fileErrorText(error, path));
  }
}

function jwksFileError(path: string, context: ParseContext): string | undefined {
  const unreadable = fileError(path, context);
  if (unreadable !== undefined) return unreadable;
  try {
    const keys = decodeJwks(Buffer.from(context.io.readFile(path)).toString());
    return keys.length > 0 ? undefined : unusable('it has no public signing key');
  } catch (error) {
    return unusable(errorText(error));
  }
}

function readAlgorithms(context: ParseContext, node: ConfNode, provider: OidcProvider): void {
  const names = readStrings(context, node, 'algorithms');
  if (names === undefined) return;
  const unknown = names.find((name) => !oidcAlgorithms.includes(name));
  if (unknown !== undefined || names.length === 0) {
    const wrong = unknown === undefined ? '' : `, not ${goQuote(unknown)}`;
    throw new ConfigError(node, `oidc: algorithms takes ${oidcAlgorithms.join(', ')}${wrong}`);
  }
  provider.algorithms = names;
}

function emptyProvider(): OidcProvider {
  return {
    issuer: '',
    jwksUrl: '',
    jwksFile: '',
    caFile: '',
    tokenFile: '',
    audience: [],
    audienceClaim: 'aud',
    requireAtJwt: false,
    userClaim: 'sub',
    clockSkewMs: 30_000,
    algorithms: oidcAlgorithms,
    rules: [],
  };
}

function providerError(provider: OidcProvider): string | undefined {
  const { issuer, audience, rules, jwksUrl, jwksFile, caFile, tokenFile, clockSkewMs } = provider;
  if (issuer === '') return 'a provider needs an issuer';
  if (audience.length === 0)
    return 'a provider needs an audience, so that tokens for other applications are refused';
  if (rules.length === 0) return 'a provider needs at least one rule';
  // Anybody can create a tenant, and give its users any role.
  if (
    hasManyTenants(issuer) &&
    !rules.every(({ match }) => match.some(({ claim }) => claim === 'tid'))
  )
    return `with ${anyTenant} in the issuer, every rule must match tid; "*" admits every tenant`;
  if (clockSkewMs < 0 || clockSkewMs > clockSkewMsMax)
    return 'clock_skew must be between 0s and 1h';
  if (jwksFile !== '' && jwksUrl + caFile + tokenFile !== '')
    return 'jwks_file cannot be combined with jwks_url, ca_file or token_file';
  const urlError = jwksUrl + jwksFile === '' ? keyUrlError(issuer) : undefined;
  return urlError && `issuer ${urlError}; to get the keys elsewhere, set jwks_url or jwks_file`;
}

export const oidcRow: OptionRow<Options> = {
  keys: ['oidc'],
  shape: { oneOf: ['block', 'block array'] },
  children: asChildren(providerRows),
  ...factsOf({
    doc: 'OpenID Connect providers whose tokens are accepted as logins. Only tnatsd has this option.',
    reload: 'hot',
    fields: ['oidc'],
    shownBy: 'test/oidc/login.slow.test.ts: rules give a token its account and permissions',
  }),
  read: (context, node, options) => {
    const issuers = new Set<string>();
    options.oidc = readBlocks(context, node, providerRows, emptyProvider, (provider) => {
      if (issuers.has(provider.issuer)) return 'two providers have the same issuer';
      issuers.add(provider.issuer);
      return providerError(provider);
    });
  },
};
