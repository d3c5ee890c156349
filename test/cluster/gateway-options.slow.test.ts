/** What the options of a `gateway` block do, and what strangers get who come to its port. */
import assert from 'node:assert/strict';
import { get } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { test } from 'node:test';
import { wayHash } from '../../src/cluster/gateway/remote-cluster.ts';
import { type GatewayServer, gatewayConfig, startGateway } from './gateway-server.ts';
import { eventually, LineClient } from './line-client.ts';

async function withGateway(
  config: string,
  run: (server: GatewayServer) => Promise<void>,
): Promise<void> {
  const server = await startGateway('s', config);
  try {
    await run(server);
  } finally {
    await server.close();
  }
}

type Json = Record<string, unknown>;

function infoOf(text: string): Json {
  const line = /INFO (.*)\r\n$/.exec(text)?.[1];
  return JSON.parse(line ?? 'null') as Json;
}

/** A server of another cluster, by hand. */
async function dialIn(
  { gatewayPort }: GatewayServer,
  {
    name = 'Z',
    connect = {},
    urls = [],
  }: { name?: string; connect?: object; urls?: string[] } = {},
): Promise<LineClient> {
  const peer = await LineClient.open(gatewayPort);
  await peer.until(/INFO .*\r\n/);
  const said = { verbose: false, pedantic: false, name: `N${name}`, gateway: name, ...connect };
  peer.send(`CONNECT ${JSON.stringify(said)}\r\n`);
  const info = { server_id: `N${name}`, server_name: name, proto: 1, headers: true };
  peer.send(`INFO ${JSON.stringify({ ...info, gateway: name, gateway_urls: urls })}\r\n`);
  return peer;
}

