import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { outcome } from '../auth/callout-service.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { Issuer, logIn, page, startServer } from './issuer.ts';

test('no token appears in the log or in monitoring', async (t) => {
  const [issuer, mqttPort, leafPort] = [await Issuer.start(t), await freePort(), await freePort()];
  const tokenFile = join(temporaryFolder(t), 'token');
  writeFileSync(tokenFile, 'CANARY-bearer');
  const rules = '{ match: { sub: admin }, account: "$SYS" }, { match: { sub: alice } }';
  const config = `${issuer.config(rules, `token_file: "${tokenFile}"`)}
    jetstream { store_dir: "@DIR@" }
    mqtt { listen: "127.0.0.1:${mqttPort}" }
    leafnodes { listen: "127.0.0.1:${leafPort}" }`;
  const server = await startServer(t, config, '-DV');
  const adminToken = issuer.token({ sub: 'admin' });
  const admin = await logIn(t, server, { token: adminToken });
  const seen: string[] = [];
  admin.subscribe('$SYS.>', { callback: (_error, msg) => void seen.push(msg.string()) });
  await admin.flush();

  const tokens = [{}, { aud: 'other' }, { sub: 'nobody' }, { iss: 'other' }].map((claims) =>
    issuer.token(claims),
  );
  const remotes = tokens.map((token) => `{ url: "nats://${token}@127.0.0.1:${leafPort}" }`);
  const leaves = await Promise.all(
    remotes.map((remote) => startServer(t, `leafnodes { remotes: [${remote}] }`, '-DV')),
  );
  for (const token of tokens) {
    for (const login of [
      { auth_token: token },
      { user: 'u', pass: token },
      { user: token },
      { jwt: token },
    ])
      await outcome(server.clientPort, login);
    for (const login of [{ username: 'u', password: token }, { username: token }]) {
      const connected = mqtt.connectAsync(`mqtt://127.0.0.1:${mqttPort}`, {
        ...login,
        reconnectPeriod: 0,
      });
      await connected.then(
        (client) => t.after(() => client.end(true)),
        () => {},
      );
    }
  }
  await eventually(
    'a leaf node',
    async () => JSON.parse(await page(server, '/leafz')).leafnodes === 1,
  );
  for (const leaf of leaves.slice(1))
    await eventually('a refusal', () => leaf.log().includes('Authorization Violation'));
  issuer.fault = (_request, response) => response.writeHead(500).end();
  await server.reload(config.replace('sub: alice', 'sub: [alice, bob]'));
  await eventually('a failed fetch', () => server.log().includes('status 500'));
  await admin.flush();

  for (const one of [server, ...leaves]) {
    for (const path of [
      '/varz',
      '/connz?auth=1&state=any',
      '/leafz',
      '/accountz?acc=$G',
      '/findings',
      '/metrics',
    ])
      seen.push(await page(one, path));
    seen.push(one.log());
  }
  const all = seen.join('\n');
  assert.match(all, /client_disconnect[\s\S]*"alice"/);
  for (const secret of [
    'CANARY',
    ...[adminToken, ...tokens].flatMap((token) => token.split('.').slice(1)),
  ]) {
    const at = all.indexOf(secret);
    assert.equal(at, -1, all.slice(Math.max(0, at - 300), at + 40));
  }
});
