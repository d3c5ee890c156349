/** A loopback address is never asked through a proxy, so these tests reach their provider on 127.0.0.1 as 0.0.0.0. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { outcome } from '../auth/callout-service.ts';
import { startTarget } from '../conformance/target.ts';
import { extension, makeCertificate } from '../ocsp/authority.ts';
import { Issuer } from './issuer.ts';

/** The subject alternative name with the IP address 0.0.0.0. */
const anyAddress = extension('2.5.29.17', Buffer.from([0x30, 6, 0x87, 4, 0, 0, 0, 0]));

async function portOf(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Logs in with a token, and returns how many tunnels the proxy has opened to the provider. */
async function tunnelsOfLogin(t: TestContext, noProxy: string): Promise<number> {
  const issuer = new Issuer();
  const root = makeCertificate({ name: 'root', ca: true });
  const own = makeCertificate({ name: 'provider', issuer: root, extensions: [anyAddress] });
  const provider = createSecureServer({ cert: own.certPem, key: own.keyPem }, issuer.serve);
  const port = await portOf(t, provider);
  issuer.url = `https://0.0.0.0:${port}`;
  const tunnels: (string | undefined)[] = [];
  const proxy = createServer().on('connect', ({ url }, socket) => {
    tunnels.push(url);
    const onward = connect(port, '127.0.0.1');
    for (const end of [socket, onward]) end.on('error', () => {});
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(onward).pipe(socket);
  });
  const server = await startTarget('tnatsd', {
    text: issuer.config('{}', 'ca_file: "@DIR@/root.pem"'),
    files: { 'root.pem': root.certPem },
    env: { HTTPS_PROXY: `http://127.0.0.1:${await portOf(t, proxy)}`, NO_PROXY: noProxy },
  });
  t.after(() => server.stop());
  assert.equal(await outcome(server.clientPort, { auth_token: issuer.token() }), 'ok');
  for (const target of tunnels) assert.equal(target, `0.0.0.0:${port}`);
  return tunnels.length;
}

test('keys are fetched through HTTPS_PROXY', async (t) => {
  assert.ok((await tunnelsOfLogin(t, 'other.example.com')) > 0);
});

test('keys are fetched directly from a host in NO_PROXY', async (t) => {
  assert.equal(await tunnelsOfLogin(t, '0.0.0.0'), 0);
});