/** Another cluster's port: what connects there is answered with `info`. */
async function fakeCluster(
  info: object,
): Promise<{ port: number; peers: LineClient[]; server: Server }> {
  const peers: LineClient[] = [];
  const server = createServer((socket: Socket) => {
    peers.push(new LineClient(socket));
    socket.write(`INFO ${JSON.stringify(info)}\r\n`);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { port: (server.address() as { port: number }).port, peers, server };
}

const farInfo = { server_id: 'NF', server_name: 'far', proto: 3, headers: true, gateway: 'F' };

test('INFO of a gateway, with what is advertised', () =>
  withGateway(
    gatewayConfig('A', {}, { gateway: 'advertise: "gw.example:7777"' }),
    async (server) => {
      const peer = await LineClient.open(server.gatewayPort);
      const line = await peer.until(/INFO .*\r\n/);
      const { server_id, ...info } = infoOf(line);
      assert.match(String(server_id), /^N[A-Z2-7]{55}$/);
      assert.deepEqual(info, {
        server_name: 's',
        version: '2.15.4',
        proto: 3,
        go: '',
        host: 'gw.example',
        port: 7777,
        headers: true,
        max_payload: 1048576,
        gateway: 'A',
        gateway_urls: ['gw.example:7777'],
        gateway_url: 'gw.example:7777',
        gateway_nrp: true,
        gateway_iom: true,
      });
      peer.end();
      assert.match(server.log(), /Advertise address for gateway "A" is set to gw.example:7777/);
    },
  ));

test('only who knows user and password may connect, also a hashed one', async () => {
  const hash = '$2b$04$o1NzV/kNN9DtVyFx7hL2OO1VQ2.nJ1p4YbWJ5mQ3O0c8pZq5p7c1e';
  for (const password of ['secret', hash]) {
    const gateway = `authorization { user: gu, password: "${password}", timeout: 3 }`;
    await withGateway(gatewayConfig('A', {}, { gateway }), async (server) => {
      const wrong = await dialIn(server, { connect: { user: 'gu', pass: 'no' } });
      assert.equal(await wrong.untilClosed(), "-ERR 'Authorization Violation'\r\n");
      const silent = await LineClient.open(server.gatewayPort);
      assert.match(
        await silent.untilClosed(),
        /"auth_required":true.*-ERR 'Authentication Timeout'\r\n$/s,
      );
      if (password === hash) return;
      const right = await dialIn(server, { connect: { user: 'gu', pass: 'secret' } });
      await right.until(/"gateway_cmd":3/);
      right.end();
    });
  }
});

test('strangers get no further than the gate', () =>
  withGateway(gatewayConfig('A', {}), async (server) => {
    const cases: [said: string, answer: RegExp][] = [
      ['PING\r\n', /'Authorization Violation'/],
      ['RMSG $G foo 2\r\nhi\r\n', /'Authorization Violation'/],
      ['INFO {}\r\n', /'Authorization Violation'/],
      ['GET / HTTP/1.1\r\n\r\n', /'Authorization Violation'/],
      [`CONNECT ${'x'.repeat(70_000)}`, /'Authorization Violation'/],
      ['CONNECT {"lang":"go"}\r\n', /'attempted to connect to gateway port'/],
      ['CONNECT {"gateway":7}\r\n', /^$/],
      ['CONNECT {"user":{"a":1},"gateway":"Z"}\r\n', /^$/],
      ['CONNECT {\r\n', /^$/],
      ['CONNECT null\r\n', /^$/],
    ];
    for (const [said, answer] of cases) {
      const stranger = await LineClient.open(server.gatewayPort);
      await stranger.until(/INFO .*\r\n/);
      stranger.send(said);
      assert.match(await stranger.untilClosed(), answer, said.slice(0, 40));
    }
    // Behind CONNECT there must be an INFO before anything else counts.
    const hasty = await LineClient.open(server.gatewayPort);
    await hasty.until(/INFO .*\r\n/);
    hasty.send('CONNECT {"gateway":"Z"}\r\nRMSG $G foo 2\r\nhi\r\n');
    assert.equal(await hasty.untilClosed(), '');
    const listener = await dialIn(server);
    await listener.until(/"gateway_cmd":3/);
    listener.send('RS+ $G foo\r\n');
    await listener.untilClosed();
    assert.match(server.log(), /Received RS\+ from gateway on inbound connection/);
  }));

test('clusters that are not configured may be refused', () =>
  withGateway(
    gatewayConfig('A', { B: 1 }, { gateway: 'reject_unknown_cluster: true' }),
    async (server) => {
      const unknown = await dialIn(server);
      assert.match(await unknown.untilClosed(), /-ERR 'Connection to gateway "A" rejected'/);
      assert.match(server.log(), /Rejecting connection from gateway "Z"/);
      const known = await dialIn(server, { name: 'B' });
      await known.until(/"gateway_cmd":3/);
      known.end();
    },
  ));

test('a cluster of another name than the configured one is not connected', () =>
  withGateway(gatewayConfig('A', {}), (other) =>
    withGateway(gatewayConfig('B', { Z: other.gatewayPort }), async (server) => {
      const text = 'Failing connection to gateway "Z", remote gateway name is "A"';
      await eventually('the reason', () => server.log().includes(text));
    }),
  ));

test('who dials in is dialled back, and given up after connect_retries', () =>
  withGateway(gatewayConfig('A', {}, { gateway: 'connect_retries: 1' }), async (server) => {
    const peer = await dialIn(server, { urls: ['127.0.0.1:1'] });
    await peer.until(/"gateway_cmd":3/);
    peer.end();
    await eventually('two attempts', () =>
      /implicit gateway "Z" .*\(attempt 1\): dial tcp/.test(server.log()),
    );
    await new Promise((resolve) => setTimeout(resolve, 1300));
    // Then nobody knows of it any more: another one is not told.
    const other = await dialIn(server, { name: 'Y' });
    const text = await other.until(/"gateway_cmd":3/);
    assert.doesNotMatch(text, /"gateway":"Z"/);
    other.end();
  }));

test('connect_error_reports and connect_backoff: which attempts are logged, and when', () =>
  withGateway(
    gatewayConfig(
      'A',
      { F: 1 },
      { gateway: 'connect_backoff: true', more: 'connect_error_reports: 2' },
    ),
    async (server) => {
      const attempts = (): string[] =>
        [...server.log().matchAll(/\[ERR\] .*explicit gateway "F".*\(attempt (\d+)\)/g)].map(
          (m) => m[1]!,
        );
      await eventually('the second attempt', () => attempts().length === 2);
      assert.deepEqual(attempts(), ['1', '2']);
      // The third one comes after two seconds, and is not worth a line.
      const before = server.log().length;
      await new Promise((resolve) => setTimeout(resolve, 1500));
      assert.doesNotMatch(server.log().slice(before), /attempt 3/);
    },
  ));

test('the wrong port and the wrong cluster are told apart', async () => {
  const client = await fakeCluster({ server_id: 'NC', server_name: 'c', proto: 1 });
  const other = await fakeCluster({ ...farInfo, gateway: 'G' });
  try {
    await withGateway(gatewayConfig('A', { F: client.port, H: other.port }), async () => {
      const [toClient] = await eventually(
        'both dialled',
        () => client.peers.length > 0 && client.peers,
      );
      const [toOther] = await eventually(
        'both dialled',
        () => other.peers.length > 0 && other.peers,
      );
      assert.match(
        await toClient!.untilClosed(),
        /'Attempt to connect to gateway "F" using wrong port'/,
      );
      const rejected = /'Connection from "A" rejected, wanted to connect to "H", this is "G"'/;
      assert.match(await toOther!.untilClosed(), rejected);
    });
  } finally {
    client.server.close();
    other.server.close();
  }
});

test('an old cluster is sent everything until it says what it does not want', async () => {
  const { port, peers, server: far } = await fakeCluster(farInfo);
  try {
    await withGateway(gatewayConfig('A', { F: port }), async (server) => {
      const [old] = await eventually('dialled', () => peers.length > 0 && peers);
      const connect = await old!.until(/CONNECT .*\r\nINFO .*\r\n/);
      assert.match(
        connect,
        /^CONNECT {"echo":false,"verbose":false,"pedantic":false,"tls_required":false,"headers":false,"name":"N\w{55}","cluster":"","gateway":"A"}\r\n/,
      );
      old!.send('A- $SYS\r\nPING\r\n');
      await old!.until(/PONG\r\n/);
      const client = await server.login();
      await client.flush('PUB a 1\r\n1\r\n');
      assert.equal(await old!.until(/RMSG .*\r\n.*\r\n/), 'RMSG $G a 1\r\n1\r\n');
      const said = async (lines: string): Promise<void> => {
        old!.send(`${lines}PING\r\n`);
        await old!.until(/PONG\r\n/);
      };
      await said('RS- $G a\r\nRS+ $G q.* w 1\r\n');
      await client.flush('PUB a 1\r\n2\r\nPUB b 1\r\n3\r\nPUB q.1 1\r\n4\r\n');
      assert.equal(await old!.until(/\n4\r\n/), 'RMSG $G b 1\r\n3\r\nRMSG $G q.1 | w 1\r\n4\r\n');
      await said('RS+ $G a\r\n');
      await client.flush('PUB a 1\r\n5\r\n');
      await old!.until(/^RMSG \$G a 1\r\n5\r\n/);
      // From now on it tells what it wants.
      const info = (gateway_cmd: number): string =>
        `INFO {"gateway":"F","gateway_cmd":${gateway_cmd},"gateway_cmd_payload":"JEc="}\r\n`;
      await said(`${info(2)}RS+ $G wanted\r\n${info(3)}`);
      await client.flush('PUB a 1\r\n6\r\nPUB wanted 1\r\n7\r\n');
      assert.equal(await old!.until(/\n7\r\n/), 'RMSG $G wanted 1\r\n7\r\n');
      client.end();
    });
  } finally {
    for (const peer of peers) peer.end();
    far.close();
  }
});

test('a request on a new inbox brings the way back along, and its answer comes by it', async () => {
  const { port, peers, server: far } = await fakeCluster({ ...farInfo, gateway_iom: true });
  try {
    await withGateway(gatewayConfig('A', { F: port }), async (server) => {
      const [outbound] = await eventually('dialled', () => peers.length > 0 && peers);
      await outbound!.until(/CONNECT .*\r\nINFO .*\r\n/);
      const command = (n: number): string =>
        `INFO {"gateway":"F","gateway_cmd":${n},"gateway_cmd_payload":"JEc="}\r\n`;
      outbound!.send(`${command(2)}RS+ $G svc\r\n${command(3)}PING\r\n`);
      await outbound!.until(/PONG\r\n/);
      const inbound = await dialIn(server, { name: 'F' });
      await inbound.until(/"gateway_cmd":3/);
      const client = await server.login();
      client.send('SUB _INBOX.a 1\r\nPUB svc _INBOX.a 1\r\nq\r\n');
      const request = await outbound!.until(/RMSG .*\r\nq\r\n/);
      const way = /^RMSG \$G svc (_GR_\.\w{6}\.\w{6}\._INBOX\.a) 1\r\n/.exec(request)?.[1];
      assert.equal(way?.slice(0, 12), `_GR_.${wayHash('A')}.`);
      // What is meant for another cluster goes nowhere.
      inbound.send(`RMSG $G ${way!.replace(wayHash('A'), 'AAAAAA')} 1\r\nx\r\n`);
      inbound.send(`RMSG $G ${way} 1\r\na\r\n`);
      assert.equal(await client.until(/\na\r\n/), 'MSG _INBOX.a 1 1\r\na\r\n');

      // The other way round: clients see the plain subject, and what they say there goes straight back.
      await client.flush('SUB here 2\r\n');
      const back = `_GR_.${wayHash('F')}.SSSSSS.reply.1`;
      inbound.send(`RMSG $G here ${back} 1\r\nq\r\n`);
      assert.equal(await client.until(/\nq\r\n/), 'MSG here 2 reply.1 1\r\nq\r\n');
      await client.flush('PUB reply.1 1\r\nb\r\n');
      assert.equal(await outbound!.until(/\nb\r\n/), `RMSG $G ${back} 1\r\nb\r\n`);
      for (const one of [client, inbound]) one.end();
    });
  } finally {
    for (const peer of peers) peer.end();
    far.close();
  }
});

test('a message for an account that is not there is answered once', () =>
  withGateway(gatewayConfig('A', {}), async (server) => {
    const peer = await dialIn(server);
    await peer.until(/"gateway_cmd":3/);
    peer.send('RMSG NOACC foo 1\r\nx\r\nRMSG NOACC foo 1\r\nx\r\nPING\r\n');
    const text = await peer.until(/PONG\r\n/);
    assert.equal(text.match(/A- NOACC\r\n/g)?.length, 1);
    peer.end();
  }));

test('/gatewayz and /varz show connections and interest', async () => {
  const {
    port,
    peers,
    server: far,
  } = await fakeCluster({ ...farInfo, gateway_iom: true, gateway_urls: ['f1:1', 'f2:2'] });
  try {
    await withGateway(
      gatewayConfig('A', { F: port }, { more: 'http: "127.0.0.1:-1"' }),
      async (server) => {
        const monitor = Number(/http monitor on \S+:(\d+)/.exec(server.log())?.[1]);
        const page = (path: string): Promise<Json> =>
          new Promise((resolve, reject) => {
            get({ host: '127.0.0.1', port: monitor, path }, (answer) => {
              let text = '';
              answer.on('data', (chunk) => (text += chunk));
              answer.on('end', () => resolve(JSON.parse(text) as Json));
            }).on('error', reject);
          });
        const [peer] = await eventually('dialled', () => peers.length > 0 && peers);
        await peer!.until(/CONNECT .*\r\nINFO .*\r\n/);
        const command = (n: number): string =>
          `INFO {"gateway":"F","gateway_cmd":${n},"gateway_cmd_payload":"JEc="}\r\n`;
        peer!.send(`${command(2)}RS+ $G foo\r\nRS+ $G bar q 1\r\n${command(3)}PING\r\n`);
        await peer!.until(/PONG\r\n/);
        const inbound = await dialIn(server, { name: 'F' });
        await inbound.until(/"gateway_cmd":3/);
        const document = await page('/gatewayz?accs=1&subs=1');
        const { outbound_gateways: out, inbound_gateways: into } = document as {
          outbound_gateways: Record<string, { configured: boolean; accounts: Json[] }>;
          inbound_gateways: Record<string, { configured: boolean; accounts: Json[] }[]>;
        };
        assert.deepEqual(
          [document.name, document.host, document.port],
          ['A', '127.0.0.1', server.gatewayPort],
        );
        assert.equal(out.F!.configured, true);
        const account = out.F!.accounts[0]!;
        assert.deepEqual(
          { ...account, subscriptions_list: (account.subscriptions_list as string[]).sort() },
          {
            name: '$G',
            interest_mode: 'Interest-Only',
            interest_only_threshold: 1000,
            num_subs: 2,
            num_queue_subs: 1,
            subscriptions_list: ['bar', 'foo'],
          },
        );
        assert.deepEqual(
          into.F![0]!.accounts.find(({ name }) => name === '$G'),
          {
            name: '$G',
            interest_mode: 'Interest-Only',
            interest_only_threshold: 1000,
          },
        );
        assert.equal((await page('/gatewayz?gw_name=X')).outbound_gateways, null);
        const one = (await page('/gatewayz?acc_name=nobody')) as { outbound_gateways: Json };
        assert.equal((one.outbound_gateways.F as Json).accounts, undefined);
        const { gateway } = (await page('/varz')) as {
          gateway: { gateways: { urls: string[] }[] };
        };
        assert.deepEqual(gateway.gateways[0]!.urls, [`127.0.0.1:${port}`, 'f1:1', 'f2:2']);
        inbound.end();
      },
    );
  } finally {
    for (const peer of peers) peer.end();
    far.close();
  }
});
