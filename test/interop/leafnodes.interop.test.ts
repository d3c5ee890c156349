import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { sampleCombinations } from '../../src/base/test-support/sample.ts';
import type { Peer } from '../accounts/peer.ts';
import { type Node, reach, startNode, until } from '../cluster/leaf-servers.ts';
import { certsDir, findReference, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';

/*
 * Leaf nodes between this server and the real one, in both roles and over every kind of connection: messages, headers,
 * queue groups, requests, and services and streams of other accounts.
 */

const skip = findReference() === undefined && 'nats-server is not installed';

interface Way {
  /** In the `leafnodes` block of the hub. */
  readonly hub: string;
  /** In the remote of the leaf node. */
  readonly remote: string;
  readonly scheme: string;
  readonly compression: string;
}

const certificate = `cert_file: "${join(certsDir, 'server.pem')}", key_file: "${join(certsDir, 'server-key.pem')}"`;
const authority = `ca_file: "${join(certsDir, 'ca.pem')}"`;
const plain = { hub: 'compression: off', remote: 'compression: off', scheme: 'nats-leaf' };

const ways: Readonly<Record<string, Way>> = {
  plain: { ...plain, compression: 'off' },
  TLS: {
    hub: `compression: off, tls { ${certificate} }`,
    remote: `compression: off, tls { ${authority} }`,
    scheme: 'tls',
    compression: 'off',
  },
  'TLS first': {
    hub: `compression: off, tls { ${certificate}, handshake_first: true }`,
    remote: `compression: off, tls { ${authority}, handshake_first: true }`,
    scheme: 'tls',
    compression: 'off',
  },
  compressed: {
    hub: '',
    remote: 'compression: s2_better',
    scheme: 'nats-leaf',
    compression: 's2_better',
  },
  automatic: { hub: '', remote: '', scheme: 'nats-leaf', compression: 's2_uncompressed' },
  WebSocket: { ...plain, scheme: 'ws', compression: 'off' },
  'WebSocket with compressed frames': {
    hub: '',
    remote: 'compression: s2_better',
    scheme: 'ws',
    compression: 's2_better',
  },
  'compressed WebSocket': {
    hub: '',
    remote: 'ws_compression: true, ws_no_masking: true',
    scheme: 'ws',
    compression: 'off',
  },
};

const hubAccounts = `accounts {
  A { users [{user: a, password: p}]
      imports [{service: {account: B, subject: svc}}, {stream: {account: B, subject: "ticks.>"}}] }
  B { users [{user: b, password: p}]
      exports [{service: svc}, {stream: "ticks.>"}] }
}`;

/** Waits for as much as is expected; messages may come in pieces. */
async function expectText(peer: Peer, expected: string): Promise<void> {
  let all = '';
  await until(
    async () => {
      all += await peer.send('');
      return all;
    },
    (seen) => seen.length >= expected.length,
  );
  assert.equal(all, expected);
}

async function start(
  t: Parameters<typeof startNode>[0],
  [hubKind, leafKind]: readonly [TargetKind, TargetKind],
  way: Way,
): Promise<[Node, Node]> {
  const [port, wsPort] = [await freePort(), await freePort()];
  const webSocket = `websocket { listen: "127.0.0.1:${wsPort}", no_tls: true, compression: true }`;
  const hub = await startNode(
    t,
    hubKind,
    `server_name: h\n${hubAccounts}\n${way.scheme === 'ws' ? webSocket : ''}
     leafnodes { listen: "127.0.0.1:${port}", ${way.hub} }`,
  );
  const url = `${way.scheme}://a:p@127.0.0.1:${way.scheme === 'ws' ? wsPort : port}`;
  const leaf = await startNode(
    t,
    leafKind,
    `server_name: l\nhttp: "127.0.0.1:${await freePort()}"
     leafnodes { reconnect: 100ms, remotes: [{ url: "${url}", ${way.remote} }] }`,
  );
  return [hub, leaf];
}

const links = {
  kinds: [
    ['tnatsd', 'nats-server'],
    ['nats-server', 'tnatsd'],
    ['tnatsd', 'tnatsd'],
  ],
  name: Object.keys(ways),
} as const;
for (const { kinds, name } of sampleCombinations(links, 3)) {
  const way = ways[name]!;
  test(`hub ${kinds[0]}, leaf node ${kinds[1]}, ${name}`, { skip }, async (t) => {
    const [hub, leaf] = await start(t, kinds, way);
    const [a, b, c] = [await hub.connect('a'), await hub.connect('b'), await leaf.connect()];
    await a.send('SUB x.> 1\r\nSUB q g 2\r\n');
    await b.send('SUB svc 1\r\n');
    await c.send('SUB y.> 1\r\nSUB ticks.* 2\r\nSUB inbox 3\r\n');
    await reach(c, a, 'x.probe').catch((error: Error) => {
      throw new Error(`${error.message}\n${hub.log()}\n${leaf.log()}`);
    });
    await reach(a, c, 'y.probe');

    await c.send(
      'PUB x.1 re 2\r\nhi\r\nHPUB x.2 18 20\r\nNATS/1.0\r\nK: v\r\n\r\nyo\r\nPUB q 1\r\nq\r\n',
    );
    await expectText(
      a,
      'MSG x.1 1 re 2\r\nhi\r\nHMSG x.2 1 18 20\r\nNATS/1.0\r\nK: v\r\n\r\nyo\r\nMSG q 2 1\r\nq\r\n',
    );

    // A service of another account of the hub; who asks is the leaf node.
    await c.send('PUB svc inbox 1\r\n?\r\n');
    const request = await until(
      () => b.send(''),
      (text) => text.includes('?\r\n'),
    );
    const [, reply = ''] = /MSG svc 1 (\S+) /.exec(request) ?? [];
    assert.match(reply, /^_R_\./);
    assert.match(request, /Nats-Request-Info: \{"acc":"A"/);
    await b.send(`PUB ${reply} 1\r\n!\r\nPUB ticks.t 4\r\ntick\r\n`);
    await expectText(c, 'MSG inbox 3 1\r\n!\r\nMSG ticks.t 2 4\r\ntick\r\n');
    // Much, so that it takes several frames.
    const big = 'z'.repeat(300_000);
    await a.send(`PUB y.big ${big.length}\r\n${big}\r\n`);
    await expectText(c, `MSG y.big 1 ${big.length}\r\n${big}\r\n`);
  });
}

// ---- JetStream ----

const domain = (name: string): string =>
  `jetstream { store_dir: "@DIR@/js", domain: ${name}, max_mem: 64MB, max_file: 64MB }`;

/** A client with an inbox of its own, and what it asks. */
interface Asker {
  readonly peer: Peer;
  readonly inbox: string;
}

async function ask(
  { peer, inbox }: Asker,
  subject: string,
  body: unknown,
): Promise<Record<string, unknown>> {
  const text = body === undefined ? '' : JSON.stringify(body);
  let seen = await peer.send(`PUB ${subject} ${inbox} ${text.length}\r\n${text}\r\n`);
  await until(
    async () => {
      seen += await peer.send('');
      return seen;
    },
    (all) => /MSG in[ab] 9 \d+\r\n\{.*\}\r\n/.test(all),
  );
  return JSON.parse(/\{.*\}/.exec(seen)![0]) as Record<string, unknown>;
}

for (const kinds of [
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
] as const) {
  test(`JetStream of hub ${kinds[0]} and leaf node ${kinds[1]}: domains, consumers, mirrors, buckets`, {
    skip,
  }, async (t) => {
    const port = await freePort();
    const listen = `leafnodes { listen: "127.0.0.1:${port}" }`;
    const hub = await startNode(t, kinds[0], `server_name: h\n${listen}\n${domain('hub')}`);
    const remote = `leafnodes { remotes: [{url: "nats-leaf://127.0.0.1:${port}"}] }`;
    const leaf = await startNode(t, kinds[1], `server_name: l\n${remote}\n${domain('edge')}`);
    const a = { peer: await hub.connect(), inbox: 'ina' };
    const b = { peer: await leaf.connect(), inbox: 'inb' };
    await a.peer.send('SUB ina 9\r\nSUB probe 1\r\n');
    await b.peer.send('SUB inb 9\r\nSUB probe2 1\r\n');
    await reach(b.peer, a.peer, 'probe');
    await reach(a.peer, b.peer, 'probe2');

    // Each by its name, from the other side; without a name one's own.
    for (const [client, own, other] of [
      [a, 'hub', 'edge'],
      [b, 'edge', 'hub'],
    ] as const) {
      assert.equal((await ask(client, `$JS.${other}.API.INFO`, undefined)).domain, other);
      assert.equal((await ask(client, '$JS.API.INFO', undefined)).domain, own);
    }

    const api = '$JS.hub.API';
    const stream = { name: 'S', subjects: ['s.>'], storage: 'memory' };
    const created = await ask(b, `${api}.STREAM.CREATE.S`, stream);
    assert.equal(created.error, undefined, JSON.stringify(created));
    // Interest in the stream's subjects comes a moment later.
    await until(
      () => ask(b, 's.first', { n: 1 }).catch(() => ({})),
      (ack) => 'seq' in ack,
    );

    const config = { durable_name: 'C', ack_policy: 'explicit' };
    await ask(b, `${api}.CONSUMER.DURABLE.CREATE.S.C`, { stream_name: 'S', config });
    let seen = await b.peer.send(`PUB ${api}.CONSUMER.MSG.NEXT.S.C inb 1\r\n1\r\n`);
    await until(
      async () => {
        seen += await b.peer.send('');
        return seen;
      },
      (all) => all.includes('"n":1'),
    );
    const [, ackSubject = ''] = /MSG s\.first 9 (\$JS\.ACK\.\S+) /.exec(seen) ?? [];
    assert.match(ackSubject, /^\$JS\.ACK\.S\.C\.1\.1\.1\.\d+\.0$/, seen);
    await b.peer.send(`PUB ${ackSubject} 4\r\n+ACK\r\n`);
    await until(
      () => ask(b, `${api}.CONSUMER.INFO.S.C`, undefined),
      (info) =>
        info.num_ack_pending === 0 && (info.ack_floor as { stream_seq: number }).stream_seq === 1,
    );

    const mirror = { name: 'S', external: { api, deliver: '' } };
    const mirrored = await ask(b, '$JS.API.STREAM.CREATE.M', {
      name: 'M',
      mirror,
      storage: 'memory',
    });
    assert.equal(mirrored.error, undefined, JSON.stringify(mirrored));
    await until(
      () => ask(b, '$JS.API.STREAM.INFO.M', undefined),
      (info) => (info.state as { messages: number }).messages === 1,
    );

    // A bucket of the hub, written from the leaf node as clients do it with a domain.
    const bucket = {
      name: 'KV_B',
      subjects: ['$KV.B.>'],
      storage: 'memory',
      max_msgs_per_subject: 1,
      allow_direct: true,
      discard: 'new',
    };
    assert.equal((await ask(a, '$JS.API.STREAM.CREATE.KV_B', bucket)).error, undefined);
    const put = await ask(b, `${api}.$KV.B.key`, { v: 1 });
    assert.equal(put.seq, 1, JSON.stringify(put));
    assert.equal(put.domain, 'hub');
  });
}

// ---- clusters ----

for (const [one, other] of [
  ['tnatsd', 'nats-server'],
  ['nats-server', 'tnatsd'],
] as const) {
  test(`a cluster as the leaf node of a cluster, first ${one}: each message once`, {
    skip,
  }, async (t) => {
    const ports = await Promise.all(Array.from({ length: 6 }, freePort));
    const [r1, r2, r3, r4, hub1, hub2] = ports;
    const cluster = (name: string, own: number, to: number): string =>
      `cluster { name: ${name}, listen: "127.0.0.1:${own}", routes: ["nats-route://127.0.0.1:${to}"] }`;
    const listen = (port: number): string => `leafnodes { listen: "127.0.0.1:${port}" }`;
    const remote = (port: number): string =>
      `leafnodes { reconnect: 100ms, remotes: [{url: "nats-leaf://127.0.0.1:${port}", ignore_discovered_servers: true}] }`;
    const nodes = [
      await startNode(t, one, `server_name: h1\n${cluster('H', r1!, r2!)}\n${listen(hub1!)}`),
      await startNode(t, other, `server_name: h2\n${cluster('H', r2!, r1!)}\n${listen(hub2!)}`),
      await startNode(t, other, `server_name: l1\n${cluster('L', r3!, r4!)}\n${remote(hub1!)}`),
      await startNode(t, one, `server_name: l2\n${cluster('L', r4!, r3!)}\n${remote(hub2!)}`),
    ];
    const clients = await Promise.all(nodes.map((node) => node.connect()));
    for (const [i, client] of clients.entries()) {
      await client.send(`SUB all 1\r\nSUB to.${i} 2\r\nSUB group g 3\r\n`);
    }
    for (const from of clients) {
      for (const [i, to] of clients.entries()) if (from !== to) await reach(from, to, `to.${i}`);
    }
    const rounds = 5;
    const texts = clients.map(() => '');
    const say = async (i: number, lines: string): Promise<string> => {
      texts[i] += await clients[i]!.send(lines);
      return texts[i]!;
    };
    for (let n = 0; n < rounds; n++) {
      for (const i of clients.keys()) await say(i, 'PUB all 1\r\nx\r\nPUB group 1\r\ny\r\n');
    }
    // A last one behind all others, from everywhere.
    const last = clients.map((_, i) => `PUB to.${i} 4\r\nlast\r\n`).join('');
    for (const i of clients.keys()) await say(i, last);
    for (const i of clients.keys()) {
      await until(
        () => say(i, ''),
        (text) => text.split('last').length > clients.length,
      );
    }
    const count = (text: string, what: string): number => text.split(what).length - 1;
    assert.deepEqual(
      texts.map((text) => count(text, 'MSG all ')),
      clients.map(() => rounds * clients.length),
    );
    const served = texts.reduce((sum, text) => sum + count(text, 'MSG group '), 0);
    assert.equal(served, rounds * clients.length);
  });
}
