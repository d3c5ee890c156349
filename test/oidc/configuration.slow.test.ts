/** Errors in the `oidc` block, the settings that the manual gives for each provider, and `tnatsd oidc check`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { applyRules } from '../../src/auth/oidc/rules.ts';
import { providerOf } from '../../src/auth/oidc/tenants.ts';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import { readToken } from '../../src/auth/oidc/token.ts';
import { checkToken } from '../../src/auth/oidc/token-checks.ts';
import { setBaselineOptions } from '../../src/options/baseline-options.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigString } from '../../src/options/process-config.ts';
import { validateOptions } from '../../src/options/validate/validate-options.ts';
import { nodeConfigFiles } from '../../src/platform/node/node-config-files.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { blocksOf, oidcPage, withCertificates } from '../documents/blocks.ts';
import { eventually } from '../patience.ts';
import { makeTrust } from '../resolver/world.ts';
import { Issuer, pem, startServer } from './issuer.ts';

function optionsOf(text: string) {
  const options = defaultOptions();
  processConfigString(text, nodeConfigFiles, options);
  setBaselineOptions(options);
  validateOptions(options);
  return options;
}

test('a wrong oidc block is refused with its reason', async () => {
  const issuer = 'issuer: "https://id.example.com"';
  const block = (more: string, rule = '') =>
    `{ ${issuer}, audience: a, rules: [{ ${rule} }]\n${more}\n}`;
  const oidc = (more: string, rule = '') => `oidc: ${block(more, rule)}\n`;
  const cases: [string, RegExp][] = [
    ['oidc: true', /"oidc" takes/],
    ['oidc { audience: a, rules: [{}] }', /needs an issuer/],
    [`oidc { ${issuer}, rules: [{}] }`, /needs an audience/],
    [`oidc { ${issuer}, audience: "", rules: [{}] }`, /audience must not be empty/],
    [`oidc { ${issuer}, audience: a }`, /at least one rule/],
    [`oidc: [${block('')}, ${block('')}]`, /the same issuer/],
    [oidc('').replace('https', 'http'), /issuer must be an https URL/],
    [oidc('jwks_url: "http://127.0.0.1.example.com/"'), /jwks_url must be an https URL/],
    [oidc('jwks_url: "https://u:p@example.com/"'), /must not contain a user/],
    [oidc('jwks_file: "no-such-file"'), /jwks_file cannot be used: .*no such file/],
    [oidc(`jwks_file: "${pem('ca')}"`), /not a JSON Web Key Set/],
    [oidc(`ca_file: "${pem('server-key')}"`), /ca_file cannot be used/],
    [oidc('token_file: "no-such-file"'), /token_file cannot be used/],
    [oidc('algorithms: [RS256, HS256]'), /not "HS256"/],
    [oidc('audience_claim: ""'), /audience_claim must not be empty/],
    [
      oidc('', 'match: { roles: a }').replace('.com', '.com/{tenantid}'),
      /every rule must match tid/,
    ],
    [oidc('algorithms: none'), /not "none"/],
    [oidc('clock_skew: "2h"'), /between 0s and 1h/],
    [oidc('', 'matches: { a: b }'), /unknown field "matches"/],
    [oidc('', 'match: {}'), /match is empty/],
    [oidc('', 'match: { a: [] }'), /the match of "a" must be/],
    [oidc('', 'match: { a: { b: c } }'), /write a nested claim as "\/a\/name"/],
    [oidc('', 'permissions: { publish: { deny: "a.{{tag(x)}}" } }'), /unknown template/],
    [oidc('', 'allowed_connection_types: [PIGEON]'), /invalid connection types/],
    [
      `${oidc('', 'account: SHOPP')}accounts { SHOP {} }`,
      /"SHOPP" is not configured\n.*did you mean "SHOP"/,
    ],
    [oidc('', 'account: "$SYS"'), /system account "\$SYS" needs a match/],
    [`${oidc('', 'account: S')}accounts { S {} }, system_account: S`, /needs a match/],
    [`${oidc('')}operator: ${(await makeTrust()).operatorJwt}\nresolver: MEMORY`, /operator mode/],
  ];
  for (const [text, expected] of cases) assert.throws(() => optionsOf(text), expected, text);
});

test("the manual's settings accept the tokens of Keycloak, Entra ID, Cognito, Auth0 and Kubernetes", () => {
  const id = '0b1c2d3e-0000-4000-8000-123456789abc';
  const tid = 'aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee';
  const samples: [claims: Record<string, unknown>, user: string, subject: string][] = [
    [
      // Keycloak 26 gives these claims at its default settings.
      {
        iss: 'https://id.example.com/realms/shop',
        aud: 'account',
        azp: 'nats',
        typ: 'Bearer',
        sub: id,
        preferred_username: 'alice',
        realm_access: { roles: ['offline_access', 'default-roles-shop', 'buyer'] },
      },
      'alice',
      'cart.alice.>',
    ],
    [
      {
        iss: 'https://keycloak.example.com/realms/shop',
        aud: ['nats', 'account'],
        sub: id,
        preferred_username: 'ada',
        realm_access: { roles: ['offline_access', 'buyer'] },
      },
      'ada',
      `cart.${id}.>`,
    ],
    [
      {
        iss: 'https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/v2.0',
        aud: '66666666-7777-8888-9999-000000000000',
        sub: '_pairwise-id',
        oid: id,
        roles: ['Orders.Write'],
      },
      id,
      `orders.${id}.>`,
    ],
    [
      {
        iss: `https://login.microsoftonline.com/${tid}/v2.0`,
        aud: '66666666-7777-8888-9999-000000000000',
        tid,
        oid: id,
        roles: ['Orders.Write'],
      },
      id,
      `orders.${tid}.${id}.>`,
    ],
    [
      {
        iss: 'https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_Example',
        client_id: '1example23456789',
        sub: id,
        token_use: 'access',
        scope: 'openid orders/write',
      },
      id,
      `orders.${id}.>`,
    ],
    [
      {
        iss: 'https://shop.eu.auth0.com/',
        aud: ['https://nats.example.com', 'https://shop.eu.auth0.com/userinfo'],
        sub: 'auth0|1',
        permissions: ['write:orders'],
      },
      'auth0|1',
      'orders.61757468307c31.>',
    ],
    [
      {
        iss: 'https://kubernetes.default.svc.cluster.local',
        aud: ['nats'],
        sub: 'system:serviceaccount:shop:cart',
        'kubernetes.io': { namespace: 'shop', serviceaccount: { name: 'cart', uid: id } },
      },
      'system:serviceaccount:shop:cart',
      'shop.>',
    ],
  ];
  const blocks = blocksOf(oidcPage, 'conf');
  assert.equal(blocks.length, samples.length);
  for (const [i, [claims, name, subject]] of samples.entries()) {
    const options = optionsOf(withCertificates(blocks[i]!.text));
    const token = readToken(new SigningKey('k').sign({ ...claims, exp: 100 }))!;
    const provider = providerOf(options.oidc, token.issuer)!;
    assert.equal(checkToken(token, provider, 0), undefined);
    const grant = applyRules(token, provider, options, 0);
    assert.ok(grant.error === undefined, grant.error);
    assert.deepEqual(
      [grant.user.name, grant.user.permissions?.source.publish?.allow],
      [name, [subject]],
    );
  }
});

/** Runs the program with `-c` and a file that has this configuration. */
async function run(t: TestContext, words: string[], config: string, input = '') {
  const file = join(temporaryFolder(t), 'server.conf');
  writeFileSync(file, config);
  const { SPAWN_PROGRAM: executable } = process.env;
  const script = executable ? [] : [join(builtRoot, 'bin/tnatsd.cjs')];
  const child = spawn(executable ?? process.execPath, [...script, ...words, '-c', file]);
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
  child.stdin.on('error', () => {}).end(input);
  const [code] = await once(child, 'close');
  return `${text}exit ${code}`;
}

