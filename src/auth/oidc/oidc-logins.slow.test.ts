import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import type { Json } from '../../base/foreign-json.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import { silentLogger } from '../../platform/logger.ts';
import { nodePlatform } from '../../platform/node/node.ts';
import type { AuthRequest } from '../auth-user.ts';
import { noCredentials } from '../test-support/no-credentials.ts';
import { keysMax } from './jwks.ts';
import { candidatesMax } from './key-set.ts';
import { OidcLogins, waitingBytesMax } from './oidc-logins.ts';
import { type OidcProvider, oidcAlgorithms } from './oidc-options.ts';
import { encodePart, SigningKey } from './test-support/signing-key.ts';
import { readToken } from './token.ts';

const now = 1_800_000_000;
const claims = { iss: 'issuer', aud: 'nats', sub: 'alice', exp: now + 60 };
const key = new SigningKey('one');

function setUp(t: TestContext, jwks: Json[] = [key.jwk], change: Partial<OidcProvider> = {}) {
  const { clock, timers } = nodePlatform();
  const time = { seconds: now };
  const reads = { count: 0 };
  const logins = new OidcLogins({
    clock: {
      nowMs: () => time.seconds * 1000,
      nowNs: () => 0n,
      monotonicMs: () => clock.monotonicMs(),
    },
    timers,
    logger: silentLogger,
    readFile: async () => {
      reads.count++;
      return Buffer.from(JSON.stringify({ keys: jwks }));
    },
    openHttp: () => assert.fail('nobody may be asked'),
  });
  t.after(() => logins.close());
  const configure = (more: Partial<OidcProvider>): void => {
    const provider: OidcProvider = {
      ...{ issuer: 'issuer', jwksUrl: '', jwksFile: 'keys', caFile: '', tokenFile: '' },
      audience: ['nats'],
      audienceClaim: 'aud',
      requireAtJwt: false,
      userClaim: 'sub',
      clockSkewMs: 30_000,
      algorithms: oidcAlgorithms,
      rules: [
        { match: [], account: 'A', permissions: undefined, allowedConnectionTypes: undefined },
      ],
      ...more,
    };
    const others = { accounts: [], defaultPermissions: undefined, authCallout: undefined };
    logins.configure({ oidc: [provider], ...others });
  };
  configure(change);
  const judge = async (token: string, verifiedToken?: string) => {
    const request = {
      ...noCredentials,
      token,
      verifiedToken,
      connectionType: 'STANDARD',
      host: 'host',
    };
    return logins.judge(request as AuthRequest, () => false);
  };
  const verdict = async (token: string, verifiedToken?: string): Promise<string> => {
    const result = await judge(token, verifiedToken);
    if (result === undefined) return 'not ours';
    return result.ok ? 'ok' : (result.why ?? result.reason);
  };
  return { judge, verdict, configure, time, reads };
}

test('every algorithm works, unless the configuration leaves it out', async (t) => {
  const keys = oidcAlgorithms.map((alg) => new SigningKey(alg, alg));
  const jwks = keys.map(({ jwk }) => jwk);
  const [all, few] = [setUp(t, jwks), setUp(t, jwks, { algorithms: ['PS256'] })];
  for (const one of keys) {
    assert.equal(await all.verdict(one.sign(claims)), 'ok', one.alg);
    assert.match(await few.verdict(one.sign(claims)), one.alg === 'PS256' ? /^ok$/ : /\(alg\)/);
  }
});

