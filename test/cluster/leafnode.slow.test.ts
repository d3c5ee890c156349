import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Peer } from '../accounts/peer.ts';
import { RawClient } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';
import { type Node, probeFrames, reach, startNode, until } from './leaf-servers.ts';
import { LineClient } from './line-client.ts';

/* Leaf nodes of this server and their hubs, all inside the process. With real ones: test/interop. */

async function hubAndLeaf(
  t: TestContext,
  hubText = '',
  { remote = '', leafText = '', leafnodes = '' } = {},
): Promise<[Node, Node, number]> {
  const port = await freePort();
  const hub = await startNode(
    t,
    'tnatsd',
    `server_name: h\nleafnodes { listen: "127.0.0.1:${port}", reconnect: 50ms\n${leafnodes} }\n${hubText}`,
  );
  const url = remote.includes('url:') ? '' : `url: "nats-leaf://127.0.0.1:${port}"`;
  const remotes = `remotes: [{ ${url}\n${remote.replaceAll('PORT', String(port))} }]`;
  const leaf = await startNode(
    t,
    'tnatsd',
    `server_name: l\nleafnodes { reconnect: 50ms, ${remotes} }\n${leafText}`,
  );
  return [hub, leaf, port];
}

test('messages, headers, replies and queue groups cross in both directions', async (t) => {
  const [hub, leaf] = await hubAndLeaf(t);
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await a.send('SUB x.> 1\r\nSUB q g 2\r\n');
  await b.send('SUB y.> 1\r\nSUB r g 2\r\n');
  await reach(b, a, 'x.probe');
  await reach(a, b, 'y.probe');
  const lines = (subject: string, queue: string): string =>
    `PUB ${subject}.1 re.ply 2\r\nhi\r\nHPUB ${subject}.2 18 20\r\nNATS/1.0\r\nK: v\r\n\r\nyo\r\nPUB ${queue} 1\r\nq\r\n`;
  const seen = (subject: string, queue: string): string =>
    `MSG ${subject}.1 1 re.ply 2\r\nhi\r\nHMSG ${subject}.2 1 18 20\r\nNATS/1.0\r\nK: v\r\n\r\nyo\r\nMSG ${queue} 2 1\r\nq\r\n`;
  let text = '';
  await b.send(lines('x', 'q'));
  await until(
    async () => (text += await a.send('')),
    (all) => all.includes('MSG q'),
  );
  assert.equal(text, seen('x', 'q'));
  text = '';
  await a.send(lines('y', 'r'));
  await until(
    async () => (text += await b.send('')),
    (all) => all.includes('MSG r'),
  );
  assert.equal(text, seen('y', 'r'));
});

test('interest goes with the connection, and comes again with it', async (t) => {
  const [hub, leaf] = await hubAndLeaf(t);
  const a = await hub.connect();
  const b = await leaf.connect();
  await b.send('SUB x 1\r\n');
  await reach(a, b, 'x');
  await leaf.stop();
  const request = 'SUB inbox 9\r\nPUB x inbox 0\r\n\r\n';
  assert.equal(await a.send(request), '');
});

test('a hub asks leaf nodes for a user, and binds them to its account', async (t) => {
  const users = 'authorization { users [{user: u, password: p, account: B}] }';
  const accounts =
    'accounts { A { users [{user: a, password: p}] }, B { users [{user: b, password: p}] } }';
  const remote = 'url: "nats-leaf://u:p@127.0.0.1:PORT"';
  const [hub, leaf] = await hubAndLeaf(t, accounts, { remote, leafnodes: users });
  const [a, b, c] = [await hub.connect('a'), await hub.connect('b'), await leaf.connect()];
  await c.send('SUB x 1\r\n');
  await reach(b, c, 'x');
  await a.send('PUB x 5\r\nother\r\n');
  await b.send('PUB x 4\r\nlast\r\n');
  const seen = await until(
    () => c.send(''),
    (text) => text !== '',
  );
  assert.equal(seen, 'MSG x 1 4\r\nlast\r\n');
});

test('who has the wrong password is refused, and tries again', async (t) => {
  const leafnodes = 'authorization { user: u, password: p }';
  const remote = 'url: "nats-leaf://u:wrong@127.0.0.1:PORT"';
  const [hub, leaf] = await hubAndLeaf(t, '', { remote, leafnodes });
  await until(hub.log, (log) => log.split('authentication error - User "u"').length > 2);
  assert.match(leaf.log(), /Leafnode Error 'Authorization Violation'/);
});

// ---- who may stay ----

const raw = (port: number): Promise<RawClient> => RawClient.open(port);

