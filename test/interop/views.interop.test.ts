/**
 * What is seen of servers that are connected in every way: monitoring pages, answers of the system account, events and
 * the log are those of real servers, apart from ids, times and sizes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LineClient } from '../cluster/line-client.ts';
import { linksOf, type Place, topologies } from '../cluster/random/places.ts';
import { messagesIn } from '../cluster/random/received.ts';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';

const accounts = `system_account: S
  accounts {
    S { users: [ { user: sys, password: p } ] }
    A { users: [ { user: a, password: p } ]
        exports: [ { stream: "s.>" }, { service: "q.>", latency: { sampling: 50, subject: lat } } ]
        mappings { "m.x": "s.x" } }
    B { users: [ { user: b, password: p } ]
        imports: [ { stream: { account: A, subject: "s.>" } }, { service: { account: A, subject: "q.>" } } ] } }`;

const pages = [
  ...['varz', 'routez', 'routez?subs=1', 'routez?subs=detail', 'raftz', 'healthz', 'jsz'],
  ...['gatewayz', 'gatewayz?accs=1', 'gatewayz?acc_name=A&subs=1', 'gatewayz?accs=1&subs=detail'],
  ...['gatewayz?gw_name=D', 'gatewayz?gw_name=NO', 'gatewayz?acc_name=NO'],
  ...[
    'leafz',
    'leafz?subs=1',
    'leafz?acc=A&subs=1',
    'leafz?acc=NO',
    'connz?filter_subject=s.x&acc=A',
  ],
  ...[
    'connz',
    'connz?subs=detail&auth=1',
    'connz?acc=A',
    'connz?state=any&auth=1',
    'accstatz?unused=1',
  ],
  ...['subsz', 'subsz?subs=1&acc=A', 'subsz?subs=1&test=s.x&acc=B', 'subsz?subs=1&acc=S'],
  ...[
    'accountz',
    'accountz?acc=A',
    'accountz?acc=B',
    'accountz?acc=S',
    'accountz?acc=NO',
    'accstatz',
  ],
];

const ofServers: [string, string][] = [
  ...['', '.IDZ', '.STATSZ', '.VARZ', '.SUBSZ', '.CONNZ', '.ROUTEZ', '.GATEWAYZ', '.LEAFZ'],
  ...['.ACCOUNTZ', '.JSZ', '.HEALTHZ', '.RAFTZ', '.NONE'],
].map((name) => [`$SYS.REQ.SERVER.PING${name}`, '']);
const filtered: [string, string][] = [
  ['ROUTEZ', '{"subscriptions_detail":true}'],
  ['GATEWAYZ', '{"account_name":"A","subscriptions":true}'],
  ['LEAFZ', '{"subscriptions":true,"account":"A"}'],
  ['SUBSZ', '{"subscriptions":true,"account":"A","test":"s.x"}'],
  ['ACCOUNTZ', '{"account":"A"}'],
  ['CONNZ', '{"subscriptions":true,"auth":true,"acc":"A"}'],
  ['CONNZ', '{"cluster":"C"}'],
  ['CONNZ', '{"subscriptions":"x"}'],
  ['VARZ', '{"server_name":"n1"}'],
  ['VARZ', '{"server_name":"n","exact_match":true}'],
];
const ofAccounts: [string, string][] = ['A', 'NO'].flatMap((account) =>
  ['SUBSZ', 'CONNZ', 'LEAFZ', 'JSZ', 'INFO', 'STATZ', 'CONNS'].map((name): [string, string] => [
    `$SYS.REQ.ACCOUNT.${account}.${name}`,
    '',
  ]),
);
const requests: [string, string][] = [
  ...ofServers,
  ...filtered.map(([name, body]): [string, string] => [`$SYS.REQ.SERVER.PING.${name}`, body]),
  ...ofAccounts,
  ['$SYS.REQ.ACCOUNT.PING.STATZ', '{"accounts":["A","B","NO"]}'],
  ['$SYS.REQ.ACCOUNT.PING.STATZ', '{"accounts":["NO"],"include_unused":true}'],
  ['$SYS.REQ.ACCOUNT.NSUBS', ''],
];

/** Keys, kinds of values, and the text that does not change from run to run; lists in an order of their own. */
function shape(value: unknown, key = ''): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'number' || /^(rtt|uptime|idle|go|git_commit|compression)$/.test(key))
    return typeof value;
  if (key === 'sid' && /^\d+$/.test(String(value))) return 'number';
  if (typeof value === 'string') return maskText(value);
  if (Array.isArray(value)) return sorted(value.map((one) => shape(one)));
  const members = Object.entries(value as object).filter(([name]) => name !== 'tnatsd_version');
  return Object.fromEntries(members.map(([name, one]) => [maskText(name), shape(one, name)]));
}

const sorted = (list: unknown[]): unknown[] =>
  list
    .map((one) => JSON.stringify(one))
    .sort()
    .map((one) => JSON.parse(one) as unknown);