test('each check of the claims refuses, and says so', async (t) => {
  const { verdict } = setUp(t);
  const cases: [Json, RegExp][] = [
    [{ aud: ['other', 'nats'] }, /^ok$/],
    [{ exp: now - 29, nbf: now + 29 }, /^ok$/],
    [{ iss: 'issuer/' }, /^not ours$/],
    [{ aud: 'other' }, /\(aud\)/],
    [{ aud: undefined }, /\(aud\)/],
    [{ aud: 'nats2' }, /\(aud\)/],
    [{ exp: now - 30 }, /has expired/],
    [{ exp: undefined }, /no valid expiry/],
    [{ exp: `${now + 60}` }, /no valid expiry/],
    [{ exp: 1e300 }, /no valid expiry/],
    [{ nbf: now + 31 }, /not valid yet/],
    [{ nbf: 'soon' }, /\(nbf\)/],
    [{ sub: undefined }, /not a user name/],
    [{ sub: 'a\nb' }, /not a user name/],
    [{ sub: 'a'.repeat(513) }, /not a user name/],
  ];
  for (const [change, expected] of cases)
    assert.match(
      await verdict(key.sign({ ...claims, ...change })),
      expected,
      JSON.stringify(change),
    );
});

test('logout tokens and tokens that are bound to a key are refused', async (t) => {
  const { verdict } = setUp(t);
  const logout = { 'http://schemas.openid.net/event/backchannel-logout': {} };
  const cases: [Json, Json, RegExp][] = [
    [{ cnf: { jkt: 'thumbprint' } }, {}, /\(cnf\)/],
    [{ cnf: { 'x5t#S256': 'thumbprint' } }, { typ: 'at+jwt' }, /\(cnf\)/],
    [{ events: logout }, {}, /logout token/],
    [{}, { typ: 'application/Logout+JWT' }, /logout token/],
    [{ events: { concert: {} } }, {}, /^ok$/],
    [{ events: 'all' }, { typ: undefined }, /^ok$/],
  ];
  for (const [change, header, expected] of cases)
    assert.match(await verdict(key.sign({ ...claims, ...change }, header)), expected);
});

test('require_at_jwt accepts only tokens that have the type of an access token', async (t) => {
  const { verdict } = setUp(t, [key.jwk], { requireAtJwt: true });
  for (const typ of ['at+jwt', 'application/at+jwt', 'at+JWT'])
    assert.equal(await verdict(key.sign(claims, { typ })), 'ok');
  for (const typ of ['JWT', undefined, ['at+jwt'], 'text/at+jwt'])
    assert.match(await verdict(key.sign(claims, { typ })), /\(typ\)/);
});

test('audience_claim takes the place of aud', async (t) => {
  const { verdict } = setUp(t, [key.jwk], { audienceClaim: 'client_id' });
  assert.equal(await verdict(key.sign({ ...claims, aud: undefined, client_id: 'nats' })), 'ok');
  for (const client_id of ['other', undefined])
    assert.match(await verdict(key.sign({ ...claims, client_id })), /audience \(client_id\)/);
});

test('a key that is replaced under the same id, or without an id, is fetched', async (t) => {
  for (const kid of ['one', undefined]) {
    const jwks: Json[] = [{ ...key.jwk, kid }];
    const { verdict } = setUp(t, jwks);
    assert.equal(await verdict(key.sign(claims, { kid })), 'ok');
    const next = new SigningKey('one');
    jwks[0] = { ...next.jwk, kid };
    const crowd = Array.from({ length: 50 }, () => verdict(next.sign(claims, { kid })));
    assert.deepEqual([...new Set(await Promise.all(crowd))], ['ok']);
    assert.match(await verdict(key.sign(claims, { kid })), /signature/);
  }
});

test('many wrong signatures cause one fetch', async (t) => {
  const { verdict, reads } = setUp(t);
  const forged = new SigningKey('one').sign(claims);
  for (let i = 0; i < 20; i++) assert.match(await verdict(forged), /signature/);
  assert.equal(reads.count, 2);
});

