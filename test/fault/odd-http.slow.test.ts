/** No HTTP request ends the process. What Node makes of these differs between its versions, so the newest one runs this too. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { LineClient } from '../cluster/line-client.ts';
import { startTarget } from '../conformance/target.ts';
import { dashboardUpgrade, oddRequests } from '../fuzz/odd-http.ts';
import { pause } from '../patience.ts';

const tls =
  'tls { cert_file: "@CERTS@/server.pem", key_file: "@CERTS@/server-key.pem", timeout: 20 }';
const texts = {
  http: 'http: "127.0.0.1:-1", websocket { listen: "127.0.0.1:-1", no_tls: true }',
  https: `https: "127.0.0.1:-1", ${tls}, websocket { listen: "127.0.0.1:-1", ${tls} }`,
};

async function dial(port: number, scheme: string): Promise<Socket> {
  const place = { port, host: '127.0.0.1' };
  const socket =
    scheme === 'https' ? connectTls({ ...place, rejectUnauthorized: false }) : connect(place);
  await once(socket, scheme === 'https' ? 'secureConnect' : 'connect');
  return socket.on('error', () => {});
}

for (const scheme of ['http', 'https'] as const) {
  test(`${scheme}: the monitoring port with the dashboard's login, and the WebSocket port, outlive odd requests`, async (t) => {
    const text = `${texts[scheme]}\ndashboard_login: true, authorization { user: a, password: a }`;
    const server = await startTarget('tnatsd', { text });
    t.after(() => server.stop());
    const [port = 0, webSocket = 0] = [server.ports.monitoring, server.ports.websocket].map(
      (urls) => Number(new URL(urls![0]!).port),
    );
    const ask = async (request: string): Promise<string> => {
      const client = new LineClient(await dial(port, scheme));
      client.send(request);
      return client.until(/\r\n/).finally(() => client.end());
    };
    const upgrade = dashboardUpgrade(port, scheme);
    assert.match(await ask(upgrade), / 101 /);
    assert.match(await ask(upgrade.replace(/\r\n$/, 'Content-Length: 5\r\n\r\n')), / 404 /);
    const send = async (to: number, request: string, i: number): Promise<void> => {
      const socket = await dial(to, scheme);
      socket.resume().write(request);
      await pause(20);
      if (i % 3 === 0) socket.end();
      await pause(5);
      socket.destroy();
    };
    for (const to of [port, webSocket]) {
      const requests = oddRequests(to, scheme);
      while (requests.length > 0) {
        const sending = requests.splice(0, 32).map((request, i) => send(to, request, i));
        await Promise.all(sending).catch(() => assert.fail(server.log()));
      }
    }
    assert.match(await ask(upgrade), / 101 /);
    assert.doesNotMatch(server.log(), /Internal error/);
  });
}
