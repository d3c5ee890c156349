/* Files as people and programs write them: what is meant is read, and a message says what to change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAccount, createUser } from '@nats-io/nkeys';
import { createServer } from '../../src/index.ts';
import { fitsShape, wantsUnit } from '../../src/options/read/value-words.ts';
import { referencePaths } from '../../src/options/validate/name-references.ts';
import { optionWarnings } from '../../src/options/validate/option-warnings.ts';
import { unsupportedAt } from '../../src/options/validate/unsupported-options.ts';
import { validateOptions } from '../../src/options/validate/validate-options.ts';
import { configWith, differences, optionsOf, places } from './sample-configs.ts';

/** Errors, or else warnings. */
function said(text: string): string {
  try {
    const { options } = optionsOf(text);
    validateOptions(options);
    return optionWarnings(options).join('\n');
  } catch (error) {
    return (error as Error).message.trim();
  }
}

const callout = (entry: string): string =>
  `authorization { auth_callout { issuer: ${createAccount().getPublicKey()}, ${entry} } }`;
const remote = 'url: "nats://127.0.0.1:1"';

/** Each has a name in the wrong case in its last line. */
const misnamed: Record<string, string> = {
  system_account: 'system_account: shop',
  no_auth_user: 'no_auth_user: clerk',
  'jetstream.offload.accounts':
    'jetstream { offload { endpoint: "http://127.0.0.1:1", path_style: true, bucket: logs, access_key: a, secret_key: s, accounts: [\nshop ] } }',
  'websocket.no_auth_user': 'websocket { port: -1, no_tls: true,\nno_auth_user: clerk }',
  'mqtt.no_auth_user': 'jetstream {}, mqtt { port: -1,\nno_auth_user: clerk }',
  default_js_domain: 'default_js_domain {\nshop: hub }',
  'leafnodes.authorization.account': 'leaf { port: -1, authorization {\naccount: shop } }',
  'leafnodes.authorization.users.account':
    'leaf { port: -1, authorization { users: [ { user: u,\naccount: shop } ] } }',
  'leafnodes.remotes.account': `leaf { remotes: [ { ${remote},\nlocal: shop } ] }`,
  'accounts.exports.accounts': 'B { exports: [ { stream: s, accounts: [\nshop ] } ] } }',
  'accounts.imports.stream.account':
    'B { imports: [ { stream: { subject: s,\naccount: shop } } ] } }',
  'accounts.imports.service.account':
    'B { imports: [ { service: { subject: s,\naccount: shop } } ] } }',
  'authorization.auth_callout.allowed_accounts': callout(
    'users: [Clerk], allowed_accounts: [\nshop ]',
  ),
  'authorization.auth_callout.account': callout('users: [Clerk],\naccount: shop'),
  'authorization.auth_callout.auth_users': callout('users: [\nclerk ]'),
  'cluster.accounts': 'cluster { port: -1, accounts: [ Shop,\nshop ] }',
  'oidc.rules.account':
    'oidc { issuer: "https://127.0.0.1:1", audience: a, rules: [ {\naccount: shop } ] }',
  'gateway.name': 'cluster { name: Shop, port: -1 }, gateway { port: -1,\nname: shop }',
};

test('a name of nothing is told with its place and the nearest name', () => {
  assert.deepEqual(Object.keys(misnamed).sort(), referencePaths.toSorted());
  for (const [path, rest] of Object.entries(misnamed)) {
    const shop = 'accounts { Shop { users: [ { user: Clerk, password: p } ] }';
    const text = `${shop}${path.startsWith('accounts.') ? '' : ' }'}\n${rest}`;
    const [wrong, right] = rest.includes('clerk') ? ['clerk', 'Clerk'] : ['shop', 'Shop'];
    const place = `s.conf:${text.split('\n').length}:`;
    for (const part of [place, `"${wrong}"`, `(did you mean "${right}"?)`]) {
      assert.ok(said(text).includes(part), `${path}: ${said(text)}`);
    }
    assert.equal(said(text).split('did you mean').length, 2, said(text));
  }
  assert.equal(
    said('accounts { SYS {} }\nsystem_account: sys'),
    'error resolving system account: account missing\n"system_account" (s.conf:2:1) names "sys" (did you mean "SYS"?)',
  );
});