test('tnatsd oidc check explains each verdict, and does not show the token', async (t) => {
  const issuer = await Issuer.start(t);
  const rules =
    '{ match: { groups: ops } }, { match: { sub: alice }, permissions: { publish: "u.{{claim(sub)}}" } }';
  const check = async (token: string) => {
    const text = await run(t, ['oidc', 'check'], issuer.config(rules), `${token}\n`);
    assert.ok(!text.includes(token.slice(-20)), text);
    return text;
  };
  assert.match(
    await check(issuer.token({ groups: ['dev'] })),
    /rule 1 +does not match: it needs "ops", and groups is \["dev"\]\nok +rule 2[\s\S]*publish +"u\.alice"[\s\S]*accepted\.\nexit 0$/,
  );
  const dotted = issuer.config('{ match: { "realm_access.roles": buyer } }');
  const nested = issuer.token({ realm_access: { roles: ['buyer'] } });
  assert.match(
    await run(t, ['oidc', 'check'], dotted, nested),
    /is missing \(for a nested claim, write "\/realm_access\/roles"\)/,
  );
  assert.match(
    await check(issuer.token({ aud: 'other', exp: 1, sub: 'bob' })),
    /FAILED +audience .*aud is "other".*\nFAILED +lifetime .*1970-01-01.*\nok +signature[\s\S]*no rule matches[\s\S]*exit 1$/,
  );
  assert.match(
    await check(`${issuer.token().slice(0, -8)}AAAAAAAA`),
    /FAILED +signature[\s\S]*exit 1$/,
  );
  assert.match(await check(issuer.token({ iss: '\u009b31m' })), /^FAILED +issuer [ -~\n]*exit 1$/);
  assert.match(await check(issuer.token({ cnf: {} })), /FAILED +type .*\(cnf\)[\s\S]*exit 1$/);
  assert.match(await check('some-random-reference'), /FAILED +format[\s\S]*exit 1$/);
  issuer.fault = (_request, response) => response.writeHead(503).end();
  assert.match(await check(issuer.token()), /FAILED +keys .*status 503[\s\S]*exit 3$/);
  assert.match(await run(t, ['oidc', 'check'], 'port: 1'), /has no oidc block\nexit 2$/);
  assert.match(await run(t, ['oidc', 'verify'], ''), /^Usage:[\s\S]*exit 2$/);
});

