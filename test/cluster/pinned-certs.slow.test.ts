/** `pinned_certs` of routes and gateways that change while the server runs. */
import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { certsDir } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { startNode, until } from './leaf-servers.ts';

function pin(name: string): string {
  const { publicKey } = new X509Certificate(readFileSync(`${certsDir}/${name}.pem`));
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(spki).digest('hex');
}

/** TLS with the same certificate on both sides. */
function tls(pinned: string): string {
  return `tls { cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem"
    ca_file: "${certsDir}/ca.pem", pinned_certs: ["${pin(pinned)}"] }`;
}

const blocks = {
  route: (own: number, other: number, pinned: string): string =>
    `cluster { name: C, listen: "127.0.0.1:${own}", routes: ["nats://127.0.0.1:${other}"], ${tls(pinned)} }`,
  gateway: (own: number, other: number, pinned: string): string =>
    `gateway { name: G${own}, listen: "127.0.0.1:${own}", ${tls(pinned)}
      gateways: [ { name: G${other}, url: "nats://127.0.0.1:${other}" } ] }`,
};
const connected = {
  route: /Registering remote route/g,
  gateway: /gateway connection .* registered/g,
};

for (const kind of ['route', 'gateway'] as const) {
  test(`a reload that pins other certificates ends each ${kind} without one, and no other`, async (t) => {
    const [a, b] = [await freePort(), await freePort()];
    const text = (pinned: string): string => `server_name: b\n${blocks[kind](b, a, pinned)}`;
    await startNode(t, 'tnatsd', `server_name: a\n${blocks[kind](a, b, 'server')}`);
    const node = await startNode(t, 'tnatsd', text('server'));
    const count = (pattern: RegExp): number => node.log().match(pattern)?.length ?? 0;
    await until(
      () => count(connected[kind]),
      (n) => n >= 2,
    );
    await node.reload(text('server').replace(pin('server'), pin('server').toUpperCase()));
    assert.equal(count(/due to pinned certs reload/g), 0);
    await node.reload(text('client'));
    assert.match(node.log(), /\[INF\] Disconnect [2-9] clients due to pinned certs reload/);
    await until(
      () => count(/handshake error: certificate not pinned/g),
      (n) => n >= 1,
    );
    await node.reload(text('server'));
    const before = count(connected[kind]);
    await until(
      () => count(connected[kind]),
      (n) => n > before,
    );
  });
}