/** A leaf node by hand that is let in. */
async function rawLeaf(port: number, fields: object = {}): Promise<RawClient> {
  const leaf = await raw(port);
  await leaf.until('INFO');
  leaf.send(`CONNECT ${JSON.stringify({ name: 'raw', headers: true, ...fields })}\r\nPING\r\n`);
  await leaf.until('PONG');
  return leaf;
}

async function hubAlone(t: TestContext, leafnodes = '', text = ''): Promise<[Node, number]> {
  const port = await freePort();
  const listen = `leafnodes { listen: "127.0.0.1:${port}", compression: off\n${leafnodes} }`;
  return [await startNode(t, 'tnatsd', `server_name: h\n${listen}\n${text}`), port];
}

test('who is at the wrong place hears why', async (t) => {
  const cluster = `cluster { name: C, listen: "127.0.0.1:${await freePort()}" }`;
  const [, port] = await hubAlone(t, 'min_version: 2.10.0', cluster);
  const version = '2.15.2';
  const refusals: [object, string][] = [
    [{ lang: 'go', version }, 'attempted to connect to leaf node port'],
    [{ cluster: 'C', version }, 'remote leafnode has same cluster name'],
    [{ cluster: '_', version }, 'cluster name is reserved'],
    [{ cluster: 'a b', version }, 'cluster name cannot contain spaces'],
    [{ cluster: 'a\r\nLS+ b', version }, 'cluster name cannot contain spaces'],
    [{ gateway: 'G', version }, 'Rejecting connection from gateway "G" on the leafnode port'],
    [{ version: '2.9.9' }, 'connection rejected since minimum version required is "2.10.0"'],
  ];
  for (const [fields, text] of refusals) {
    const leaf = await raw(port);
    await leaf.until('INFO');
    leaf.send(`CONNECT ${JSON.stringify(fields)}\r\n`);
    const seen = await leaf.untilClosed();
    assert.ok(seen.includes(`-ERR '${text}'`), `${JSON.stringify(fields)}: ${seen}`);
  }
});

test('the same server again takes the place of its older connection', async (t) => {
  const [, port] = await hubAlone(t);
  const who = { name: 'twin', cluster: 'T', remote_account: 'X' };
  const older = await rawLeaf(port, who);
  const other = await rawLeaf(port, { ...who, remote_account: 'Y' });
  await rawLeaf(port, who);
  const seen = await older.untilClosed();
  assert.match(seen, /-ERR 'Duplicate Remote LeafNode Connection'/);
  assert.equal(other.closed, false);
});

test("servers that are each other's leaf nodes find the loop, and wait", async (t) => {
  const [p, q] = [await freePort(), await freePort()];
  const text = (name: string, own: number, other: number): string =>
    `server_name: ${name}\nleafnodes { listen: "127.0.0.1:${own}", remotes: [{url: "nats-leaf://127.0.0.1:${other}"}] }`;
  const one = await startNode(t, 'tnatsd', text('p', p, q));
  const two = await startNode(t, 'tnatsd', text('q', q, p));
  const found = /Loop detected for leafnode account="\$G"\. Delaying attempt to reconnect for 30s/;
  await until(
    () => one.log() + two.log(),
    (log) => found.test(log),
  );
});

// ---- what crosses ----

test('both ends keep to what the remote denies and to what the user may', async (t) => {
  const leafUser = 'leafnodes_user';
  const text = `accounts { A { users [
    {user: a, password: p},
    {user: ${leafUser}, password: p, permissions: {publish: {allow: "up.>"}, subscribe: {allow: "down.>"}}}] } }`;
  const remote = `url: "nats-leaf://${leafUser}:p@127.0.0.1:PORT", deny_exports: "up.secret", deny_imports: "down.not"`;
  const [hub, leaf] = await hubAndLeaf(t, text, { remote });
  const [a, b] = [await hub.connect('a'), await leaf.connect()];
  await a.send('SUB > 1\r\n');
  await b.send('SUB down.> 1\r\nSUB else.> 2\r\n');
  await reach(b, a, 'up.probe');
  await reach(a, b, 'down.probe');
  await b.send('PUB else.1 1\r\n1\r\nPUB up.secret 1\r\n2\r\nPUB up.x 1\r\n3\r\n');
  assert.equal(await untilText(a, 'up.x'), 'MSG up.x 1 1\r\n3\r\n');
  await a.send('PUB else.1 1\r\n1\r\nPUB down.not 1\r\n2\r\nPUB down.x 1\r\n3\r\n');
  assert.equal(await untilText(b, 'down.x'), 'MSG down.x 1 1\r\n3\r\n');
});

async function untilText(peer: Peer, text: string): Promise<string> {
  let all = '';
  await until(
    async () => {
      all += await peer.send('');
      return all;
    },
    (seen) => seen.includes(text),
  );
  return all.replaceAll(probeFrames, '');
}