test('tnatsd -t does not ask the provider, and has nothing to warn of', async (t) => {
  const issuer = await Issuer.start(t);
  const config = `listen: "127.0.0.1:-1"\njetstream { store_dir: "${temporaryFolder(t)}" }\n${issuer.config('{ match: { sub: "*" } }')}`;
  assert.match(await run(t, ['-t'], config), /^[^\n]* is valid [^\n]*\nexit 0$/);
  assert.deepEqual(issuer.requests, []);
});

test('a rule without match gets a warning at the start, at a reload and from tnatsd -t', async (t) => {
  const issuer = await Issuer.start(t);
  const warning = (rule: number): string =>
    `Rule ${rule} of the OIDC issuer "${issuer.url}" has no "match"`;
  const server = await startServer(t, issuer.config('{ match: { sub: a } }, {}'));
  await eventually('the first warning', () => server.log().includes(`[WRN] ${warning(2)}`));
  assert.ok(!server.log().includes(warning(1)));
  await server.reload(issuer.config());
  await eventually('the second warning', () => server.log().includes(warning(1)));
  const checked = await run(t, ['-t'], `listen: "127.0.0.1:-1"\n${issuer.config()}`);
  assert.ok(checked.includes(warning(1)) && checked.endsWith('exit 0'), checked);
});