test('a key with an issuer signs only for that issuer or its tenant', async (t) => {
  const [ours, theirs] = ['1', '2'].map(
    (digit) => `${digit.repeat(8)}-0000-4000-8000-123456789abc`,
  );
  const version2 = (tenant = ''): string => `https://login.example.com/${tenant}/v2.0`;
  const version1 = `https://sts.example.com/${ours}/`;
  const cases: [iss: string, ofKey: string, RegExp][] = [
    ['issuer', 'issuer', /^ok$/],
    ['issuer', 'another', /another issuer/],
    [version2(ours), version2('{tenantid}'), /^ok$/],
    [version2(ours), version2(theirs), /another issuer/],
    [version1, version2(ours), /^ok$/],
    [version1, version2(theirs), /another issuer/],
  ];
  for (const [iss, issuer, expected] of cases) {
    const { verdict } = setUp(t, [{ ...key.jwk, issuer }], { issuer: iss });
    for (const kid of ['one', undefined])
      assert.match(await verdict(key.sign({ ...claims, iss }, { kid })), expected, issuer);
  }
});

test('a token that expires while its signature is checked is refused', async (t) => {
  const { verdict, time } = setUp(t);
  const pending = verdict(key.sign(claims));
  time.seconds += 90;
  assert.match(await pending, /has expired/);
});

test('a verified token is refused when a reload has removed its audience', async (t) => {
  const { verdict, configure } = setUp(t);
  const token = key.sign(claims);
  assert.equal(await verdict(token, token), 'ok');
  configure({ audience: ['other'] });
  assert.match(await verdict(token, token), /\(aud\)/);
});

test('a connection ends at the expiry, or after the clock skew if it began later', async (t) => {
  const { judge } = setUp(t);
  const endOf = async (exp: number) => {
    const result = await judge(key.sign({ ...claims, exp }));
    return result?.ok && result.user.expiresMs;
  };
  assert.equal(await endOf(now + 5), (now + 5) * 1000);
  assert.equal(await endOf(now - 5), (now + 25) * 1000);
});

test('only a signature by a key of the provider counts', async (t) => {
  const [stranger, weak] = [new SigningKey('one'), new SigningKey('weak', 'RS256', 1024)];
  const secret = { kty: 'oct', kid: 'secret', k: Buffer.from('secret').toString('base64url') };
  const { verdict } = setUp(t, [key.jwk, weak.jwk, secret, { kty: 'EC', kid: 'broken' }]);
  const unsigned = (header: Json) => `${encodePart(header)}.${encodePart(claims)}`;
  const hs256 = unsigned({ alg: 'HS256', kid: 'secret' });
  const [header, , signature] = key.sign(claims).split('.');
  const cases: [string, RegExp][] = [
    [`${unsigned({ alg: 'none' })}.`, /\(alg\)/],
    [`${hs256}.${createHmac('sha256', 'secret').update(hs256).digest('base64url')}`, /\(alg\)/],
    [`${unsigned({ alg: 'ES256', kid: 'one' })}.`, /signature/],
    [`${header}.${encodePart({ ...claims, sub: 'root' })}.${signature}`, /signature/],
    [stranger.sign(claims), /signature/],
    [stranger.sign(claims, { jwk: stranger.jwk, jku: 'http://127.0.0.1:1/' }), /signature/],
    [weak.sign(claims), /signature/],
    [key.sign(claims, { kid: 'broken' }), /signature/],
    [key.sign(claims, { kid: 'other' }), /no key/],
    [key.sign(claims, { kid: 'k'.repeat(257) }), /key id \(kid\) is not valid/],
    [key.sign(claims, { crit: ['b64'], b64: false }), /\(crit\)/],
  ];
  for (const [token, expected] of cases) assert.match(await verdict(token), expected, token);
});

test('a token without a key id is tried with a few keys', async (t) => {
  const keys = Array.from({ length: candidatesMax + 1 }, (_, i) => new SigningKey(`k${i}`));
  const { verdict } = setUp(
    t,
    keys.map(({ jwk }) => jwk),
  );
  assert.equal(await verdict(keys.at(-2)!.sign(claims, { kid: undefined })), 'ok');
  assert.match(await verdict(keys.at(-1)!.sign(claims, { kid: undefined })), /signature/);
});

test('a key set with too many keys is not used', async (t) => {
  const { verdict } = setUp(t, new Array<Json>(keysMax + 1).fill(key.jwk));
  assert.equal(await verdict(key.sign(claims)), 'unavailable');
});

