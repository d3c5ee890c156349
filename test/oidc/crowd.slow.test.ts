import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import { RawClient } from '../fault/raw-client.ts';
import { eventually, patienceMs } from '../patience.ts';
import { Issuer, page, startServer } from './issuer.ts';

const count = 5000;

test('5,000 token logins at once all get in, with a key that the server has yet to fetch', async (t) => {
  const issuer = await Issuer.start(t);
  const rules = '{ permissions: { publish: "u.{{claim(sub)}}.>" } }';
  const server = await startServer(t, `${issuer.config(rules)}authorization { timeout: 60 }`);
  await eventually('the first keys', () => server.log().includes('Got the keys'));
  issuer.key = new SigningKey('second');
  const tokens = Array.from({ length: count }, (_, i) => issuer.token({ sub: `user-${i}` }));
  const clients: RawClient[] = [];
  t.after(() => clients.map((client) => client.end()));
  while (clients.length < count)
    clients.push(
      ...(await Promise.all(Array.from({ length: 100 }, () => RawClient.open(server.clientPort)))),
    );

  const startMs = performance.now();
  for (const [i, client] of clients.entries())
    client.send(`CONNECT {"verbose":false,"auth_token":"${tokens[i]}"}\r\nPING\r\n`);
  const isDone = ({ text, closed }: RawClient) => closed || text.includes('PONG');
  await eventually('every response', () => clients.every(isDone), 3 * patienceMs);
  t.diagnostic(`${count} logins took ${Math.round(performance.now() - startMs)} ms`);
  assert.deepEqual(
    clients.filter(({ closed }) => closed).map(({ text }) => text.slice(-80)),
    [],
  );
  assert.match(await page(server, '/metrics'), /^tnatsd_oidc_logins_total\{.*"accepted"\} 5000$/m);
  assert.equal(issuer.requests.filter(([path]) => path === '/keys').length, 2);
});