test('a seed that stands for a user is not shown', () => {
  const seed = Buffer.from(createUser().getSeed()).toString();
  assert.match(said(callout(`users: [${seed}]`)), /names "\[REDACTED\]"/);
});

test('a program hears of such a name by its own word for the option', async () => {
  const options = { users: [{ user: 'Clerk', password: 'p' }] };
  await assert.rejects(createServer({ authorization: options, noAuthUser: 'clerk' }), {
    message: /"noAuthUser" names "clerk" \(did you mean "Clerk"\?\)$/,
  });
});

const numeric = places.filter(({ path, row }) => {
  const keys = path.split('.');
  const isRefused = keys.some(
    (_, i) => unsupportedAt(keys.slice(0, i + 1).join('.'))?.fate === 'refused',
  );
  return fitsShape(row.shape, 1n) && row.shape !== 'any' && !isRefused;
});

test('a whole number may end in .0 wherever a number may stand', () => {
  assert.ok(numeric.length > 120, `${numeric.length} places`);
  const texts = numeric.map(({ path }) =>
    configWith(path, path.endsWith('_position') ? '0@' : '50@'),
  );
  texts.push('mappings { a: [ { destination: b, weight: 50@ } ] }');
  texts.push('resolver { type: cache, dir: jwts, limit: 50@ }');
  for (const text of texts) {
    const [whole, float] = ['', '.0'].map((end) => optionsOf(text.replace('@', end)).options);
    assert.deepEqual(differences(whole, float), [], text);
  }
  const { jetstream } = optionsOf('{ "jetstream": { "max_file_store": 10737418240.0 } }').options;
  assert.equal(jetstream.maxStore, 10n << 30n);
  assert.match(said('jetstream { max_file_store: 1.5 }'), /not a number with a fraction/);
});

test('a number in quotes is read, or its message says to leave them out', () => {
  for (const { path, row } of numeric) {
    const text = configWith(path, '"50"');
    try {
      optionsOf(text);
    } catch (error) {
      const advice = wantsUnit(row.shape) ? /such as "30s"/ : /: write it without quotes\n$/;
      assert.match((error as Error).message, advice, path);
    }
  }
  const takes = 's.conf:1:12: "max_memory_store" takes a number of bytes such as 10GB, not';
  const size = (value: string): string => said(`jetstream { max_memory_store: "${value}" }`);
  assert.equal(size('0'), `${takes} "0": write it without quotes`);
  assert.equal(size('10GB'), '');
  assert.equal(size('plenty'), `${takes} "plenty"`);
  assert.equal(size('10G'), '');
});

test('a Markdown fence around a file is named', () => {
  for (const fence of ['```', '```conf', '```json', '~~~']) {
    for (const body of ['port: 4222', '{\n  "port": 4222\n}', 'jetstream {\n}\nport 1']) {
      const text = `# mine\n${fence}\n${body}\n${fence.slice(0, 3)}\n`;
      assert.match(said(text), /line 2 is a Markdown fence/, text);
    }
  }
  assert.match(said('port: 4222\n```\n'), /line 2 is a Markdown fence/);
});

test('drain warns of several names in one text, and of an empty name', () => {
  const drain = (value: string): string => said(`jetstream { drain: ${value} }`);
  for (const value of ['"n2,n3"', '["n2, n3"]', '"n2 n3"'])
    assert.match(drain(value), /"drain" \(.*\) takes .* one server: write \["n2", "n3"\]$/);
  for (const value of ['[""]', '""', '[n2, " "]']) assert.match(drain(value), /has an empty name/);
  for (const value of ['[]', 'n2', '[n2, n3]']) assert.equal(drain(value), '');
});