test('a login that waits during a reload is decided by the new configuration', async (t) => {
  const { verdict, configure } = setUp(t);
  const first = verdict(key.sign(claims));
  configure({ audience: ['other'] });
  assert.match(await first, /\(aud\)/);
  const second = verdict(key.sign({ ...claims, aud: 'other' }));
  configure({ issuer: 'another' });
  assert.match(await second, /no longer configured/);
});

test('tokens that wait for a key have a memory limit, which does not affect known keys', async (t) => {
  const { verdict } = setUp(t);
  const large = { ...claims, padding: 'x'.repeat(1 << 20) };
  const [known, unknown] = [key.sign(large), key.sign(large, { kid: 'made-up' })];
  assert.equal(await verdict(known), 'ok');
  const length = Math.floor(waitingBytesMax / unknown.length);
  const waiting = Array.from({ length }, () => verdict(unknown));
  assert.deepEqual(await Promise.all([verdict(unknown), verdict(known)]), ['busy', 'ok']);
  for (const result of await Promise.all(waiting)) assert.match(result, /no key/);
  assert.match(await verdict(unknown), /no key/);
});

test('fuzzing: the reader takes any text without an exception', async () => {
  const part = fc.oneof(fc.jsonValue().map(encodePart), fc.base64String(), fc.string());
  const text = fc.array(part, { maxLength: 5 }).map((parts) => parts.join('.'));
  await fc.assert(
    fc.property(fc.oneof(text, fc.string({ unit: 'binary' })), (sent) => void readToken(sent)),
    { numRuns: 5000 },
  );
  const deep = Buffer.from(`{"iss":"x","a":${'['.repeat(40_000)}`).toString('base64url');
  assert.equal(readToken(`${deep}.${deep}.`), undefined);
});

test('fuzzing: a changed token is never accepted', async (t) => {
  const { verdict } = setUp(t);
  const token = key.sign(claims);
  const meaning = (text: string) =>
    text
      .trim()
      .split('.')
      .map((part, i) => (i === 2 ? Buffer.from(part, 'base64url').toString('hex') : part))
      .join('.');
  // The header stays, because each new key id would wait for a fetch.
  const at = fc.integer({ min: token.indexOf('.'), max: token.length });
  const insert = fc.string({ unit: fc.constantFrom(...'Aa0_-.= \n\0é'), maxLength: 3 });
  await fc.assert(
    fc.property(at, fc.nat(4), insert, async (start, removed, inserted) => {
      const changed = token.slice(0, start) + inserted + token.slice(start + removed);
      if ((await verdict(changed)) === 'ok') assert.equal(meaning(changed), meaning(token));
    }),
    { numRuns: 3000 },
  );
});

test('fuzzing: signed headers and claims of any shape get a verdict', async (t) => {
  const match = [{ claim: '/groups/0', values: ['*'] }];
  const publish = { allow: ['{{claim(groups)}}.{{claim-hex(sub)}}'], deny: ['{{claim(scope)}}'] };
  const permissions = { publish, subscribe: publish, response: undefined };
  const rules = [match, []].map((one) => ({
    match: one,
    account: 'A',
    permissions,
    allowedConnectionTypes: undefined,
  }));
  const { verdict } = setUp(t, [key.jwk], { rules });
  const members = (...names: string[]) =>
    fc.dictionary(fc.constantFrom(...names), fc.jsonValue({ stringUnit: 'binary' }), {
      maxKeys: 2,
    });
  const header = members('alg', 'typ', 'crit', 'b64', 'jwk', 'x5c', '__proto__');
  const payload = members('aud', 'sub', 'exp', 'nbf', 'groups', 'scope', '__proto__');
  await fc.assert(
    fc.property(header, payload, async (inHeader, inClaims) => {
      const token = key.sign({ ...claims, groups: ['g'], scope: 's', ...inClaims }, inHeader);
      assert.match(await verdict(token), /^ok$|^Token of the OIDC issuer "issuer" refused: .+$/);
    }),
    { numRuns: 2000 },
  );
});