const maskText = (text: string): string =>
  text
    .replace(/N[A-Z0-9]{55}/g, '<id>')
    .replace(/\$LDS\.\w+/g, '$LDS')
    .replace(/_R_\.\w+/g, '_R_')
    .replace(/\b[0-9A-Za-z]{22}\b/g, '<nuid>')
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>')
    .replace(/sha256:\w+/, '<digest>')
    .replace(/(127\.0\.0\.1|localhost|0\.0\.0\.0):\d+/g, '$1:0');

function shapeOf(text: string): unknown {
  try {
    return shape(JSON.parse(text));
  } catch {
    return text;
  }
}

/** What happens at each server before anybody looks. */
async function live(targets: readonly Target[]): Promise<void> {
  const clients: LineClient[] = [];
  for (const [i, { clientPort }] of targets.entries()) {
    for (const user of ['a', 'b']) {
      const who = { user, pass: 'p', name: `${user}${i}`, lang: 'x', version: '1' };
      const client = await LineClient.login(clientPort, who);
      await client.flush('SUB s.> 1\r\nSUB q.x g 2\r\nSUB s.x h 3\r\n');
      clients.push(client);
    }
  }
  await sleep(300);
  for (const client of clients) await client.flush('PUB s.x 2\r\nhi\r\n');
  // It goes on reading, because closing a socket with unread messages would reset the connection.
  clients[0]!.socket.end();
  await clients[0]!.untilClosed();
  const stranger = await LineClient.open(targets[1]!.clientPort);
  stranger.send('CONNECT {"user":"a","pass":"wrong"}\r\n');
  await stranger.untilClosed();
  await sleep(300);
}

/** All answers to a request, or all events: whatever comes until it is quiet. */
async function gather(client: LineClient, request = ''): Promise<[string, unknown][]> {
  let text = '';
  for (let quiet = 0; quiet < 3;) {
    client.send(`${quiet === 0 && text === '' ? request : ''}PING\r\n`);
    const seen = (await client.until(/PONG\r\n/, 30_000)).replace(/PONG\r\n$/, '');
    quiet = seen === '' ? quiet + 1 : 1;
    text += seen;
    await sleep(50);
  }
  return [...messagesIn(text, () => {})].map(({ subject, payload }) => [
    maskText(subject),
    shapeOf(payload),
  ]);
}

async function look(
  kinds: readonly TargetKind[],
  places: readonly Place[],
): Promise<Map<string, unknown>> {
  const views = new Map<string, unknown>();
  const plain = places.map(() => ({ cluster: '', leafnodes: '', remote: '' }));
  const links = await linksOf(places, plain);
  const targets: Target[] = [];
  try {
    for (const [i, kind] of kinds.entries()) {
      const text = `server_name: n${i + 1}\nhttp: "127.0.0.1:-1"\n${links[i]}\n${accounts}`;
      targets.push(await startTarget(kind, { text }));
    }
    await sleep(1_500);
    const sys = await LineClient.login(targets[0]!.clientPort, { user: 'sys', pass: 'p' });
    await sys.flush('SUB $SYS.ACCOUNT.*.* 1\r\nSUB $SYS.SERVER.*.CLIENT.> 1\r\n');
    await live(targets);
    views.set('events', sorted(await gather(sys)));
    await sys.flush('UNSUB 1\r\nSUB in 2\r\n');
    for (const [i, target] of targets.entries()) {
      for (const page of pages) {
        const answer = await fetch(new URL(page, target.ports.monitoring![0]));
        views.set(`n${i + 1} /${page}`, [answer.status, shapeOf(await answer.text())]);
      }
    }
    for (const [subject, body] of requests) {
      const request = `PUB ${subject} in ${body.length}\r\n${body}\r\n`;
      views.set(`${subject} ${body}`, sorted(await gather(sys, request)));
    }
    const errors = targets.map((target) => maskText(target.log()).match(/\[ERR\] (?!Error).*/g));
    views.set('errors in the log', shape(errors.map((lines) => lines?.map(withoutIds) ?? [])));
  } finally {
    await Promise.all(targets.map((target) => target.stop()));
  }
  return views;
}

const withoutIds = (line: string): string => line.replace(/[a-z]id:\d+/g, 'id');

for (const [topology, kinds] of [
  ['islands', ['tnatsd', 'nats-server', 'tnatsd']],
  ['leaf', ['tnatsd', 'nats-server', 'tnatsd']],
  ['leaf', ['nats-server', 'tnatsd', 'nats-server']],
] as const) {
  test(`views of ${topology}: ${kinds.join(', ')}`, { timeout: 150_000 }, async (t) => {
    const places = topologies[topology]!;
    const real = places.map((): TargetKind => 'nats-server');
    const [expected, actual] = await Promise.all([look(real, places), look(kinds, places)]);
    for (const [name, view] of expected!) {
      await t.test(name, () => assert.deepEqual(actual!.get(name), view));
    }
  });
}
