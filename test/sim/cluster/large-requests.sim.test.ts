/** Requests and events that concern very many subscriptions or clients are served in pieces. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Account } from '../../../src/account/account.ts';
import { jsonPieces } from '../../../src/base/json-pieces.ts';
import { Connection } from '../../../src/connection/connection.ts';
import { countingMax } from '../../../src/events/subscriber-counts.ts';
import { buildAccstatz } from '../../../src/monitor/accstatz.ts';
import { buildGatewayz } from '../../../src/monitor/gatewayz.ts';
import { buildLeafz } from '../../../src/monitor/leafz.ts';
import { buildMetrics } from '../../../src/monitor/metrics.ts';
import { MetricsText } from '../../../src/monitor/metrics-text.ts';
import { buildRoutez } from '../../../src/monitor/routez.ts';
import { TrieNode } from '../../../src/subject/trie.ts';
import { simWire } from '../admin/wires.ts';
import { countCalls } from '../count-calls.ts';
import { SimCluster, type SimNode } from './sim-cluster.ts';

function connect({ platform }: SimCluster, { address }: SimNode, lines: string) {
  const seen = { text: '' };
  const handler = { onBytes: (bytes: Buffer) => void (seen.text += bytes), onClose() {} };
  const wire = simWire(platform.network, '10.0.1.1', { address, port: 4222 }, handler);
  wire.write(Buffer.from(`CONNECT {"verbose":false,"protocol":1}\r\n${lines}PING\r\n`));
  return seen;
}

async function start(...configs: string[]) {
  const cluster = new SimCluster(1);
  cluster.platform.network.link.chunked = false;
  for (const [i, config] of configs.entries()) await cluster.start(cluster.add(`n${i}`, config));
  return { cluster, time: cluster.platform.time, node: cluster.nodes[0]! };
}

const subs = (count: number): string =>
  Array.from({ length: count }, (_, n) => `SUB device.${n} ${n}\r\n`).join('');

test('clients hear of lame duck mode in pieces', async (t) => {
  const { cluster, time, node } = await start('');
  const clients = Array.from({ length: 500 }, () => connect(cluster, node, ''));
  await time.run(500);
  const sent = countCalls(t, time, Connection, 'sendUtf8');
  node.program!.lameDuck();
  await time.run(500);
  assert.ok(clients.every(({ text }) => text.includes('"ldm":true')));
  assert.ok(sent.most <= 128, JSON.stringify(sent));
});

test('subscribers of a wildcard are counted in pieces, for a limited number of requests', async (t) => {
  const { cluster, time, node } = await start(
    'accounts { S { exports: [{ service: "$SYS.DEBUG.SUBSCRIBERS" }] }\n A { users: [{ user: a, password: a }], imports: [{ service: { account: S, subject: "$SYS.DEBUG.SUBSCRIBERS" } }] } }\nsystem_account: S\nno_auth_user: a',
  );
  connect(cluster, node, subs(20_000));
  await time.run(500);
  const walked = countCalls(t, time, TrieNode, 'collectChildren');
  const request = 'PUB $SYS.DEBUG.SUBSCRIBERS r 8\r\ndevice.*\r\n';
  const one = connect(cluster, node, `SUB r 1\r\n${request}`);
  await time.run(500);
  assert.match(one.text, /MSG r 1 5\r\n20000\r\n/);
  assert.ok(walked.most <= 2 * 4096, JSON.stringify(walked));
  const many = connect(cluster, node, `SUB r 1\r\n${request.repeat(countingMax + 10)}`);
  await time.run(5000);
  assert.equal(many.text.match(/^20000/gm)?.length, countingMax);
});

const choice = { subs: true, detail: false, accounts: true, account: '', name: '' };
const links = [
  [
    'routez',
    buildRoutez,
    'cluster { name: C, port: 6222 }',
    'cluster { name: C, port: 6222, routes: ["nats://10.0.0.1:6222"] }',
  ],
  [
    'gatewayz',
    buildGatewayz,
    'gateway { name: A, port: 7222 }',
    'gateway { name: B, port: 7222, gateways: [{ name: A, url: "nats://10.0.0.1:7222" }] }',
  ],
  [
    'leafz',
    buildLeafz,
    'leafnodes { port: 7422 }',
    'leafnodes { remotes: [{ url: "nats://10.0.0.1:7422" }] }',
  ],
] as const;

for (const [page, build, ...configs] of links) {
  test(`/${page} prints the subscriptions of a link in pieces`, async () => {
    const { cluster, time, node } = await start(...configs);
    connect(cluster, node, subs(2000));
    await time.run(3000);
    const pieces = [
      ...jsonPieces(build(Reflect.get(cluster.nodes[1]!.program!, 'context'), choice)),
    ];
    assert.equal(JSON.stringify(JSON.parse(pieces.join(''))).match(/"device\./g)?.length, 2000);
    assert.ok(pieces.every((piece) => piece.split('"device.').length <= 129));
  });
}

test('/accstatz and /metrics go through many accounts in pieces', async (t) => {
  const accounts = Array.from({ length: 1000 }, (_, n) => `A${n} { jetstream: enabled }`);
  const { node } = await start(
    `jetstream { store_dir: "/data" }\naccounts { ${accounts.join('\n')} }`,
  );
  const context = Reflect.get(node.program!, 'context');
  const mostInPiece = (make: () => Iterable<string>, calls: { callCount(): number }): number => {
    let [most, before] = [0, calls.callCount()];
    for (const _piece of make()) {
      most = Math.max(most, calls.callCount() - before);
      before = calls.callCount();
    }
    return most;
  };
  const traffic = t.mock.method(Account.prototype, 'trafficOver').mock;
  const accstatz = () => jsonPieces(buildAccstatz(context, { unused: true, accounts: [] }));
  assert.equal(mostInPiece(accstatz, traffic), 128 * 6);
  traffic.restore();
  const samples = t.mock.method(MetricsText.prototype, 'add').mock;
  // The first two pieces are made together.
  assert.ok(mostInPiece(() => buildMetrics(context), samples) < 3000);
});