test('a leaf node gets back what the hub imports into another account', async (t) => {
  const hubText = `accounts {
    A { users: [{user: a, password: p}], exports: [{stream: "s.>"}] }
    B { users: [{user: b, password: p}], imports: [{stream: {account: A, subject: "s.>"}}] } }`;
  const leafText = `accounts {
    A { users: [{user: a, password: p}] }
    B { users: [{user: b, password: p}] } }`;
  const remote = `url: "nats-leaf://a:p@127.0.0.1:PORT", account: A }
    { url: "nats-leaf://b:p@127.0.0.1:PORT", account: B`;
  const [, leaf] = await hubAndLeaf(t, hubText, { leafText, remote });
  const [a, b] = [await leaf.connect('a'), await leaf.connect('b')];
  await b.send('SUB s.* 1\r\n');
  await reach(a, b, 's.x');
});

test('what a leaf node must not import it may export', async (t) => {
  const remote = 'deny_imports: "s.>"';
  const [hub, leaf] = await hubAndLeaf(t, '', { remote });
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await a.send('SUB s.x 1\r\nSUB s.x group 2\r\nSUB s.* 3\r\n');
  await reach(b, a, 's.x');
  await b.send('PUB s.x 1\r\nx\r\n');
  const seen = await untilText(a, 'x 3 1');
  assert.deepEqual(seen.match(/MSG s.x \d/g)?.sort(), ['MSG s.x 1', 'MSG s.x 2', 'MSG s.x 3']);
});

test('a request of a leaf node reaches the service, whoever else listens in a queue group', async (t) => {
  const text = `accounts {
    A { users: [{user: a, password: p}], exports: [{service: q}] }
    B { users: [{user: b, password: p}], imports: [{service: {account: A, subject: q}}] } }`;
  const remote = 'url: "nats-leaf://b:p@127.0.0.1:PORT"';
  const [hub, leaf] = await hubAndLeaf(t, text, { remote });
  const [a, b, asks] = [await hub.connect('a'), await hub.connect('b'), await leaf.connect()];
  await b.send('SUB > listeners 1\r\n');
  await reach(asks, b, 'q');
  await a.send('SUB q workers 1\r\n');
  await reach(asks, a, 'q');
});

test('leaf nodes hear of imports that a reload brings and takes', async (t) => {
  const text = (more: string): string => `server_name: h
    leafnodes { listen: "127.0.0.1:${port}" }
    accounts {
      A { users: [{user: a, password: p}], exports: [{service: q}, {stream: s}] }
      B { users: [{user: b, password: p}], ${more} } }`;
  const port = await freePort();
  const hub = await startNode(t, 'tnatsd', text(''));
  const url = `nats-leaf://b:p@127.0.0.1:${port}`;
  const remotes = `leafnodes { reconnect: 50ms, remotes: [{ url: "${url}" }] }`;
  const leaf = await startNode(t, 'tnatsd', `server_name: l\n${remotes}`);
  const [a, b] = [await hub.connect('a'), await leaf.connect()];
  await a.send('SUB q 1\r\n');
  await b.send('SUB s 1\r\n');
  await hub.reload(
    text('imports: [{service: {account: A, subject: q}}, {stream: {account: A, subject: s}}]'),
  );
  await reach(b, a, 'q');
  await reach(a, b, 's');
  await hub.reload(text(''));
  // Nobody is there: it says so, as of any subject.
  const asks = await LineClient.login(leaf.port);
  await asks.flush('SUB inbox 1\r\n');
  await until(
    async () => {
      await asks.flush('PUB q inbox 0\r\n\r\n');
      return asks.text;
    },
    (seen) => seen.includes('503'),
  );
  await b.send('');
  await a.send('PUB s 1\r\nx\r\n');
  assert.equal(await b.send(''), '');
});

test('interest of leaf nodes is told to others but for isolated ones', async (t) => {
  const [hub, port] = await hubAlone(t);
  const open = await rawLeaf(port, { name: 'open' });
  const alone = await rawLeaf(port, { name: 'alone', isolate: true });
  const third = await rawLeaf(port, { name: 'third', cluster: 'T' });
  const same = await rawLeaf(port, { name: 'fourth', cluster: 'T' });
  third.send('LS+ of.leaf\r\nLS+ of.group g 3\r\n');
  await open.until('LS+ of.leaf');
  const client = await hub.connect();
  await client.send('SUB of.client 1\r\n');
  for (const leaf of [open, alone, same]) await leaf.until('LS+ of.client');
  assert.match(open.text, /LS\+ of\.group g 3\r\n/);
  assert.doesNotMatch(alone.text, /of\.(?:leaf|group)/);
  assert.doesNotMatch(same.text, /of\.(?:leaf|group)/);
  third.end();
  await open.until('LS- of.leaf');
  await open.until('LS- of.group g');
});

test('a queue group is served where the message is published, if it has members there', async (t) => {
  const [hub, leaf] = await hubAndLeaf(t);
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await b.send('SUB q g 1\r\nSUB end 2\r\n');
  await reach(a, b, 'q');
  await a.send('SUB q g 1\r\n');
  const seen = await a.send('PUB q 1\r\nx\r\n'.repeat(50));
  await a.send('PUB end 3\r\nend\r\n');
  assert.equal(seen.split('MSG q').length - 1, 50);
  assert.equal(await untilText(b, 'MSG end'), 'MSG end 2 3\r\nend\r\n');
});

test('who dials with hub: true is the hub', async (t) => {
  const [, leaf, port] = await hubAndLeaf(t, '', { remote: 'hub: true' });
  const other = await rawLeaf(port, { name: 'other' });
  other.send('LS+ of.other\r\n');
  // It would be told of a leaf node; of a hub's interest nothing goes to a hub.
  const client = await leaf.connect();
  await client.send('SUB x 1\r\n');
  await other.until('LS+ x');
});

test('mapped subjects are asked for, and mapped when they come', async (t) => {
  const [hub, leaf] = await hubAndLeaf(t, '', { leafText: 'mappings { from: to }' });
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await b.send('SUB to 1\r\nSUB to g 2\r\n');
  await reach(a, b, 'from');
  await a.send('PUB from 1\r\nx\r\n');
  const seen = await untilText(b, 'x');
  assert.deepEqual(seen.match(/MSG to \d/g)?.sort(), ['MSG to 1', 'MSG to 2']);
});

// ---- reload and monitoring ----

test('remotes are disabled, enabled and added by a reload', async (t) => {
  const [hub, port] = await hubAlone(t);
  const text = (remote: string): string =>
    `server_name: l\nleafnodes { reconnect: 50ms, remotes: [${remote}] }`;
  const url = `url: "nats-leaf://127.0.0.1:${port}"`;
  const leaf = await startNode(t, 'tnatsd', text(`{${url}, disabled: true}`));
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await b.send('SUB x 1\r\n');
  await leaf.reload(text(`{${url}}`));
  await reach(a, b, 'x');
  await leaf.reload(text(`{${url}, disabled: true}`));
  await until(hub.log, (log) => /Leafnode connection closed: Client Closed - Remote: l/.test(log));
  await assert.rejects(
    leaf.reload(text(`{${url}, hub: true}`)),
    /config reload not supported for LeafNode: remote .*: field "Hub": old=false, new=true/,
  );
  await leaf.reload(text(''));
  assert.match(leaf.log(), /Reloaded: LeafNode Remote urls=\[.*\], account="\$G" removed/);
});

test('a server that stood alone gets its first remote by a reload', async (t) => {
  const [hub, port] = await hubAlone(t);
  const leaf = await startNode(t, 'tnatsd', 'server_name: l');
  const [a, b] = [await hub.connect(), await leaf.connect()];
  await b.send('SUB x 1\r\n');
  await leaf.reload(`server_name: l\nleafnodes { remotes: [{url: "nats://127.0.0.1:${port}"}] }`);
  await reach(a, b, 'x');
});

test('/leafz, /varz and /connz show leaf nodes', async (t) => {
  const http = await freePort();
  const [hub, port] = await hubAlone(t, '', `http: "127.0.0.1:${http}"`);
  const leaf = await rawLeaf(port, { name: 'seen' });
  leaf.send('LS+ x\r\nPING\r\n');
  await until(
    () => leaf.text,
    (text) => text.split('PONG').length > 2,
  );
  const get = async (path: string) =>
    (await (await fetch(`http://127.0.0.1:${http}${path}`)).json()) as {
      leafnodes: number;
      leafs: Record<string, unknown>[];
      connections: { cid: number; kind: string }[];
    };
  const { leafnodes, leafs } = await get('/leafz?subs=1');
  assert.equal(leafnodes, 1);
  const { id, rtt, port: _, ...rest } = leafs[0]!;
  assert.deepEqual(rest, {
    name: 'seen',
    is_spoke: false,
    account: '$G',
    ip: '127.0.0.1',
    in_msgs: 0,
    out_msgs: 0,
    in_bytes: 0,
    out_bytes: 0,
    subscriptions: 1,
    subscriptions_list: ['x'],
    compression: 'not supported',
  });
  assert.equal((await get('/leafz?acc=NONE')).leafnodes, 0);
  assert.equal((await get('/varz')).leafnodes, 1);
  const { connections } = await get('/connz');
  assert.deepEqual(
    connections.map(({ cid, kind }) => [cid, kind]),
    [[id, 'Leafnode']],
  );
  assert.ok(hub.port > 0 && rtt !== '');
});
